package cmaf

import (
	"bytes"
	"crypto/aes"
	"time"

	"github.com/Eyevinn/mp4ff/av1"
	"github.com/Eyevinn/mp4ff/avc"
	"github.com/Eyevinn/mp4ff/hevc"
)

// Common Encryption leaves the headers of slices and tiles clear, so they have to be parsed. Where mp4ff cannot parse one,
// as in a damaged picture, all but its first bytes are encrypted: that decrypts too, and nothing stays clear by an error.
const (
	guessedHeader = 32   // bytes
	maxHeader     = 1024 // bytes of a slice header or a parameter set that mp4ff receives
	// maxWasted is for how long it may fail on the headers of a segment. A made-up header can take it milliseconds.
	maxWasted = 2 * time.Second
)

// An extent is the bytes from one offset to another.
type extent struct{ from, to int }

// headers reads those of one codec, and keeps the parameter sets that it has seen. Its methods may panic.
type headers interface {
	// isSlice reports whether a NAL unit has coded pictures.
	isSlice(nal []byte) bool
	// read returns the size of a slice's header, and 0 for any other NAL unit.
	read(nal []byte) (size int, err error)
}

// newHeaders returns the reader for a codec; nil: there is none.
func newHeaders(codec string) any {
	switch codec[:4] {
	case "avc1", "avc3":
		return &avcHeaders{map[uint32]*avc.SPS{}, map[uint32]*avc.PPS{}}
	case "hvc1", "hev1", "dvh1", "dvhe":
		return &hevcHeaders{map[uint32]*hevc.SPS{}, map[uint32]*hevc.PPS{}}
	case "av01":
		return &av1Headers{}
	}
	return nil
}

// A videoTrack finds what is encrypted of the samples of one segment, in their order.
type videoTrack struct {
	codec      any           // from newHeaders
	lengthSize int           // bytes before each NAL unit
	configured [][]byte      // the parameter sets of the decoder configuration
	wasted     time.Duration // in calls of the parser that have failed
	found      []extent
}

// newVideoTrack reads the decoder configuration of a track (ISO 14496-15 5.3.3.1 and 8.3.3.1, AV1 in ISOBMFF 2.3).
func newVideoTrack(t *Track) *videoTrack {
	v := &videoTrack{codec: newHeaders(t.Codec), lengthSize: 4}
	record := func(name string) *fields {
		_, p, _ := bytes.Cut(t.Config, []byte(name))
		return &fields{p: p}
	}
	byteOf := func(f *fields) int { return int(append(bytes.Clone(f.take(1)), 0)[0]) }
	sets := func(f *fields, n int) {
		for ; n > 0 && !f.bad; n-- {
			nal := f.take(int(f.u16()))
			v.configured = append(v.configured, nal)
			v.try(func() error { _, err := v.codec.(headers).read(nal); return err })
		}
	}
	switch h := v.codec.(type) {
	case *avcHeaders:
		f := record("avcC")
		f.skip(4)
		v.lengthSize = byteOf(f)&3 + 1
		sets(f, byteOf(f)&0x1f)
		sets(f, byteOf(f))
	case *hevcHeaders:
		f := record("hvcC")
		f.skip(21)
		v.lengthSize = byteOf(f)&3 + 1
		for range byteOf(f) {
			f.skip(1)
			sets(f, int(f.u16()))
		}
	case *av1Headers:
		f := record("av1C")
		f.skip(4)
		v.try(func() error { return h.configure(f.p) })
	}
	return v
}

// try calls the parser, and reports whether it has succeeded.
func (v *videoTrack) try(parse func() error) (ok bool) {
	defer func(began time.Time) {
		if recover() != nil || !ok {
			v.wasted += time.Since(began)
		}
	}(time.Now())
	return v.wasted < maxWasted && parse() == nil
}

// slices returns what is encrypted of the next sample, until the next call. whole: each extent has whole blocks. dry: it
// only reads what later samples depend on.
func (v *videoTrack) slices(sample []byte, whole, dry bool) []extent {
	v.found = v.found[:0]
	add := func(from, to int) {
		if to-from >= aes.BlockSize {
			v.found = append(v.found, extent{from, to})
		}
	}
	cut := func(size int) int {
		if whole {
			return size % aes.BlockSize
		}
		return 0
	}
	if h, ok := v.codec.(*av1Headers); ok {
		var tiles []av1.TileRange
		if !v.try(func() (err error) { tiles, err = h.tiles(sample); return err }) {
			tiles = []av1.TileRange{{Offset: guessedHeader, Length: len(sample) - guessedHeader}}
		}
		for _, t := range tiles {
			add(t.Offset, t.Offset+t.Length-cut(t.Length))
		}
		return v.found
	}
	h := v.codec.(headers)
	for at := 0; at+v.lengthSize < len(sample); {
		size := 0
		for _, b := range sample[at : at+v.lengthSize] {
			size = size<<8 | int(b)
		}
		at += v.lengthSize
		nal, header := sample[at:min(at+size, len(sample))], 0
		if size > 0 && !(dry && h.isSlice(nal)) {
			if ok := v.try(func() (err error) { header, err = h.read(nal); return err }); !ok && h.isSlice(nal) || size > len(nal) {
				header = guessedHeader
			}
		}
		if header > 0 {
			add(at+header+cut(len(nal)-header), at+len(nal))
		}
		at += size
	}
	return v.found
}

// tame returns the start of a NAL unit up to two zero bytes. mp4ff allocates and loops by the numbers that it reads, and
// without such bytes no Exp-Golomb code has more than 23 bits.
func tame(nal []byte) []byte {
	head, _, _ := bytes.Cut(nal[:min(len(nal), maxHeader)], []byte{0, 0})
	return head
}

type avcHeaders struct {
	sps map[uint32]*avc.SPS
	pps map[uint32]*avc.PPS
}

func (*avcHeaders) isSlice(nal []byte) bool {
	kind := nal[0] & 0x1f
	return kind <= 5 || 19 <= kind && kind <= 21
}

func (h *avcHeaders) read(nal []byte) (int, error) {
	switch kind := avc.GetNaluType(nal[0]); {
	case h.isSlice(nal):
		head := tame(nal)
		slice, err := avc.ParseSliceHeader(head, h.sps, h.pps)
		if err != nil {
			return 0, err
		} else if int(slice.Size) >= len(head) { // it does not say that it has run out of bytes
			return 0, errCut
		}
		return int(slice.Size), nil
	case kind == avc.NALU_SPS:
		sps, err := avc.ParseSPSNALUnit(tame(nal), false)
		if err != nil {
			return 0, err
		}
		h.sps[sps.ParameterID] = sps
	case kind == avc.NALU_PPS:
		pps, err := avc.ParsePPSNALUnit(tame(nal), h.sps)
		if err != nil {
			return 0, err
		}
		h.pps[pps.PicParameterSetID] = pps
	}
	return 0, nil
}

type hevcHeaders struct {
	sps map[uint32]*hevc.SPS
	pps map[uint32]*hevc.PPS
}

func (*hevcHeaders) isSlice(nal []byte) bool { return hevc.IsVideoNaluType(hevc.GetNaluType(nal[0])) }

func (h *hevcHeaders) read(nal []byte) (int, error) {
	switch kind := hevc.GetNaluType(nal[0]); {
	case h.isSlice(nal):
		slice, err := hevc.ParseSliceHeader(tame(nal), h.sps, h.pps)
		if err != nil {
			return 0, err
		}
		return int(slice.Size), nil
	case kind == hevc.NALU_SPS: // it always has zero bytes, so our own parser checks its numbers
		if _, err := ParametersH265(nal); err != nil {
			return 0, err
		}
		sps, err := hevc.ParseSPSNALUnit(nal)
		if err != nil {
			return 0, err
		}
		h.sps[uint32(sps.SpsID)] = sps
	case kind == hevc.NALU_PPS:
		pps, err := hevc.ParsePPSNALUnit(tame(nal), h.sps)
		if err != nil {
			return 0, err
		}
		h.pps[pps.PicParameterSetID] = pps
	}
	return 0, nil
}

// av1Headers has the state that a frame header takes from earlier frames.
type av1Headers struct {
	sequence []byte
	frames   *av1.FrameHeaderDecoder
}

// configure starts anew if OBUs have a new sequence header.
func (h *av1Headers) configure(p []byte) error {
	obus, err := av1.SplitOBUs(p)
	for _, o := range obus {
		if o.Header.Type == av1.OBUSequenceHeader && !bytes.Equal(o.Payload, h.sequence) {
			var sequence *av1.SequenceHeader
			if sequence, err = av1.ParseSequenceHeader(o.Payload); err == nil {
				h.sequence = o.Payload
				h.frames, err = av1.NewFrameHeaderDecoder(sequence)
			}
		}
	}
	return err
}

func (h *av1Headers) tiles(sample []byte) ([]av1.TileRange, error) {
	if err := h.configure(sample); err != nil {
		return nil, err
	} else if h.frames == nil {
		return nil, errNotSPS
	}
	return h.frames.GetTileRanges(sample)
}
