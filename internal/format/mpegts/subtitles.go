package mpegts

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/asticode/go-astits"
)

// SubtitleScheme names the messages in which segments of video carry [Subtitles]
// (docs/internals/decisions/output-formats.md).
const SubtitleScheme = "urn:weir:subtitles:2027"

// SubtitlePID is the PID of a programme's first subtitles. They may come and go without moving the audio.
const SubtitlePID = 0x200

const (
	// The tags of teletext_descriptor and subtitling_descriptor (ETSI EN 300 468 table 12).
	teletextTag, subtitlingTag = 0x56, 0x59
	// maxServices bounds the languages of one stream of bitmaps.
	maxServices = 8
	// subtitleRoom is what the entries of subtitles may take of a programme map, beside 32 other streams.
	subtitleRoom = 460
	// MaxSubtitle is the size of the largest unit of subtitles: its PES packet has to state its length, after stuffing.
	MaxSubtitle = 60 << 10
)

// IsSubtitles reports whether the coding is one of subtitles.
func (c Coding) IsSubtitles() bool { return c == Teletext || c == Bitmaps }

// SubtitlesOf returns those streams of a programme that are subtitles, as many as a [Muxer] has room for.
func SubtitlesOf(all []Stream) (list []Stream) {
	room := subtitleRoom
	for _, s := range all {
		if !s.Coding.IsSubtitles() {
			continue
		}
		room -= 5 + len(subtitleDescriptor(s))
		if room < 0 {
			break
		}
		list = append(list, s)
	}
	return list
}

// bitmapDescriptor returns the bytes of a subtitling_descriptor (ETSI EN 300 468 6.2.41).
func bitmapDescriptor(d *astits.DescriptorSubtitling) []byte {
	items := d.Items[:min(len(d.Items), maxServices)]
	p := []byte{subtitlingTag, byte(8 * len(items))}
	for _, x := range items {
		p = append(append(p, cmp.Or(languageOf(x.Language), "und")...), x.Type)
		p = binary.BigEndian.AppendUint16(p, x.CompositionPageID)
		p = binary.BigEndian.AppendUint16(p, x.AncillaryPageID)
	}
	return p
}

// subtitleDescriptor returns what announces a stream of subtitles. That of teletext lists its pages with subtitles, or else
// the usual initial page (ETSI EN 300 468 6.2.43).
func subtitleDescriptor(s Stream) []byte {
	const initial, subtitles, impaired = 1, 2, 5 // teletext_type
	if s.Descriptor != nil {
		return s.Descriptor
	}
	if s.Coding == Bitmaps {
		return []byte{subtitlingTag, 0}
	}
	p := []byte{teletextTag, 0}
	add := func(page Page, kind byte) {
		p = append(p, cmp.Or(page.Language, s.Language, "und")...)
		p = append(p, kind<<3|byte(page.Number>>8)&7, byte(page.Number))
		p[1] += 5
	}
	for _, page := range s.Pages {
		if page.Impaired {
			add(page, impaired)
		} else {
			add(page, subtitles)
		}
	}
	if len(s.Pages) == 0 {
		add(Page{Number: 0x100}, initial)
	}
	return p
}

// Subtitles are the streams of subtitles that a programme has, and some of their units. The Stream of a frame is an index
// in Streams, and its times count from a moment that both ends agree on.
type Subtitles struct {
	Streams []Stream
	Frames  []Frame
}

// Encode returns the subtitles as a message: the number of streams, the descriptor of each, and then each frame as its
// stream in one byte, its time in four, its length in two and its data. The streams are from [SubtitlesOf].
func (x *Subtitles) Encode() []byte {
	p := []byte{byte(len(x.Streams))}
	for _, s := range x.Streams {
		p = append(p, subtitleDescriptor(s)...)
	}
	for _, f := range x.Frames {
		p = binary.BigEndian.AppendUint32(append(p, byte(f.Stream)), uint32(f.PTS))
		p = append(binary.BigEndian.AppendUint16(p, uint16(len(f.Data))), f.Data...)
	}
	return p
}

var errSubtitles = errors.New("a message with subtitles is damaged")

// Add adds what a message has, with its times from a moment on. The frames keep the message's bytes. With an error it has
// added what came before the damage.
func (x *Subtitles) Add(message []byte, from int64) error {
	if len(message) == 0 {
		return errSubtitles
	}
	index, p := make([]int, message[0]), message[1:]
	for i := range index {
		if len(p) < 2 || len(p) < 2+int(p[1]) || p[0] != teletextTag && p[0] != subtitlingTag {
			return errSubtitles
		}
		s := Stream{Coding: Bitmaps, Descriptor: p[:2+int(p[1])]}
		if p[0] == teletextTag {
			s.Coding = Teletext
		}
		index[i], p = x.indexOf(s, index[:i]), p[len(s.Descriptor):]
	}
	for len(p) > 0 {
		const head = 7
		if len(p) < head || int(p[0]) >= len(index) || len(p) < head+int(binary.BigEndian.Uint16(p[5:])) {
			return errSubtitles
		}
		at, end := from+int64(int32(binary.BigEndian.Uint32(p[1:]))), head+int(binary.BigEndian.Uint16(p[5:]))
		if stream := index[p[0]]; stream >= 0 {
			x.AddUnit(stream, at, p[head:end:end])
		}
		p = p[end:]
	}
	return nil
}

// AddUnit adds the payload of a PES packet of a stream, unless it is empty or too large.
func (x *Subtitles) AddUnit(stream int, at int64, data []byte) {
	if len(data) > 0 && len(data) <= MaxSubtitle {
		x.Frames = append(x.Frames, Frame{Stream: stream, PTS: at, DTS: at, Data: data})
	}
}

// indexOf returns the index of a stream that is like s and not taken, and adds one if there is none; -1: there is no room.
func (x *Subtitles) indexOf(s Stream, taken []int) int {
	for i := range x.Streams {
		if bytes.Equal(x.Streams[i].Descriptor, s.Descriptor) && !slices.Contains(taken, i) {
			return i
		}
	}
	more := SubtitlesOf(append(x.Streams, s))
	if len(more) == len(x.Streams) {
		return -1
	}
	x.Streams = more
	return len(more) - 1
}

// The sizes of teletext in a PES packet (ETSI EN 300 472 4.2 and 4.3): its header and the data_identifier take as much as
// each data unit, and four of those fill a transport packet.
const (
	teletextHead = 45
	teletextUnit = 46
)

// stuffed returns the data of a unit of subtitles, made long enough for so many more transport packets than it needs.
// Teletext fills its packets exactly, and may have no adaptation field.
func stuffed(c Coding, data []byte, more int) []byte {
	if c == Bitmaps { // which are spread over further packets, with a byte in each at least
		return append(slices.Clip(data), bytes.Repeat([]byte{0xff}, max(0, more+1-len(data)))...)
	}
	units := (len(data) - 1) / teletextUnit
	p := slices.Clone(data[:1+units*teletextUnit])
	stuffing := append([]byte{0xff, teletextUnit - 2}, bytes.Repeat([]byte{0xff}, teletextUnit-2)...)
	return append(p, bytes.Repeat(stuffing, 3-units%4+4*more)...)
}
