package recording

import (
	"errors"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
)

type blankSource struct{}

func (blankSource) ReadBody(ref seglog.Ref, w io.Writer) error {
	_, err := w.Write(make([]byte, ref.Size))
	return err
}

// Viewers for whose reads there is no room learn that within a moment, however many wait before them.
func TestQueuedReadsWaitForRoomTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 64 << 10
		c := NewReader(spool.NewSlab(spool.SlabOptions{}), 4*size, NewMetrics(nil, nil))
		defer c.Close()
		c.coming = size // a read that hangs has all the room
		began := time.Now()
		var viewers sync.WaitGroup
		for i := range uint64(5 * readsAtOnce) {
			viewers.Go(func() {
				_, err := c.get(t.Context(), blankSource{}, seglog.Ref{File: 1 + i, Size: size})
				if !errors.Is(err, ErrBusy) {
					t.Errorf("read %d: %v", i, err)
				}
			})
		}
		viewers.Wait()
		if time.Since(began) > admitWithin {
			t.Errorf("the last viewer waited for %v", time.Since(began))
		}
	})
}
