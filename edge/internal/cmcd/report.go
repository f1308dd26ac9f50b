package cmcd

import (
	"bytes"
	"time"

	"github.com/cespare/xxhash/v2"
)

// newest is the highest version that is understood. Data of a higher one is ignored as a whole (section 6).
const newest = 2

// MaxWait is the longest wait for the first frame, or stall, that is believed.
const MaxWait = 10 * time.Minute

// Bounds of values. A value beyond its bound is left out.
const (
	maxSession = 64 // bytes of a sid
	maxCode    = 64 // bytes of an error code
	maxLatency = time.Hour
	maxBitrate = 1_000_000 // kbit/s
)

// A Report is what weir uses of a player's data. A zero field was not sent.
type Report struct {
	Version    int           // v; players of version 1 send none
	Session    uint64        // a hash of sid
	FirstFrame time.Duration // msd: from the wish to play until the first frame
	Starved    bool          // bs: the buffer has run empty since the last report
	Stalled    time.Duration // bsd: for how long
	State      byte          // sta
	Event      Event         // e
	Sequence   int64         // sn: counts a player's requests
	Background bool          // bg: nobody sees the player
	Video      bool          // ot: the request is for video, with or without audio
	Bitrate    int64         // br of the video, in bit/s
	Latency    time.Duration // ltc: behind live
	Error      string        // the first of ec, in printable ASCII
	Time       time.Duration // ts of an event, since the epoch of the player's clock

	object       object // ot
	videoBitrate int64  // the item of br that is marked as that of the video
}

// States of a player, of those that sta names.
const (
	Starting    = 's'
	Playing     = 'p'
	Seeking     = 'k'
	Rebuffering = 'r'
	Failed      = 'f'
)

// An Event is the occasion of an event report.
type Event uint8

// The events that weir tells apart.
const (
	NoEvent     Event = iota // the data came with a request
	StateChange              // ps
	Interval                 // t
	Failure                  // e
	OtherEvent
)

func eventOf(token []byte) Event {
	switch string(token) {
	case "ps":
		return StateChange
	case "t":
		return Interval
	case "e":
		return Failure
	}
	return OtherEvent
}

// Understood reports whether the data is of a version that weir knows.
func (r *Report) Understood() bool { return r.Version <= newest }

// An object is the kind of thing that a request or a value is about.
type object uint8

const (
	unknown object = iota
	video          // with or without audio
	other
)

func objectOf(token []byte) object {
	switch string(token) {
	case "":
		return unknown
	case "v", "av":
		return video
	}
	return other
}

// read takes the members of a dictionary (RFC 9651 section 3.2).
func (r *Report) read(text []byte) {
	for len(text) > 0 {
		var member []byte
		member, text = cut(text, ',')
		key, value, _ := bytes.Cut(bytes.TrimSpace(member), []byte("="))
		r.take(key, value)
	}
}

func (r *Report) take(key, value []byte) {
	switch string(key) {
	case "v":
		r.Version = int(integer(value, 1<<30))
	case "sid":
		var room [2 * maxSession]byte
		if id, ok := unquote(room[:0], value); ok && len(id) > 0 && len(id) <= maxSession {
			r.Session = xxhash.Sum64(id)
		}
	case "msd":
		r.FirstFrame = milliseconds(value, MaxWait)
	case "bs":
		r.Starved = isTrue(value)
	case "bg":
		r.Background = isTrue(value)
	case "bsd": // audio and video starve at the same time, so the longest counts
		for rest := items(value); len(rest) > 0; {
			var item []byte
			item, _, rest = nextItem(rest)
			r.Stalled = max(r.Stalled, milliseconds(item, MaxWait))
		}
	case "br":
		for rest := items(value); len(rest) > 0; {
			var item, flag []byte
			item, flag, rest = nextItem(rest)
			switch objectOf(flag) {
			case unknown:
				r.Bitrate = 1000 * integer(item, maxBitrate)
			case video:
				r.videoBitrate = 1000 * integer(item, maxBitrate)
			}
		}
	case "ot":
		r.object = objectOf(value)
	case "sta":
		if len(value) == 1 {
			r.State = value[0]
		}
	case "e":
		r.Event = eventOf(value)
	case "sn":
		r.Sequence = integer(value, 1<<53)
	case "ltc":
		r.Latency = milliseconds(value, maxLatency)
	case "ts":
		r.Time = milliseconds(value, 1<<62)
	case "ec":
		var room [2 * maxCode]byte
		item, _, _ := nextItem(items(value))
		if code, ok := unquote(room[:0], item); ok {
			r.Error = string(code[:min(len(code), maxCode)])
		}
	}
}

// cut cuts text at the first separator that is outside of a string.
func cut(text []byte, separator byte) (before, after []byte) {
	quoted := false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && quoted:
			i++
		case c == separator && !quoted:
			return text[:i], text[i+1:]
		}
	}
	return text, nil
}

// items returns the items of an inner list. The plain value of version 1 is a list of one.
func items(value []byte) []byte {
	if list, ok := bytes.CutPrefix(value, []byte("(")); ok {
		value, _ = cut(list, ')')
	}
	return bytes.TrimSpace(value)
}

// nextItem returns the first item of a list, and its first parameter.
func nextItem(list []byte) (item, flag, rest []byte) {
	item, rest = cut(list, ' ')
	item, flag = cut(item, ';')
	flag, _ = cut(flag, ';')
	return item, flag, bytes.TrimSpace(rest)
}

func isTrue(value []byte) bool { return len(value) == 0 || string(value) == "?1" }

// integer returns a number from 0 to most without its fraction, and 0 for anything else.
func integer(value []byte, most int64) (n int64) {
	for i, c := range value {
		if c == '.' && i > 0 {
			break
		}
		n = 10*n + int64(c-'0')
		if c-'0' > 9 || n > most {
			return 0
		}
	}
	return n
}

func milliseconds(value []byte, most time.Duration) time.Duration {
	return time.Duration(integer(value, most.Milliseconds())) * time.Millisecond
}

// unquote appends the content of a string (RFC 9651 section 3.3.3) to b.
func unquote(b, value []byte) ([]byte, bool) {
	if len(value) < 2 || value[0] != '"' || value[len(value)-1] != '"' {
		return nil, false
	}
	for i := 1; i < len(value)-1; i++ {
		if value[i] == '\\' {
			i++
		}
		if value[i] < ' ' || value[i] > '~' {
			return nil, false
		}
		b = append(b, value[i])
	}
	return b, true
}
