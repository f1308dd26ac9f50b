package mpegts

import (
	"bytes"
	"iter"
)

// A NAL is a NAL unit of H.264 or HEVC, or what follows a start code of MPEG-2 video.
type NAL struct {
	Kind NALKind
	Data []byte
	// First says that a slice is the first of its frame, and Intra that it is coded without other frames.
	First, Intra bool
}

// A NALKind is what a NAL unit is for.
type NALKind uint8

// The kinds of NAL units.
const (
	Continued NALKind = iota // the rest of the one before: the bytes before the first start code
	Filler                   // MP4 has no need of it
	Delimiter                // starts an access unit, and MP4 has no need of it
	VPS
	SPS // or the sequence header of MPEG-2
	PPS
	Prefix // any other that comes before the slices: a message, or a header of MPEG-2
	Slice  // or the picture header of MPEG-2
	KeySlice
	Suffix // stays with the one before
)

// CutStartCode cuts off the end of a unit that may be the beginning of a start code, or too little of a NAL unit to
// tell its kind. It belongs before the next unit.
func CutStartCode(p []byte) (whole, rest []byte) {
	const header = 3
	end := p[max(0, len(p)-len(mark)-header+1):]
	n := len(end) - bytes.LastIndex(end, mark[:])
	if n > len(end) {
		n = len(end) - len(bytes.TrimRight(end, "\x00"))
	}
	if n > 0 && n < len(p) && p[len(p)-n-1] == 0 { // a start code may have four bytes
		n++
	}
	return p[:len(p)-n], p[len(p)-n:]
}

// NALs yields the NAL units of a unit of video.
func NALs(c Coding, p []byte) iter.Seq[NAL] {
	return func(yield func(NAL) bool) {
		for started := false; len(p) > 0; started = true {
			var n NAL
			n.Data, p, _ = bytes.Cut(p, mark[:])
			if c != MPEG2 && len(p) > 0 { // where zeros may be data
				n.Data = bytes.TrimRight(n.Data, "\x00")
			}
			if len(n.Data) == 0 {
				continue
			}
			if started {
				n.classify(c)
			}
			if !yield(n) {
				return
			}
		}
	}
}

func (n *NAL) classify(c Coding) {
	p := append(make([]byte, 0, noted), n.Data[:min(len(n.Data), noted)]...)[:noted]
	if c == MPEG2 { // ISO 13818-2 table 6-1
		switch p[0] {
		case 0x00:
			n.Kind, n.First, n.Intra = Slice, true, p[2]>>3&7 == 1
		case 0xb3:
			n.Kind = SPS
		case 0xb8:
			n.Kind = Prefix
		default:
			n.Kind = Suffix
		}
		return
	}
	n.Kind = [...]NALKind{nothing: Suffix, parameters: VPS, sequence: SPS, pictureSet: PPS, message: Prefix, slice: Slice, keySlice: KeySlice}[classify(c, p)]
	switch {
	case n.Kind == Slice, n.Kind == KeySlice:
		n.First = p[c.header()]&0x80 != 0 // first_mb_in_slice is 0, or first_slice_segment_in_pic_flag set
		n.Intra = c == H264 && intra(p[1:])
	case c == H264 && p[0]&31 == 9, c == HEVC && p[0]>>1 == 35:
		n.Kind = Delimiter
	case c == H264 && p[0]&31 == 12, c == HEVC && p[0]>>1 == 38, p[0]&0x80 != 0: // forbidden_zero_bit
		n.Kind = Filler
	}
}
