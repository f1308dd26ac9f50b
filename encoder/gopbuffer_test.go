package encoder

import (
	"testing"
	"time"

	"weir/encoder/internal/fragment"
)

// What is kept of an input is bounded, however many bits it has and however rare its key frames are.
func TestTheGOPBufferIsBounded(t *testing.T) {
	big := make([]byte, 8<<20)
	for _, every := range []int{5, 1000} {
		g := &gopBuffer{header: &fragment.Header{}, keep: 2 * time.Second}
		for n := range 100 {
			g.add(fragment.Chunk{Start: time.Duration(n) * 200 * time.Millisecond, Duration: 200 * time.Millisecond, Key: n%every == 0, Bytes: big})
			if g.bytes != len(g.chunks)*len(big) || g.bytes > 2*maxBehind {
				t.Fatalf("a key frame every %d: %d chunks, %d bytes", every, len(g.chunks), g.bytes)
			}
		}
	}
}
