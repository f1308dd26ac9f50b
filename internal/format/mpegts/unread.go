package mpegts

import (
	"fmt"

	"github.com/asticode/go-astits"
)

// An Unread is a stream of the programme from which a [Demuxer] gets no units.
type Unread struct {
	PID  uint16
	Kind string // audio, subtitles or data
	Why  string // as an operator reads it
}

// Unread returns the streams whose codings the Demuxer does not know, and the audio that it cannot read at present.
func (d *Demuxer) Unread() (list []Unread) {
	for _, l := range d.active {
		switch {
		case !l.Coding.IsAudio():
		case l.scrambled:
			list = append(list, Unread{l.PID, "audio", "it is scrambled"})
		case len(l.payload) == 0:
			list = append(list, Unread{l.PID, "audio", "the source announces it, and sends none"})
		}
	}
	if d.tables.chosen != nil {
		list = append(list, d.tables.chosen.unknown...)
	}
	return list
}

// describeUnknown says what an entry of a programme map is whose coding is [Other].
func describeUnknown(es *astits.PMTElementaryStream) Unread {
	const (
		metadata, mpegH = 0x15, 0x2d // stream_type (ISO 13818-1 table 2-34)
		ac4, ttml       = 0x15, 0x20 // descriptor_tag_extension (ETSI EN 300 468 table 109)
		registeredAC4   = 0x41432d34 // "AC-4"
	)
	x := Unread{es.ElementaryPID, "data", fmt.Sprintf("weir does not read the stream type 0x%02x", uint8(es.StreamType))}
	switch es.StreamType {
	case metadata:
		x.Why = "weir does not pass on timed metadata, such as ID3"
	case mpegH:
		x.Kind, x.Why = "audio", "weir cannot decode MPEG-H"
	}
	for _, d := range es.ElementaryStreamDescriptors {
		switch {
		case d.Extension != nil && d.Extension.Tag == ac4, d.Registration != nil && d.Registration.FormatIdentifier == registeredAC4:
			x.Kind, x.Why = "audio", "weir cannot decode AC-4"
		case d.Extension != nil && d.Extension.Tag == ttml:
			x.Kind, x.Why = "subtitles", "weir does not read TTML in MPEG-TS"
		}
	}
	return x
}
