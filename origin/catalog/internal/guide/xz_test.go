package guide

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/ulikunitz/xz/lzma"
)

// withDictionary returns an xz file of one block, whose header states that size.
func withDictionary(t *testing.T, size int64) string {
	t.Helper()
	file, err := os.ReadFile("testdata/cafe.xml.xz")
	if err != nil {
		t.Fatal(err)
	}
	block := file[12:]
	end := 4 * int(block[0])
	block[slices.Index(block, lzma2Filter)+2] = lzma.EncodeDictCap(size)
	binary.LittleEndian.PutUint32(block[end:], crc32.ChecksumIEEE(block[:end]))
	return string(file)
}

// A few bytes from a partner cannot make an origin allocate gigabytes, wherever in the file they are.
func TestTheDictionaryOfXZIsLimited(t *testing.T) {
	if _, err := readNews(strings.NewReader(withDictionary(t, maxDictionary))); err != nil {
		t.Errorf("xz -9: %v", err)
	}
	small, large := withDictionary(t, 1<<12), withDictionary(t, 96<<20)
	if _, err := readNews(strings.NewReader(large)); err == nil || !strings.Contains(err.Error(), "dictionary of 96 MiB") {
		t.Errorf("got %v", err)
	}
	guarded := func(file string) io.Reader { return &dictionaryGuard{r: bufio.NewReader(strings.NewReader(file))} }
	for padding := 0; padding < 8*maxBlockHeader; padding += 4 {
		before := small + strings.Repeat("\x00", padding)
		if n, err := io.Copy(io.Discard, guarded(before+large+before)); err == nil || int(n) > len(before)+12 {
			t.Fatalf("after %d bytes of padding, %d bytes passed with the error %v", padding, n, err)
		}
	}
	many := strings.Repeat(withDictionary(t, maxDictionary), maxDictionaries/maxDictionary)
	if err := iotest.TestReader(guarded(many), []byte(many)); err != nil {
		t.Errorf("%.200v", err)
	}
	if _, err := io.Copy(io.Discard, guarded(many+small)); err == nil || !strings.Contains(err.Error(), "too many blocks") {
		t.Errorf("got %v", err)
	}
}

// A decompressor tells of a failure only once, and the operator must not read that the file is no XMLTV.
func TestAFailureBeforeTheFirstBytesIsReported(t *testing.T) {
	_, err := unpacked(iotest.TimeoutReader(strings.NewReader("<tv")))
	if !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("got %v", err)
	}
}
