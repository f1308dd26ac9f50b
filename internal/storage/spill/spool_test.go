package spill

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"slices"
	"testing"
	"testing/iotest"
)

// A text reads the same from memory and from the disk, also if the disk refuses some of it.
func TestSpool(t *testing.T) {
	s, text := &Spool{Disk: Disk{Dir: t.TempDir()}}, make([]byte, 4*chunkSize+5)
	rand.Read(text)
	for i, part := range slices.Collect(slices.Chunk(text, chunkSize+1)) {
		s.Disk.KeepFree = int64(i%2) << 60
		if _, err := s.Write(part); err != nil {
			t.Fatal(err)
		}
	}
	if err := iotest.TestReader(io.NewSectionReader(s, chunkSize-100, 200), text[chunkSize-100:][:200]); err != nil {
		t.Error(err)
	}
	names, _ := os.ReadDir(s.Disk.Dir)
	if got, err := io.ReadAll(io.NewSectionReader(s, 0, s.Len())); !bytes.Equal(got, text) || s.held != 2 || len(names) > 0 {
		t.Errorf("%d bytes, %v, %d chunks in memory, files %v", len(got), err, s.held, names)
	}
}
