package dvr

import (
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
)

// A checksum is the length of a text and two CRCs, which are known of a whole once they are of its
// parts: a playlist of many megabytes has a strong tag without being read.
type checksum struct {
	n    int64
	sums [2]uint32 // CRC-32, which gzip wants, and CRC-32C
	next [2]uint32 // what those of a text before it are multiplied by: x^8n
}

var crcTables = [2]*crc32.Table{crc32.IEEETable, crc32.MakeTable(crc32.Castagnoli)}

// Polynomials are written as CRCs have them: the highest bit is that of x^0.
const polynomialOne = 1 << 31

var zeroBytes [4 << 10]byte

func checksumOf(text []byte) checksum {
	s := checksum{n: int64(len(text))}
	for i, table := range crcTables {
		s.sums[i] = crc32.Update(0, table, text)
		x := ^uint32(polynomialOne) // each byte of zeroBytes multiplies the remainder so far by x^8
		for n := len(text); n > 0; n -= len(zeroBytes) {
			x = crc32.Update(x, table, zeroBytes[:min(n, len(zeroBytes))])
		}
		s.next[i] = ^x
	}
	return s
}

// then is the sum of a text with another behind it.
func (s checksum) then(o checksum) checksum {
	s.n += o.n
	for i, polynomial := range [2]uint32{crc32.IEEE, crc32.Castagnoli} {
		s.sums[i] = product(polynomial, s.sums[i], o.next[i]) ^ o.sums[i]
	}
	return s // next stays that of the first part: nothing stands before the whole
}

// product multiplies two polynomials modulo a third.
func product(modulo, a, b uint32) (p uint32) {
	for ; a != 0; a <<= 1 {
		p ^= b & -(a >> 31)
		b = b>>1 ^ modulo&-(b&1)
	}
	return p
}

// tag names the text.
func (s *checksum) tag() string {
	b := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, s.sums[0]), s.sums[1])
	return hex.EncodeToString(binary.BigEndian.AppendUint32(b, uint32(s.n)))
}
