// Package crc has the arithmetic by which the CRC-32 of a gzip stream follows from those of its parts.
//
// A CRC is the remainder of a polynomial. That of two texts in a row is that of the first times x^8n, plus that of the
// second, which has n bytes. Addition is exclusive or.
package crc

import "hash/crc32"

// One is x^0. Polynomials are written as in a CRC, where that is the highest bit.
const One = 1 << 31

// Multiply returns the product of two polynomials modulo that of the CRC.
func Multiply(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b & -(a >> 31)
		b = b>>1 ^ crc32.IEEE&-(b&1)
	}
	return product
}

// Squares are x^1, x^2, x^4 and so on, modulo the polynomial of the CRC.
type Squares [40]uint32

// NewSquares computes them.
func NewSquares() (s Squares) {
	s[0] = One >> 1
	for i := range len(s) - 1 {
		s[i+1] = Multiply(s[i], s[i])
	}
	return s
}

// Power returns x^n.
func (s *Squares) Power(n uint64) uint32 {
	result := uint32(One)
	for i := 0; n > 0; i, n = i+1, n>>1 {
		if n&1 != 0 {
			result = Multiply(result, s[i])
		}
	}
	return result
}
