package pushed

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A WebVTT segment maps its cue times to media times by "X-TIMESTAMP-MAP";
// without it "the client MUST assume that the WebVTT cue time of 0 maps to an MPEG-2 timestamp
// of 0" (HLSbis 3.1.4). FFmpeg leaves it out, which is correct for its fragmented MP4. In its
// transport streams all media times are later than the cue times by twice -muxdelay, 1.4 s by
// default, so that captions would be shown too early by that much. Each transport stream segment
// shows the delay, whichever track begins first in it and whenever the stream began: -muxdelay is
// how far media are sent ahead of the clock.

const (
	MaxCaptions    = 1 << 20               // the largest WebVTT segment that is parsed
	delayPrecision = 10 * time.Millisecond // of the delay: with -muxrate the clock follows the bytes sent, and is a little off
)

// Captions is what a WebVTT segment says about its times.
type Captions struct {
	Mapped    bool          // it has an X-TIMESTAMP-MAP
	FirstLine int           // length in bytes
	FirstCue  time.Duration // start of the first cue; 0: there are no cues
}

// readCaptions parses a WebVTT segment. ok is false if it is too large or its times cannot be read.
func readCaptions(b *spool.Buffer) (c Captions, ok bool) {
	if b.Size() > MaxCaptions {
		return c, false
	}
	p, err := web.ReadAll(context.Background(), b, MaxCaptions)
	if err != nil || bytes.Contains(bytes.ReplaceAll(p, []byte("\r\n"), nil), []byte{'\r'}) {
		return c, false // lines that end with CR alone: allowed, and never seen
	}
	header := true
	for line := range bytes.Lines(p) {
		if c.FirstLine == 0 {
			c.FirstLine = len(line)
		}
		line = bytes.TrimRight(line, "\r\n")
		if len(line) == 0 {
			header = false
		}
		if header && bytes.HasPrefix(line, []byte("X-TIMESTAMP-MAP")) {
			c.Mapped = true
		}
		if before, _, cue := bytes.Cut(line, []byte("-->")); cue && !header {
			c.FirstCue, ok = CueTime(string(bytes.TrimSpace(before)))
			return c, ok
		}
	}
	return c, true
}

// CueTime reads a WebVTT timestamp: hours are optional, milliseconds are not.
func CueTime(s string) (time.Duration, bool) {
	var h, m, sec, ms int
	n, err := fmt.Sscanf(s, "%d:%d:%d.%3d", &h, &m, &sec, &ms)
	if n != 4 || err != nil {
		h = 0
		if n, err = fmt.Sscanf(s, "%d:%d.%3d", &m, &sec, &ms); n != 3 || err != nil {
			return 0, false
		}
	}
	if h < 0 || h > 1e6 || m < 0 || m > 59 || sec < 0 || sec > 59 || ms < 0 {
		return 0, false
	}
	return time.Duration(h)*time.Hour + time.Duration(m)*time.Minute + time.Duration(sec)*time.Second + time.Duration(ms)*time.Millisecond, true
}

// CueClock is how a channel's encoder maps cue times to media times, as far as that is known.
type CueClock struct {
	Seen  bool          // media have arrived: captions need not wait for them
	Known bool          // Delay is valid
	Delay time.Duration // from the time of a cue to the media time at which it is to be shown
}

// Learn updates k from an upload of media, and reports whether that changed it.
func (k *CueClock) Learn(u *Probe) bool {
	was := *k
	switch {
	case u.Format == InitSegment || u.Format == FMP4:
		*k = CueClock{Seen: true, Known: true}
	case u.Format != TS || !u.Timed:
	case !u.FromFFmpeg:
		*k = CueClock{Seen: true} // another encoder than FFmpeg: how it times cues is not known
	case u.LeadKnown:
		*k = CueClock{Seen: true, Known: true, Delay: (2 * u.Lead).Round(delayPrecision)}
	default: // the segment begins without the track that carries the clock: keep what is known
		k.Seen = true
	}
	return *k != was
}
