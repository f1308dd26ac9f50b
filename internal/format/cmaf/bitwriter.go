package cmaf

import "math/bits"

// bitWriter writes what a bitReader reads. The rest of its last byte is 0.
type bitWriter struct {
	p   []byte
	pos int // in bits
}

// bits writes the lowest n bits of v.
func (w *bitWriter) bits(v uint32, n int) {
	for ; n > 0; n-- {
		if w.pos&7 == 0 {
			w.p = append(w.p, 0)
		}
		w.p[w.pos>>3] |= byte(v>>(n-1)&1) << (7 - w.pos&7)
		w.pos++
	}
}

// ue writes an Exp-Golomb code.
func (w *bitWriter) ue(v uint32) { w.bits(v+1, 2*bits.Len32(v+1)-1) }

// copy writes the bits of p from one offset to another.
func (w *bitWriter) copy(p []byte, from, to int) {
	r := bitReader{p: p, pos: from}
	for range min(to-from, -w.pos&7) {
		w.bits(r.bit(), 1)
	}
	for shift := r.pos & 7; r.pos+16 <= to; r.pos += 8 { // with CAVLC this may be a whole slice
		w.p = append(w.p, byte(be.Uint16(p[r.pos>>3:])>>(8-shift)))
		w.pos += 8
	}
	for range to - r.pos {
		w.bits(r.bit(), 1)
	}
}

// appendEscaped appends the payload of a NAL unit with emulation prevention bytes (ITU-T H.264 7.4.1).
func appendEscaped(out, p []byte) []byte {
	zeros := 0
	for _, c := range p {
		if zeros == 2 && c <= 3 {
			out = append(out, 3)
			zeros = 0
		}
		if c == 0 {
			zeros++
		} else {
			zeros = 0
		}
		out = append(out, c)
	}
	if zeros == 2 { // a cabac_zero_word
		out = append(out, 3)
	}
	return out
}
