package pushed

import "hash/crc32"

// Checksums let an upload be compared with others after its bytes have left memory.
type Checksums struct {
	Head  uint32 // see [Upload.HeadSum]
	Whole uint32 // CRC-32C, as in the log on disk
}

// headBytes cover the first fragment's number, or the first continuity counters. Two muxers of one encoder make
// segments that differ only in those.
const headBytes = 512

// HeadSum returns the checksum of the upload's first bytes.
func (u *Upload) HeadSum() uint32 {
	if u.Unloaded != nil {
		return u.Unloaded.Head
	}
	var sum uint32
	left := headBytes
	EachView(u.Buffer, func(v []byte) bool {
		v = v[:min(len(v), left)]
		sum = crc32.Update(sum, crc32.IEEETable, v)
		left -= len(v)
		return left > 0
	})
	return sum
}

// SameBytes reports whether two complete uploads have the same bytes.
func (u *Upload) SameBytes(other *Upload) bool {
	switch {
	case u.Buffer.Size() != other.Buffer.Size():
		return false
	case u.Unloaded != nil || other.Unloaded != nil:
		return u.wholeSum() == other.wholeSum()
	}
	return SamePrefix(u.Buffer, other.Buffer, u.Buffer.Size())
}

func (u *Upload) wholeSum() (sum uint32) {
	if u.Unloaded != nil {
		return u.Unloaded.Whole
	}
	table := crc32.MakeTable(crc32.Castagnoli)
	EachView(u.Buffer, func(v []byte) bool {
		sum = crc32.Update(sum, table, v)
		return true
	})
	return sum
}

// InMemory reports whether there is an upload whose Buffer can be read.
func (u *Upload) InMemory() bool { return u != nil && u.Unloaded == nil }
