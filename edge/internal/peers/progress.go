package peers

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"weir/edge/internal/exchange"
	"weir/internal/transport/web"
)

// copyWhileAlive writes the body of a peer's response from off on. Whenever no byte has come for half a
// hop timeout the peer has to answer a health check, as while the head of its response is pending.
// Without that, viewers would wait for the stall timeout, which has to allow for slow origins.
func (p *Stage) copyWhileAlive(ctx context.Context, w *exchange.TrackingWriter, peer Peer, body web.Body, off int64) (int64, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	to, heard := &progressWriter{to: w}, time.Now()
	ended := poll(p.opts.HopTimeout/8, cancel, func() error {
		moved := to.moved.Swap(false)
		if !moved {
			if time.Since(heard) < p.opts.HopTimeout/2 {
				return nil
			}
			if err := p.checkAlive(ctx, peer); err != nil && !to.moved.Load() {
				return err
			}
		}
		heard = time.Now()
		return nil
	})
	n, err := web.Copy(ctx, to, body, off)
	if !ended() && err != nil {
		<-ctx.Done() // poll cancels just after it has decided
		err = context.Cause(ctx)
	}
	return n, err
}

// A progressWriter notes that bytes pass through it.
type progressWriter struct {
	to    *exchange.TrackingWriter
	moved atomic.Bool
}

// Write implements [io.Writer].
func (w *progressWriter) Write(p []byte) (int, error) {
	w.moved.Store(true)
	return w.to.Write(p)
}

// ReadFrom implements [io.ReaderFrom], so that a destination can still read without a buffer between.
func (w *progressWriter) ReadFrom(r io.Reader) (int64, error) {
	return w.to.ReadFrom(progressReader{r, &w.moved})
}

// A progressReader notes that bytes were read from it.
type progressReader struct {
	from  io.Reader
	moved *atomic.Bool
}

// Read implements [io.Reader].
func (r progressReader) Read(p []byte) (int, error) {
	n, err := r.from.Read(p)
	if n > 0 {
		r.moved.Store(true)
	}
	return n, err
}
