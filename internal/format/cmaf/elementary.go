package cmaf

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/Eyevinn/mp4ff/bits"
	"github.com/Eyevinn/mp4ff/mp4"
)

// A Framing is how an elementary stream outside MP4 has the samples of a track.
type Framing uint8

// The framings. Video is a byte stream (ITU-T H.264 annex B).
const (
	FramingH264 Framing = iota + 1
	FramingH265
	FramingADTS
	FramingLATM // for HE-AAC, which ADTS cannot signal
	FramingMPEG
	FramingAC3
	FramingEAC3
)

// ErrNoFraming is the error for video or audio that an Unpacker cannot read.
var ErrNoFraming = errors.New("it has no framing outside MP4")

// maxSamples bounds those of a segment.
const maxSamples = 1 << 18

// An Unpacker turns the segments of one init segment into elementary streams. It is for one goroutine.
type Unpacker struct {
	Tracks  []Elementary // those of video and audio
	InPlace bool         // Unpack may overwrite a segment, which saves a copy of its video
	init    *Init
}

// An Elementary is a track of an Unpacker.
type Elementary struct {
	Single
	Framing Framing

	config     []byte // AudioSpecificConfig, or the parameter sets with their start codes
	lengthSize int    // of a NAL unit's length
	reorder    int64  // the most by which a sample was presented before its decode time
}

// An AccessUnit is a sample in its track's framing.
type AccessUnit struct {
	Track    int   // index in Tracks
	PTS, DTS int64 // in 90 kHz, after the edit list
	Key      bool
	Data     []byte // may be part of the segment
}

// NewUnpacker reads an init segment.
func NewUnpacker(init []byte) (*Unpacker, error) {
	parsed, err := ParseInit(init)
	if err != nil {
		return nil, err
	}
	singles, err := Split(init, 0)
	if err != nil {
		return nil, err
	}
	u := &Unpacker{init: parsed}
	for _, s := range singles {
		if s.Kind != Video && s.Kind != Audio {
			continue
		}
		e := Elementary{Single: s}
		e.configure()
		if e.Framing == 0 || s.Protected {
			return nil, fmt.Errorf("%s in %.40s, or with encrypted samples: %w", s.Kind, s.Codec, ErrNoFraming)
		}
		u.Tracks = append(u.Tracks, e)
	}
	return u, nil
}

// configure chooses the framing by the decoder configuration, which follows the sample entry's name in Config.
func (e *Elementary) configure() {
	name, f := "", fields{p: e.Config}
	f.skip(4)
	if len(f.p) > 4 {
		name = string(f.take(4))
	}
	switch name {
	case "avcC": // ISO 14496-15 5.3.3.1
		if head := f.take(5); head != nil {
			e.Framing, e.lengthSize = FramingH264, int(head[4]&3)+1
			e.addParameters(&f, count(f.take(1))&31)
			e.addParameters(&f, count(f.take(1)))
		}
	case "hvcC": // 8.3.3.1
		if head := f.take(23); head != nil {
			e.Framing, e.lengthSize = FramingH265, int(head[21]&3)+1
			for range head[22] {
				f.skip(1)
				e.addParameters(&f, int(f.u16()))
			}
		}
	case "dac3":
		e.Framing = FramingAC3
	case "dec3":
		e.Framing = FramingEAC3
	case "esds":
		switch count(f.take(1)) { // objectTypeIndication
		case 0x40, 0x66, 0x67, 0x68:
			e.Framing, e.config = framingOfAAC(f.p), f.p
		case 0x69, 0x6b:
			e.Framing = FramingMPEG
		}
	}
}

// count reads a big-endian number of up to four bytes.
func count(p []byte) (n int) {
	for _, b := range p {
		n = n<<8 | int(b)
	}
	return n
}

func (e *Elementary) addParameters(f *fields, n int) {
	for ; n > 0 && !f.bad; n-- {
		if nal := f.take(int(f.u16())); len(nal) > 0 {
			e.config = append(append(e.config, 0, 0, 0, 1), nal...)
		}
	}
}

// heConfigBits is the length of an AudioSpecificConfig (ISO 14496-3 1.6.2.1) that signals HE-AAC explicitly.
const heConfigBits = 25

// framingOfAAC returns 0 for a channel layout, sample rate or frame length that is not in the tables.
func framingOfAAC(config []byte) Framing {
	r, framing := bitReader{p: config}, FramingADTS
	object, rate, channels := r.bits(5), r.bits(4), r.bits(4)
	if object == 5 || object == 29 {
		rate, framing = max(rate, r.bits(4)), FramingLATM
		object = r.bits(5)
	}
	if r.bits(3) != 0 || r.bad || object < 1 || object > 4 || rate > 12 || channels < 1 || channels > 7 {
		return 0
	}
	return framing
}

// Unpack returns the samples of a segment, in the order of its track fragments.
func (u *Unpacker) Unpack(segment []byte) ([]AccessUnit, error) {
	x := unpacking{Unpacker: u, segment: segment, room: 2*len(segment) + maxInit}
	err := raw(segment, func(name string, whole, body []byte) error {
		x.moof, x.end = x.at, x.at
		x.at += int64(len(whole))
		if name != "moof" {
			return nil
		}
		return each(body, func(b box) error {
			if b.name != "traf" {
				return nil
			}
			return x.trackFragment(b.body)
		})
	})
	if err != nil {
		return nil, err
	}
	for i := range x.units { // MPEG-TS has no negative composition offsets
		x.units[i].DTS -= u.Tracks[x.units[i].Track].reorder
	}
	return x.units, nil
}

// An unpacking is the state of Unpack.
type unpacking struct {
	*Unpacker
	segment       []byte
	at, moof, end int64 // offsets of the next box, of the moof, and of the end of the last run's data
	room          int   // for more bytes of units: runs may overlap, and each key frame gets parameter sets
	samples       int
	units         []AccessUnit
}

var errNoHeader = errors.New("samples without a track fragment header or a decode time")

// trackFragment reads a traf (ISO 14496-12 8.8.6).
func (x *unpacking) trackFragment(traf []byte) error {
	var head *mp4.TfhdBox
	var clock *mp4.TfdtBox
	var runs []*mp4.TrunBox
	err := each(traf, func(b box) error {
		if b.name != "tfhd" && b.name != "tfdt" && b.name != "trun" {
			return nil
		}
		decoded, err := decodeConfig(b)
		switch b := decoded.(type) {
		case *mp4.TfhdBox:
			head = b
		case *mp4.TfdtBox:
			clock = b
		case *mp4.TrunBox:
			if err == nil {
				runs, x.samples = append(runs, b), x.samples+len(b.Samples)
			}
		}
		if x.samples > maxSamples {
			return fmt.Errorf("more than %d samples", maxSamples)
		}
		return err
	})
	switch {
	case err != nil || len(runs) == 0:
		return err
	case head == nil || clock == nil:
		return errNoHeader
	case head.HasBaseDataOffset(): // "MUST use movie-fragment-relative addressing" (HLSbis 3.1.2)
		return fmt.Errorf("samples at offsets of a whole file: %w", ErrNoFraming)
	case head.DefaultBaseIfMoof():
		x.end = x.moof
	}
	base, at, d := x.end, int64(clock.BaseMediaDecodeTime()), x.init.defaultsOf(head.TrackID)
	track := slices.IndexFunc(x.Tracks, func(e Elementary) bool { return e.ID == head.TrackID })
	for _, run := range runs {
		run.AddSampleDefaultValues(head, &mp4.TrexBox{DefaultSampleDuration: d.duration, DefaultSampleSize: d.size, DefaultSampleFlags: d.flags})
		if run.HasDataOffset() {
			x.end = base + int64(run.DataOffset)
		}
		for _, s := range run.Samples {
			if err := x.sample(track, s, at); err != nil {
				return err
			}
			at += int64(s.Dur)
		}
	}
	return nil
}

// sample adds the sample that begins at x.end, unless its track is -1.
func (x *unpacking) sample(track int, s mp4.Sample, at int64) error {
	begin := x.end
	x.end += int64(s.Size)
	if begin < 0 || x.end > int64(len(x.segment)) {
		return errCut
	}
	if track < 0 || s.Size == 0 {
		return nil
	}
	e := &x.Tracks[track]
	u := AccessUnit{Track: track, DTS: e.ticks(at), PTS: e.ticks(at + int64(s.CompositionTimeOffset)), Key: s.Flags&nonSync == 0}
	u.Data = e.frame(x.segment[begin:x.end:x.end], u.Key, x.InPlace)
	x.room -= max(len(u.Data), int(s.Size))
	if x.room < 0 {
		return errors.New("the samples are far larger than their segment")
	}
	if len(u.Data) > 0 {
		e.reorder, x.units = max(e.reorder, u.DTS-u.PTS), append(x.units, u)
	}
	return nil
}

// ticks converts a time of the track. Many count from 1970, in up to 10 MHz.
func (e *Elementary) ticks(at int64) int64 {
	at, scale := at+e.Shift, int64(e.Timescale)
	return at/scale*90000 + at%scale*90000/scale
}

// frame returns a sample in the track's framing; nil: it does not fit.
func (e *Elementary) frame(sample []byte, key, inPlace bool) []byte {
	const maxAAC = 8100 // both headers have 13 bits for the length
	switch c, n := e.config, len(sample)+7; {
	case e.lengthSize > 0:
		return e.byteStream(sample, key, inPlace)
	case e.Framing != FramingADTS && e.Framing != FramingLATM:
		return sample
	case len(sample) > maxAAC:
		return nil
	case e.Framing == FramingADTS: // ISO 14496-3 1.A.2.2
		object, rate, channels := c[0]>>3, c[0]&7<<1|c[1]>>7, c[1]>>3&7
		return append([]byte{0xff, 0xf1, (object-1)<<6 | rate<<2 | channels>>2, channels<<6 | byte(n>>11), byte(n >> 3), byte(n)<<5 | 0x1f, 0xfc}, sample...)
	}
	return e.latm(sample)
}

// latm returns an AudioMuxElement with its configuration, in an AudioSyncStream (ISO 14496-3 1.7.2, 1.7.3).
func (e *Elementary) latm(sample []byte) []byte {
	out := bytes.NewBuffer(make([]byte, 3, len(sample)+64))
	w := bits.NewWriter(out)
	w.Write(1<<13, 16) // allStreamsSameTimeFraming; one frame, programme and layer
	w.Write(uint((&bitReader{p: e.config}).bits(heConfigBits)), heConfigBits)
	w.Write(0xff<<2, 13) // latmBufferFullness; no other data and no CRC
	for n := len(sample); n >= 0; n -= 255 {
		w.Write(uint(min(n, 255)), 8)
	}
	for _, b := range sample {
		w.Write(uint(b), 8)
	}
	w.Flush()
	p, n := out.Bytes(), out.Len()-3
	p[0], p[1], p[2] = 0x56, 0xe0|byte(n>>8), byte(n)
	return p
}

// byteStream replaces the lengths of NAL units by start codes. A key frame without a sequence parameter set gets those
// of the configuration.
func (e *Elementary) byteStream(sample []byte, key, inPlace bool) []byte {
	out, delimited := sample[:0], 0
	if !inPlace || e.lengthSize != 4 { // a start code would not fit where the length was
		out = make([]byte, 0, len(sample)+len(e.config))
	}
	for f := (fields{p: sample}); len(f.p) > 0; {
		nal := f.take(count(f.take(e.lengthSize)))
		if len(nal) == 0 {
			continue
		}
		kind, delimiter, sps := nal[0]&31, byte(9), byte(7)
		if e.Framing == FramingH265 {
			kind, delimiter, sps = nal[0]>>1&63, 35, 33
		}
		out = append(append(out, 0, 0, 0, 1), nal...)
		key = key && kind != sps
		if kind == delimiter && len(out) == 4+len(nal) {
			delimited = len(out)
		}
	}
	if key {
		out = slices.Insert(out, delimited, e.config...)
	}
	return out
}
