package pieces

import "hash/crc32"

// A CRC is the remainder of a polynomial, whose highest bit is that of x^0. The CRC of two texts in a row is that of the
// first times x^8n, plus that of the second, which has n bytes.
const one = 1 << 31

// shiftBy returns x^8n.
func shiftBy(n int64) uint32 {
	result, square := uint32(one), uint32(one>>8)
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			result = multiply(result, square)
		}
		square = multiply(square, square)
	}
	return result
}

// multiply returns the product of two polynomials modulo that of the CRC.
func multiply(a, b uint32) (product uint32) {
	for ; a != 0; a <<= 1 {
		product ^= b & -(a >> 31)
		b = b>>1 ^ crc32.IEEE&-(b&1)
	}
	return product
}
