package muxed

import (
	"context"
	"testing"
	"time"

	"weir/internal/spool"
	"weir/internal/synctest"
)

// A slow reader never receives the bytes of a later chunk, and the memory returns when they are done.
func TestAChunkKeepsItsMemoryUntilItsLastResponseIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1 << 20
		var c Chunks
		get := func() chunkBody {
			m, err := c.get(t.Context(), "a", func(_ context.Context, out *spool.Arena) (chunk, error) {
				return chunk{packets: out.Get(size)}, nil
			})
			if err != nil {
				t.Fatal(err)
			}
			return chunkBody{of: m}
		}
		f := func(want int64) {
			t.Helper()
			if got := c.memory.InUse(); got != want {
				t.Errorf("%d bytes are in use, want %d", got, want)
			}
		}
		get().Close()
		f(size)
		slow := get()
		time.Sleep(2 * keepFor)
		f(size)
		slow.Close()
		f(0)
	})
}
