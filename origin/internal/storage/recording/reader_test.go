package recording

import (
	"context"
	"io"
	"testing"
	"testing/synctest"

	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
)

// stalled is a disk that does not answer until it is closed.
type stalled chan struct{}

func (s stalled) ReadBody(seglog.Ref, io.Writer) error {
	<-s
	return io.ErrUnexpectedEOF
}

// While the disk does not answer, viewers leave, and what they asked for waits in bounds.
func TestReadsThatWaitForADiskAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, disk := NewReader(spool.NewSlab(spool.SlabOptions{}), 1<<30, NewMetrics(nil, nil)), make(stalled)
		ctx, leave := context.WithCancel(t.Context())
		leave()
		for i := range int64(5 * maxReads) {
			_, _ = r.Get(ctx, disk, seglog.Ref{File: 1, Offset: i, Size: 1})
		}
		if n := len(r.all); n != maxReads {
			t.Errorf("%d reads wait", n)
		}
		close(disk)
		synctest.Wait()
		if n := len(r.all); n != 0 {
			t.Errorf("%d reads are left", n)
		}
	})
}
