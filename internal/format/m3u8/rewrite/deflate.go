package rewrite

import (
	binary "math/bits"
)

// A deflater writes blocks of DEFLATE (RFC 1951) with the fixed codes of section 3.2.6. The caller
// finds the matches.
type deflater struct {
	out  []byte
	hold uint64 // bits of an incomplete byte
	n    uint   // how many
}

const (
	maxDeflateMatch = 258
	minDeflateMatch = 3
	deflateWindow   = 32 << 10
)

// add appends the n lowest bits of v, beginning with the lowest: "Data elements other than Huffman
// codes are packed starting with the least-significant bit of the data element" (section 3.1.1).
func (d *deflater) add(v uint32, n uint) {
	d.hold |= uint64(v) << d.n
	for d.n += n; d.n >= 8; d.n -= 8 {
		d.out = append(d.out, byte(d.hold))
		d.hold >>= 8
	}
}

// code appends a Huffman code, which begins with its highest bit.
func (d *deflater) code(v uint32, n uint) { d.add(binary.Reverse32(v)>>(32-n), n) }

// symbol appends the code of a literal byte, of the end of a block (256), or of a length.
func (d *deflater) symbol(s uint32) {
	switch {
	case s < 144:
		d.code(0x30+s, 8)
	case s < 256:
		d.code(0x190+s-144, 9)
	case s < 280:
		d.code(s-256, 7)
	default:
		d.code(0xC0+s-280, 8)
	}
}

// open begins a block.
func (d *deflater) open(last bool) {
	if last {
		d.add(1, 1)
	} else {
		d.add(0, 1)
	}
	d.add(1, 2)
}

// close ends a block.
func (d *deflater) close() { d.symbol(256) }

// stored begins a block of n bytes that follow as they are (section 3.2.4).
func (d *deflater) stored(n int) {
	d.add(0, 3)
	d.align()
	d.out = append(d.out, byte(n), byte(n>>8), byte(^n), byte(^n>>8))
}

// align fills up the last byte.
func (d *deflater) align() {
	if d.n > 0 {
		d.add(0, 8-d.n)
	}
}

// match repeats n bytes, at least three, from distance bytes before.
func (d *deflater) match(n, distance int) {
	for n > 0 {
		m := min(n, maxDeflateMatch)
		if rest := n - m; rest > 0 && rest < minDeflateMatch {
			m -= minDeflateMatch
		}
		n -= m
		if m == maxDeflateMatch {
			d.symbol(285)
		} else {
			s, extra, v := deflateCode(uint32(m-minDeflateMatch), 2)
			d.symbol(257 + s)
			d.add(v, extra)
		}
		s, extra, v := deflateCode(uint32(distance-1), 1)
		d.code(s, 5)
		d.add(v, extra)
	}
}

// deflateCode returns the code for v, and the bits that follow it: both tables of section 3.2.5 have a
// row of 1<<fine codes for each power of two.
func deflateCode(v uint32, fine uint) (code uint32, extra uint, rest uint32) {
	if v < 2<<fine {
		return v, 0, 0
	}
	extra = uint(binary.Len32(v)) - 1 - fine
	return uint32(extra)<<fine + v>>extra, extra, v & (1<<extra - 1)
}
