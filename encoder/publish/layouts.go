package publish

import (
	"slices"

	"github.com/bluenviron/gortmplib/pkg/message"

	"weir/internal/format/audio"
)

// layouts has the channel layouts that AAC tracks define themselves, by track, as FFmpeg does for 5.1(side). RTMP has
// them in the track's header, from which the library drops them. MPEG-TS needs them in the frames.
type layouts map[byte][]byte

// complete notes the layout in a header, and returns the body of an audio message with the layout before its frame.
func (l layouts) complete(body []byte) []byte {
	kind, track, at := locateAAC(body)
	switch {
	case at == 0:
	case kind == message.AudioExTypeSequenceStart:
		l[track] = audio.LayoutElement(body[at:])
	case kind == message.AudioExTypeCodedFrames && l[track] != nil:
		return slices.Concat(body[:at], l[track], body[at:])
	}
	return body
}

// locateAAC returns what an audio message of at least three bytes has, for which track, and where that begins; 0: it is no AAC.
func locateAAC(body []byte) (kind message.AudioExType, track byte, at int) {
	const exHeader = 9
	kind = message.AudioExType(body[0] & 0xf)
	multitrack := kind == message.AudioExTypeMultitrack
	switch codec := body[0] >> 4; {
	case codec == message.CodecMPEG4Audio: // its packet types have the same numbers
		return message.AudioExType(body[1]), 0, 2
	case codec != exHeader || fourCC(body, multitrack) != "mp4a":
		return 0, 0, 0
	case !multitrack:
		return kind, 0, 5
	case len(body) > 6:
		return message.AudioExType(body[1] & 0xf), body[6], 7
	}
	return 0, 0, 0
}
