package ingest

import (
	"testing"

	"weir/bench/tier"
	"weir/internal/transport/spool"
)

// A channel that nobody downloads by sendfile takes no new pages from the kernel for each segment.
func TestAnUnsentSegmentLeavesItsPagesToTheNext(t *testing.T) {
	const size = 1 << 20
	slab := spool.NewSlab(spool.SlabOptions{Sendable: 8 * size})
	if !slab.Sends() {
		tier.Unsupported(t, "the system has no memory that the kernel can send from")
	}
	for _, sent := range []bool{false, true} {
		p, want := newPiece(&arrival{}, slab, size), int64(size)
		p.w.Append(make([]byte, size))
		p.finish(true)
		if sent { // a socket may still have its pages
			for range spool.CopiedSends + 1 {
				p.up.Buffer.File(0)
			}
			want = 0
		}
		p.up.Buffer.Close()
		if got := slab.Outside(); got != want {
			t.Errorf("sent: %v: %d bytes are kept, want %d", sent, got, want)
		}
	}
}
