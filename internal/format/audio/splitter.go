package audio

import (
	"errors"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"

	"weir/internal/format/cmaf"
)

// A Config is the format of audio frames as MP4 has them. It never changes.
type Config struct {
	Entry   cmaf.Entry
	Samples int // in the frame of [Config.Silence]

	first Frame // whose header it was read from; of LATM only what ADTS would say
	head  [headerSize]byte
}

// Continues reports whether frames of c may follow those of o under one init segment. Those of MPEG audio and Dolby say
// their own channel layout, which broadcasters change at each ad break.
func (c *Config) Continues(o *Config) bool {
	a, b := &c.Entry, &o.Entry
	return c == o || a.Name == b.Name && a.Timescale == b.Timescale && a.Object == b.Object && (a.Object != objectAAC || string(a.Config) == string(b.Config))
}

// The objectTypeIndication of codecs (ISO 14496-1 table 5).
const (
	objectAAC   = 0x40
	objectMPEG2 = 0x69
	objectMPEG1 = 0x6b
)

// ErrUnsupported is the error for audio that only a decoder can put into MP4.
var ErrUnsupported = errors.New("AAC in a rare configuration, such as a channel layout of its own")

// A Splitter finds the frames of AAC in ADTS or LATM, MPEG audio, AC-3 and E-AC-3 in an elementary stream. It goes by
// the frames, since programme maps may be wrong. Its zero value is ready for use by one goroutine.
type Splitter struct {
	format Format // 0: not in sync
	rest   []byte // the beginning of a frame
	config *Config
	latm   mpeg4audio.AudioMuxElement
	failed int // consecutive frames that cannot be put into MP4
}

// A Piece is a frame that a Splitter has found.
type Piece struct {
	Config  *Config
	Data    []byte // without ADTS or LATM; valid during the call
	Samples int    // 0: it adds channels to the frame before it
	First   bool   // it is the first that starts in these bytes, and so has their timestamp
}

// Reset says that bytes were lost.
func (s *Splitter) Reset() { s.format, s.rest = 0, s.rest[:0] }

// Write takes the payload of a PES packet, and calls found for each frame that it completes.
func (s *Splitter) Write(p []byte, found func(Piece)) error {
	begin, first := len(s.rest), true
	s.rest = append(s.rest, p...)
	at := 0
	for at+headerSize <= len(s.rest) {
		f, ok := readAny(s.format, s.rest[at:])
		if !ok && s.format != 0 {
			s.format = 0
			continue
		}
		if !ok {
			at++
			continue
		}
		end := at + f.Size
		if s.format == 0 && (at != begin || end != len(s.rest)) { // a header counts once another follows it
			if end+headerSize > len(s.rest) {
				break
			}
			if _, ok := readAny(f.Format, s.rest[end:]); !ok {
				at++
				continue
			}
		}
		s.format = f.Format
		if end > len(s.rest) {
			break
		}
		s.frame(f, s.rest[at:end], first && at >= begin, found)
		first, at = first && at < begin, end
	}
	s.rest = s.rest[:copy(s.rest, s.rest[at:])]
	const patience = 50 // a second; fewer may be damaged, or wait for the configuration of LATM
	if s.failed > patience {
		return ErrUnsupported
	}
	return nil
}

// latm is the framing of ISO 14496-3 1.7.2, which only a Splitter reads.
const latm = Dolby + 1

// readAny reads the header of a frame that says its size; of any format, if that is 0.
func readAny(format Format, p []byte) (Frame, bool) {
	if (format == 0 || format == latm) && p[0] == 0x56 && p[1]>>5 == 7 {
		return Frame{Format: latm, Size: 3 + int(p[1]&31)<<8 + int(p[2])}, true
	}
	for _, x := range []Format{ADTS, MPEG, Dolby} {
		if format == 0 || format == x {
			if f, ok := Read(x, p); ok && f.Size >= headerSize {
				return f, true
			}
		}
	}
	return Frame{}, false
}

// frame passes on a whole frame.
func (s *Splitter) frame(f Frame, p []byte, first bool, found func(Piece)) {
	s.failed++
	if f.Format == latm {
		s.unwrap(p[3:], first, found)
		return
	}
	if f.Format == ADTS && (f.Channels == 0 || f.Samples != 1024) || f.Format == Dolby && p[4]>>6 == 3 {
		return
	}
	same := f
	same.Size = 0
	if f.Samples > 0 && (s.config == nil || s.config.first != same) {
		s.config = newConfig(same, p)
	}
	if f.Format == ADTS {
		p = p[min(len(p), 9-2*int(p[1]&1)):] // protection_absent
	}
	s.failed = 0
	if s.config != nil && len(p) > 0 {
		found(Piece{Config: s.config, Data: p, Samples: f.Samples, First: first})
	}
}

// unwrap passes on the frames of an AudioMuxElement.
func (s *Splitter) unwrap(p []byte, first bool, found func(Piece)) {
	defer func() { _ = recover() }() // of the library: the frame counts as failed
	e := s.latm
	e.MuxConfigPresent = true
	if e.Unmarshal(p) != nil {
		return
	}
	asc := e.StreamMuxConfig.Programs[0].Layers[0].AudioSpecificConfig
	config, err := asc.Marshal()
	if err != nil || asc.ChannelConfig == 0 || asc.FrameLengthFlag || asc.SampleRate == 0 {
		return
	}
	s.latm, s.failed = e, 0
	if s.config == nil || string(s.config.Entry.Config) != string(config) {
		_, _, channels := cmaf.AudioConfig(config)
		s.config = &Config{Samples: 1024, first: Frame{Format: ADTS, Channels: int(asc.ChannelConfig)},
			Entry: cmaf.Entry{Name: "mp4a", Timescale: uint32(asc.SampleRate), Channels: max(1, channels), Object: objectAAC, Config: config}}
	}
	for i, frame := range e.Payloads {
		found(Piece{Config: s.config, Data: frame[0][0], Samples: 1024, First: first && i == 0})
	}
}

func newConfig(f Frame, p []byte) *Config {
	c := &Config{Samples: f.Samples, first: f, head: [headerSize]byte(p), Entry: cmaf.Entry{Name: "mp4a", Timescale: uint32(f.SampleRate), Channels: f.Channels}}
	e := &c.Entry
	switch acmod, lfe, rate := f.object, f.detail[0], p[4]>>6; {
	case f.Format == ADTS: // AudioSpecificConfig (ISO 14496-3 1.6.2.1)
		e.Object, e.Config = objectAAC, []byte{f.object<<3 | f.detail[0]>>1, f.detail[0]<<7 | byte(min(f.Channels, 7))<<3}
	case f.Format == MPEG && f.SampleRate >= 32000:
		e.Object = objectMPEG1
	case f.Format == MPEG:
		e.Object = objectMPEG2
	case f.detail[1] == 0: // AC3SpecificBox (ETSI TS 102 366 F.4)
		bitRate := p[4] & 63 >> 1
		e.Name, e.Config = "ac-3", []byte{rate<<6 | p[5]>>2, p[5]<<6 | acmod<<3 | lfe<<2 | bitRate>>3, bitRate << 5}
	default: // EC3SpecificBox (F.6) of the independent substream
		kbits := 2 * (int(p[2]&7)<<8 | int(p[3]) + 1) * 8 * f.SampleRate / f.Samples / 1000
		e.Name, e.Config, c.Samples = "ec-3", []byte{byte(kbits >> 5), byte(kbits << 3), rate<<6 | p[5]>>3<<1, acmod<<1 | lfe, 0}, 1536
		if objects := objectsOf(p); objects > 0 { // flag_ec3_extension_type_a and its index (ETSI TS 103 420 C.3.1)
			e.Config = append(e.Config, 1, objects)
		}
	}
	return c
}
