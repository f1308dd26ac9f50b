package mpegts

import (
	"cmp"
	"strings"

	"github.com/asticode/go-astits"

	"weir/internal/format/cmaf"
)

// A Coding is what an elementary stream carries.
type Coding uint8

// The codings that weir tells apart.
const (
	Other Coding = iota
	H264
	HEVC
	MPEG2 // or MPEG-1 video
	ADTS
	LATM
	MPEGAudio
	AC3
	EAC3
	Opus
	Teletext
	SCTE35
	Bitmaps    // DVB subtitles
	OtherVideo // which only FFmpeg reads, such as MPEG-4 part 2
	OtherAudio // likewise, such as DTS and SMPTE 302M
)

// IsVideo reports whether the coding is one of video.
func (c Coding) IsVideo() bool { return c >= H264 && c <= MPEG2 || c == OtherVideo }

// IsAudio reports whether the coding is one of audio.
func (c Coding) IsAudio() bool { return c >= ADTS && c <= Opus || c == OtherAudio }

// A Stream is an elementary stream as its programme map describes it.
type Stream struct {
	PID      uint16
	Coding   Coding
	Language string // ISO 639-2; "": not declared
	Role     cmaf.Role
	Pages    []Page // of teletext: those with subtitles

	Descriptor []byte // that announces subtitles; nil: Pages tell
}

// A Page is a teletext page with subtitles.
type Page struct {
	Number   int // magazine and page, as in 0x150; magazine 8 is 0
	Language string
	Impaired bool // for people who are hard of hearing
}

// maxPages bounds the teletext pages of a stream.
const maxPages = 20

// describeStream reads an entry of a programme map.
func describeStream(es *astits.PMTElementaryStream) Stream {
	s := Stream{PID: es.ElementaryPID}
	s.Coding, _, _ = streamOf(es)
	if s.Coding == Other {
		s.Coding = otherCoding(es)
	}
	for _, d := range es.ElementaryStreamDescriptors {
		if l := d.ISO639LanguageAndAudioType; l != nil {
			s.Language = cmp.Or(s.Language, languageOf(l.Language))
		}
		if s.Coding.IsAudio() {
			s.Role = cmp.Or(s.Role, roleOf(d))
		}
		if d.Teletext != nil {
			s.addPages(d.Teletext)
		}
		if d.Subtitling != nil && s.Coding == Bitmaps {
			s.Descriptor = bitmapDescriptor(d.Subtitling)
		}
	}
	if s.Language == "qad" || s.Language == "nar" { // what broadcasters call audio description
		s.Role = cmaf.Description
	}
	return s
}

// otherCoding tells the codings that HLS segments do not have.
func otherCoding(es *astits.PMTElementaryStream) Coding {
	switch es.StreamType {
	case astits.StreamTypeSCTE35:
		return SCTE35
	case astits.StreamTypeMPEG4Video, astits.StreamTypeCAVSVideo, astits.StreamTypeVC1Video, astits.StreamTypeDIRACVideo:
		return OtherVideo
	case astits.StreamTypeDTSAudio, astits.StreamTypeTRUEHDAudio:
		return OtherAudio
	case astits.StreamTypePrivateData:
		if len(es.ElementaryStreamDescriptors) == 0 { // as FFmpeg relays it; the Demuxer looks at the content
			return SCTE35
		}
	}
	for _, d := range es.ElementaryStreamDescriptors {
		const dts = 0x7b // ETSI EN 300 468 annex G
		switch {
		case d.Teletext != nil:
			return Teletext
		case d.Subtitling != nil:
			return Bitmaps
		case d.Tag == dts:
			return OtherAudio
		case d.Registration == nil:
		case d.Registration.FormatIdentifier == 0x43554549: // "CUEI"
			return SCTE35
		case d.Registration.FormatIdentifier == 0x42535344, d.Registration.FormatIdentifier>>8 == 0x445453: // "BSSD", "DTS1" to "DTS3"
			return OtherAudio
		}
	}
	return Other
}

// languageOf returns the first code of a descriptor.
func languageOf(p []byte) string {
	code := strings.ToLower(string(p[:min(len(p), 3)]))
	if len(code) != 3 || code == "und" || strings.ContainsFunc(code, func(r rune) bool { return r < 'a' || r > 'z' }) {
		return ""
	}
	return code
}

// roleOf returns what a descriptor says an audio stream is for.
func roleOf(d *astits.Descriptor) cmaf.Role {
	// bsmod of AC-3, which the service types of DVB repeat (ETSI EN 300 468 table D.4)
	services := [8]cmaf.Role{2: cmaf.Description, 3: cmaf.Dialogue, 5: cmaf.Commentary}
	const atscAC3 = 0x81 // ATSC A/52 annex A
	switch {
	case d.ISO639LanguageAndAudioType != nil: // ISO 13818-1 table 2-60
		return map[uint8]cmaf.Role{2: cmaf.Dialogue, 3: cmaf.Description}[d.ISO639LanguageAndAudioType.Type]
	case d.Extension != nil && d.Extension.SupplementaryAudio != nil: // ETSI EN 300 468 6.4.11; 3 is spoken subtitles
		return map[uint8]cmaf.Role{1: cmaf.Description, 2: cmaf.Dialogue, 3: cmaf.Description}[d.Extension.SupplementaryAudio.EditorialClassification]
	case d.AC3 != nil && d.AC3.HasComponentType:
		return services[d.AC3.ComponentType>>3&7]
	case d.EnhancedAC3 != nil && d.EnhancedAC3.HasComponentType:
		return services[d.EnhancedAC3.ComponentType>>3&7]
	case d.Tag == atscAC3 && len(d.UserDefined) > 2:
		return services[d.UserDefined[2]>>5]
	}
	return ""
}

func (s *Stream) addPages(d *astits.DescriptorTeletext) {
	for _, x := range d.Items {
		impaired := x.Type == astits.TeletextTypeTeletextSubtitlePageForHearingImpairedPeople
		if (impaired || x.Type == astits.TeletextTypeTeletextSubtitlePage) && len(s.Pages) < maxPages {
			number := int(x.Magazine)<<8 | int(x.Page/10)<<4 | int(x.Page%10) // astits makes a decimal number of it
			s.Pages = append(s.Pages, Page{Number: number, Language: languageOf(x.Language), Impaired: impaired})
		}
	}
}
