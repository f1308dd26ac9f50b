package dvr

import (
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"

	"weir/internal/format/gzipjoin"
)

// A checksum is the length of a text and two CRCs, which are known of a whole once they are of its
// parts: a playlist of many megabytes has a strong tag without being read.
type checksum struct {
	n    int64
	sums [2]uint32 // CRC-32, which gzip wants, and CRC-32C
	next [2]uint32 // what those of a text before it are multiplied by: x^8n
}

var (
	crcs      = [2]*gzipjoin.CRC{gzipjoin.IEEE, gzipjoin.Castagnoli}
	crcTables = [2]*crc32.Table{crc32.IEEETable, crc32.MakeTable(crc32.Castagnoli)}
)

func checksumOf(text []byte) checksum {
	s := checksum{n: int64(len(text))}
	for i, crc := range crcs {
		s.sums[i], s.next[i] = crc32.Checksum(text, crcTables[i]), crc.Shift(s.n)
	}
	return s
}

// then is the sum of a text with another behind it.
func (s checksum) then(o checksum) checksum {
	s.n += o.n
	for i, crc := range crcs {
		s.sums[i] = crc.Combine(s.sums[i], o.sums[i], o.next[i])
	}
	return s // next stays that of the first part: nothing stands before the whole
}

// tag names the text.
func (s *checksum) tag() string {
	b := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, s.sums[0]), s.sums[1])
	return hex.EncodeToString(binary.BigEndian.AppendUint32(b, uint32(s.n)))
}
