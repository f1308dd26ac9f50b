package guide

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"

	"github.com/ulikunitz/xz"
	"github.com/ulikunitz/xz/lzma"
)

const (
	// maxDictionary is the memory that xz -9 needs.
	maxDictionary = 64 << 20
	// maxDictionaries is the memory for all blocks of a file, one after the other. xz needs less than the text has.
	maxDictionaries = 64 << 30
	// leastCharge limits the number of blocks with a small dictionary, since the library keeps a list of them.
	leastCharge = 1 << 20

	maxBlockHeader = 1024
	lzma2Filter    = 0x21
)

// newXZReader decompresses a file in the format xz.
func newXZReader(r *bufio.Reader) (io.Reader, error) {
	return xz.ReaderConfig{DictCap: maxDictionary}.NewReader(bufio.NewReader(&dictionaryGuard{r: r}))
}

// A dictionaryGuard passes on an xz file, and fails before a block that needs too much memory. The
// library limits each block, but not their number.
type dictionaryGuard struct {
	r       *bufio.Reader
	checked int   // the bytes of r that may pass
	total   int64 // of the dictionaries so far
	err     error // follows the checked bytes
}

func (g *dictionaryGuard) Read(p []byte) (int, error) {
	if g.checked == 0 && g.err == nil {
		g.checked, g.err = g.check()
	}
	if g.checked == 0 {
		return 0, g.err
	}
	n, err := g.r.Read(p[:min(len(p), g.checked)])
	g.checked -= n
	return n, err
}

// check looks ahead, and returns how many bytes may pass. All parts of the file are padded to a multiple
// of four bytes, so it tries each such offset.
func (g *dictionaryGuard) check() (int, error) {
	ahead, err := g.r.Peek(4 * maxBlockHeader)
	n := len(ahead)
	if err == nil {
		n -= maxBlockHeader
	}
	for at := 0; at < n; at += 4 {
		size := dictionaryOf(ahead[at:])
		if size > 0 {
			g.total += max(size, leastCharge)
		}
		switch {
		case size > maxDictionary:
			return 0, fmt.Errorf("its dictionary of %d MiB is larger than the %d MiB of xz -9", size>>20, maxDictionary>>20)
		case g.total > maxDictionaries:
			return 0, fmt.Errorf("it has too many blocks for a dictionary of %d KiB: compress it without --block-size", size>>10)
		}
	}
	return n, err
}

// dictionaryOf returns the size of the dictionary that a block's header states, or 0 if b starts with none.
func dictionaryOf(b []byte) int64 {
	end := 4 * int(b[0])
	if end == 0 || len(b) < end+crc32.Size {
		return 0
	}
	// The two highest flags each announce a size. The filter's ID is the number after those.
	flags, rest := b[1], b[2:end]
	var filter uint64
	for range flags>>7 + flags>>6&1 + 1 {
		var n int
		filter, n = binary.Uvarint(rest)
		if n <= 0 {
			return 0
		}
		rest = rest[n:]
	}
	if filter != lzma2Filter || len(rest) < 2 || rest[0] != 1 || crc32.ChecksumIEEE(b[:end]) != binary.LittleEndian.Uint32(b[end:]) {
		return 0
	}
	size, err := lzma.DecodeDictCap(rest[1])
	if err != nil {
		return 0 // the library refuses it too
	}
	return size
}
