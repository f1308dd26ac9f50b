package pushed

import (
	"bytes"
	"hash/crc32"
	"slices"
	"testing"

	"weir/internal/transport/spool"
)

// The origins of a pair compare it, and only one of them has a segment in the pieces that its encoder made.
func TestHeadSumDoesNotDependOnPieces(t *testing.T) {
	f := func(size, piece int) {
		t.Helper()
		segment := bytes.Repeat([]byte("segment"), size)[:size]
		w, buf := spool.NewSlab(spool.SlabOptions{}).New(0)
		defer buf.Close()
		for p := range slices.Chunk(segment, piece) {
			w.Adopt(bytes.Clone(p))
		}
		w.CompleteAt(w.Written())
		u := Upload{Buffer: buf}
		if got, want := u.HeadSum(), crc32.ChecksumIEEE(segment[:min(size, headBytes)]); got != want {
			t.Errorf("%d bytes in pieces of %d: %x, want %x", size, piece, got, want)
		}
	}
	f(2000, 2000)
	f(2000, 200)
	f(300, 200)
}
