package cmaf

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/subtle"
	"errors"
	"fmt"
	"math"
	"slices"
)

// Encryption says how samples are encrypted by Common Encryption (ISO/IEC 23001-7).
type Encryption struct {
	Counter    bool // the scheme is cenc; else it is cbcs
	KeyID, Key [16]byte
	IV         [16]byte // of cbcs
	// FirstIV is that of a segment's first sample under cenc. Its samples use up to MaxSamples from there on.
	FirstIV uint64
}

// MaxSamples is the most samples that an encrypted segment has.
const MaxSamples = 1 << 20

// CheckEncryption says why tracks cannot be encrypted; nil: they can.
func CheckEncryption(tracks []Track) error {
	for i := range tracks {
		switch t := &tracks[i]; {
		case t.Protected:
			return errors.New("it has arrived encrypted")
		case t.staysClear():
		case t.Kind == Video && newHeaders(t.Codec) != nil:
		case t.Kind == Audio && slices.Contains([]string{"mp4a", "ac-3", "ec-3", "Opus", "opus", "fLaC", "flac"}, t.Codec[:4]):
		default:
			return fmt.Errorf("the samples of its codec %q cannot be encrypted", t.Codec)
		}
	}
	return nil
}

// staysClear reports whether a track has subtitles, captions or metadata, such as the time code that FFmpeg passes on.
func (t *Track) staysClear() bool {
	return t.Kind == Text || t.Kind == "" && slices.Contains([]string{"tmcd", "c608", "c708", "mett", "metx", "urim", "mebx", "evte"}, t.Codec)
}

// appendBox appends a box with the given contents.
func appendBox(out []byte, name string, contents ...[]byte) []byte {
	at := len(out)
	out = append(append(out, 0, 0, 0, 0), name...)
	for _, p := range contents {
		out = append(out, p...)
	}
	be.PutUint32(out[at:], uint32(len(out)-at))
	return out
}

// rewritten returns boxes in which f has replaced the content of those at a path.
func rewritten(p []byte, path []string, f func(body []byte) ([]byte, error)) (out []byte, _ error) {
	if len(path) == 0 {
		return f(p)
	}
	err := raw(p, func(name string, whole, body []byte) (err error) {
		if name == path[0] {
			body, err = rewritten(body, path[1:], f)
			whole = appendBox(nil, name, body)
		}
		out = append(out, whole...)
		return err
	})
	return out, err
}

// CommonPSSH returns the box by which players with ClearKey learn a key's ID (W3C, "cenc" Initialization Data Format).
func CommonPSSH(id [16]byte) []byte {
	const system = "\x10\x77\xef\xec\xc0\xb2\x4d\x02\xac\xe3\x3c\x1e\x52\xe2\xfb\x4b"
	return appendBox(nil, "pssh", []byte("\x01\x00\x00\x00"+system+"\x00\x00\x00\x01"), id[:], make([]byte, 4))
}

// WithoutSamples returns an init segment with no other boxes than ftyp and moov.
func WithoutSamples(init []byte) (out []byte, _ error) {
	err := raw(init, func(name string, whole, _ []byte) error {
		if name == "ftyp" || name == "moov" {
			out = append(out, whole...)
		}
		return nil
	})
	return out, err
}

// Init returns the init segment for encrypted segments, with further boxes for DRM systems. It has no other boxes than
// ftyp and moov, and so no samples.
func (e *Encryption) Init(init, pssh []byte) (out []byte, _ error) {
	parsed, err := ParseInit(init)
	if err == nil {
		err = CheckEncryption(parsed.Tracks)
	}
	if err != nil {
		return nil, err
	}
	tracks := parsed.Tracks
	err = raw(init, func(name string, whole, body []byte) (err error) {
		if name == "ftyp" {
			out = append(out, whole...)
		} else if name == "moov" && len(tracks) > 0 {
			body, err = rewritten(body, []string{"trak"}, func(trak []byte) ([]byte, error) {
				t := &tracks[0]
				tracks = tracks[1:]
				return rewritten(trak, []string{"mdia", "minf", "stbl", "stsd"}, func(stsd []byte) ([]byte, error) { return e.describe(stsd, t) })
			})
			out = appendBox(out, name, body, pssh)
		}
		return err
	})
	return out, err
}

// describe returns the content of stsd for an encrypted track (ISO 14496-12 8.12, ISO/IEC 23001-7 8.2).
func (e *Encryption) describe(stsd []byte, t *Track) ([]byte, error) {
	if t.staysClear() {
		return stsd, nil
	}
	if len(stsd) < 8 || be.Uint32(stsd[4:]) != 1 {
		return nil, errors.New("a track has several sample descriptions")
	}
	entry, _, err := next(stsd[8:])
	name, scheme, pattern := "enca", "cbcs", byte(0)
	if t.Kind == Video {
		name, pattern = "encv", 1<<4|skipped
	}
	tenc := slices.Concat([]byte{1, 0, 0, 0, 0, pattern, 1, 0}, e.KeyID[:], []byte{16}, e.IV[:])
	if e.Counter {
		scheme, tenc = "cenc", append([]byte{0, 0, 0, 0, 0, 0, 1, 8}, e.KeyID[:]...)
	}
	sinf := appendBox(nil, "frma", []byte(entry.name))
	sinf = appendBox(sinf, "schm", []byte("\x00\x00\x00\x00"+scheme+"\x00\x01\x00\x00"))
	sinf = appendBox(sinf, "schi", appendBox(nil, "tenc", tenc))
	return appendBox(slices.Clone(stsd[:8]), name, entry.body, appendBox(nil, "sinf", sinf)), err
}

// skipped is how many blocks of video cbcs leaves clear after each that it encrypts.
const skipped = 9

// Segment returns the chunks of a segment from an offset on, encrypted. It only reads the chunks before the offset, so
// the pieces of a segment add up to the whole. It leaves out indexes, which would be wrong, and all that is unknown.
func (e *Encryption) Segment(init, segment []byte, from int) ([]byte, error) {
	parsed, err := ParseInit(init)
	if err == nil {
		err = CheckEncryption(parsed.Tracks)
	}
	if err != nil {
		return nil, err
	}
	s := &sealer{Encryption: e, init: parsed, segment: segment, video: map[uint32]*videoTrack{}}
	s.block, _ = aes.NewCipher(e.Key[:]) // its size is valid
	for i := range parsed.Tracks {
		if t := &parsed.Tracks[i]; t.Kind == Video {
			s.video[t.ID] = newVideoTrack(t)
		}
	}
	s.out = make([]byte, 0, (len(segment)-from)*17/16+256)
	at := 0
	err = raw(segment, func(name string, whole, body []byte) (err error) {
		s.dry = at < from
		switch {
		case name == "moof":
			err = s.fragment(body, at)
		case !s.dry && (name == "styp" || name == "emsg" || name == "prft"):
			s.out = append(s.out, whole...)
		}
		at += len(whole)
		return err
	})
	if err == nil && s.samples == 0 {
		err = errors.New("the segment has no samples")
	}
	return s.out, err
}

// A sealer encrypts the fragments of one segment, in their order.
type sealer struct {
	*Encryption
	init    *Init
	segment []byte
	block   cipher.Block
	video   map[uint32]*videoTrack
	samples uint64 // so far
	bytes   int    // of those
	dry     bool   // the fragment is only read
	end     int    // in the segment, of the last sample that was read

	out     []byte
	start   int    // in out, of the fragment's samples, which get their moof once they are all there
	moof    []byte // that is being made
	offsets []int  // in moof, of the fields that count from the first sample so far
	aux     []byte // the auxiliary information of a track fragment's samples
	sizes   []byte // of that, for each sample
	iv      [16]byte
	whole   [1]extent
}

// fragment adds an encrypted fragment, with the samples in the order of their runs. Its moof begins at an offset.
func (s *sealer) fragment(moof []byte, at int) error {
	s.end, s.start, s.offsets, s.moof = at, len(s.out), s.offsets[:0], appendBox(s.moof[:0], "moof")
	err := raw(moof, func(name string, whole, body []byte) (err error) {
		if name == "traf" {
			s.moof, err = s.traf(s.moof, body, at)
		} else if name == "mfhd" {
			s.moof = append(s.moof, whole...)
		}
		return err
	})
	if err != nil || s.dry {
		return err
	}
	be.PutUint32(s.moof, uint32(len(s.moof)))
	s.moof = append(be.AppendUint32(s.moof, uint32(8+len(s.out)-s.start)), "mdat"...)
	for _, field := range s.offsets {
		grow(len(s.moof), s.moof[field:])
	}
	s.out = slices.Insert(s.out, s.start, s.moof...)
	return nil
}

// traf appends a track fragment to a moof. The clear one begins at an offset of the segment.
func (s *sealer) traf(out, p []byte, moofAt int) ([]byte, error) {
	const fromMoof = 0x20000
	var t traf
	var track *Track
	sizes, aux := s.sizes[:0], s.aux[:0]
	start, base := len(out), s.end
	out = appendBox(out, "traf")
	err := raw(p, func(name string, whole, body []byte) error {
		switch f := (fields{p: body}); {
		case name == "tfhd" && track == nil:
			t.header(&f, 0)
			track = s.init.Track(t.track)
			if track == nil || f.bad {
				return errors.New("the init segment has no such track")
			}
			flags := be.Uint32(body)
			if flags&1 != 0 {
				return errors.New("its offsets do not count from the fragment (-movflags +default_base_moof)")
			} else if flags&fromMoof != 0 {
				base = moofAt
			}
			s.end = base
			if !t.hasSize {
				t.size = s.init.defaultsOf(t.track).size
			}
			out = appendBox(out, name, be.AppendUint32(nil, flags|fromMoof), body[4:])
		case name == "trun" && track != nil:
			flags, n := f.u32(), f.u32()
			if flags&1 != 0 {
				s.end = base + int(int32(f.u32()))
			}
			s.offsets = append(s.offsets, len(out)+16)
			out = appendBox(out, name, be.AppendUint32(be.AppendUint32(be.AppendUint32(nil, flags|1), n), uint32(len(s.out)-s.start)), f.p)
			f.skip(int(flags & 4))
			for range n {
				size, entry := t.size, f.take(sampleBytes(flags))
				if flags&0x200 != 0 && !f.bad {
					size = be.Uint32(entry[sampleBytes(flags&0x100):])
				}
				was, err := len(aux), f.err()
				if err == nil {
					aux, err = s.sample(aux, track, int(size))
				}
				if err != nil {
					return err
				}
				sizes = append(sizes, byte(len(aux)-was))
			}
			return f.err()
		case name == "senc" || name == "saiz" || name == "saio" || name == "tfhd" || name == "trun":
			return errors.New("the box is out of place")
		default:
			out = append(out, whole...)
		}
		return nil
	})
	if len(aux) > 0 { // CMAF has none of these boxes for audio under cbcs (ISO/IEC 23000-19 8.2.2.1)
		count, flags := be.AppendUint32(nil, uint32(len(sizes))), []byte{0, 0, 0, 0}
		if slices.Min(sizes) == slices.Max(sizes) {
			out = appendBox(out, "saiz", flags, sizes[:1], count)
		} else {
			out = appendBox(out, "saiz", flags, []byte{0}, count, sizes)
		}
		const toAux = 20 + 16 // the size of saio, and of the head of senc
		out = appendBox(out, "saio", flags, []byte{0, 0, 0, 1}, be.AppendUint32(nil, uint32(len(out)+toAux)))
		if track.Kind == Video {
			flags[3] = 2 // it has subsamples
		}
		out = appendBox(out, "senc", flags, count, aux)
	}
	s.sizes, s.aux = sizes, aux
	be.PutUint32(out[start:], uint32(len(out)-start))
	return out, err
}

// sample adds the next sample to out, and appends its auxiliary information (ISO/IEC 23001-7 7.2).
func (s *sealer) sample(aux []byte, t *Track, size int) ([]byte, error) {
	s.bytes += size
	if s.end < 0 || s.end+size > len(s.segment) || s.bytes > len(s.segment) {
		return nil, errors.New("a sample is not within the segment")
	}
	s.samples++
	if s.samples > MaxSamples {
		return nil, fmt.Errorf("the segment has more than %d samples", MaxSamples)
	}
	p, was, first := s.segment[s.end:s.end+size], len(aux), len(s.out)
	s.end += size
	s.whole[0].to = size
	ranges, skip := s.whole[:], 0
	if t.Kind == Video {
		v := s.video[t.ID]
		ranges, skip = v.slices(p, s.Counter, s.dry), skipped
		if v.wasted >= maxWasted {
			return nil, errors.New("the headers of its slices are malformed")
		}
	}
	if s.dry {
		return aux, nil
	}
	s.out = append(s.out, p...)
	if t.staysClear() {
		return aux, nil
	}
	p = s.out[first:]
	if s.Counter {
		aux = be.AppendUint64(aux, s.FirstIV+s.samples-1)
		s.iv = [16]byte{}
		copy(s.iv[:], aux[was:])
		stream := cipher.NewCTR(s.block, s.iv[:])
		for _, r := range ranges {
			stream.XORKeyStream(p[r.from:r.to], p[r.from:r.to])
		}
	} else {
		for _, r := range ranges {
			s.chain(p[r.from:r.to], skip)
		}
	}
	if t.Kind == Video {
		aux = appendSubsamples(aux, ranges, size)
	}
	if len(aux)-was > math.MaxUint8 { // saiz has a byte for it
		return nil, errors.New("a picture has more than 40 slices or tiles")
	}
	return aux, nil
}

// chain encrypts whole blocks by CBC, and leaves so many clear after each.
func (s *sealer) chain(p []byte, skip int) {
	before := s.IV[:]
	for at := 0; at+aes.BlockSize <= len(p); at += (1 + skip) * aes.BlockSize {
		b := p[at : at+aes.BlockSize]
		subtle.XORBytes(b, b, before)
		s.block.Encrypt(b, b)
		before = b
	}
}

// appendSubsamples appends the numbers of clear and encrypted bytes of a sample in which ranges are encrypted.
func appendSubsamples(aux []byte, ranges []extent, size int) []byte {
	start, at := len(aux), 0
	aux = append(aux, 0, 0)
	if n := len(ranges); n == 0 || ranges[n-1].to < size {
		ranges = append(ranges, extent{size, size})
	}
	for _, r := range ranges {
		for ; r.from-at > math.MaxUint16; at += math.MaxUint16 {
			aux = append(aux, 0xff, 0xff, 0, 0, 0, 0)
		}
		aux, at = be.AppendUint32(be.AppendUint16(aux, uint16(r.from-at)), uint32(r.to-r.from)), r.to
	}
	be.PutUint16(aux[start:], uint16((len(aux)-start-2)/6))
	return aux
}
