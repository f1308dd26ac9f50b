package gzipjoin

import "hash/crc32"

// One is x^0. Polynomials are written as in a CRC, where that is the highest bit.
const One = 1 << 31

// A CRC has the arithmetic by which the checksum of a text follows from those of its parts.
//
// A checksum is the remainder of a polynomial. That of two texts in a row is that of the first times x^8n, plus that of
// the second, which has n bytes. Addition is exclusive or.
type CRC struct {
	polynomial uint32
	squares    [63]uint32 // x^8, x^16, x^32 and so on
}

// IEEE is the CRC-32 of gzip, and Castagnoli is CRC-32C.
var IEEE, Castagnoli = newCRC(crc32.IEEE), newCRC(crc32.Castagnoli)

func newCRC(polynomial uint32) *CRC {
	c := &CRC{polynomial: polynomial}
	c.squares[0] = One >> 8
	for i := range len(c.squares) - 1 {
		c.squares[i+1] = c.Multiply(c.squares[i], c.squares[i])
	}
	return c
}

// Multiply returns the product of two polynomials modulo that of the CRC.
func (c *CRC) Multiply(a, b uint32) (product uint32) {
	for polynomial := c.polynomial; a != 0; a <<= 1 {
		product ^= b & -(a >> 31)
		b = b>>1 ^ polynomial&-(b&1)
	}
	return product
}

// Shift returns x^8n, the factor for the checksum of what stands before n bytes. A part that is joined often keeps it.
func (c *CRC) Shift(n int64) uint32 {
	shift := uint32(One)
	for i := 0; n > 0; i, n = i+1, n>>1 {
		if n&1 != 0 {
			shift = c.Multiply(shift, c.squares[i])
		}
	}
	return shift
}

// Combine returns the checksum of two texts in a row, from theirs and the [CRC.Shift] of the second.
func (c *CRC) Combine(first, second, shift uint32) uint32 { return c.Multiply(first, shift) ^ second }
