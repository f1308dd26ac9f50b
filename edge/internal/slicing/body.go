package slicing

import (
	"context"
	"io"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/backoff"
	"weir/internal/web"
)

// slicedBody is the requested range of an object in slices: n bytes from off on. It is a
// [web.Sectioner]. While a slow viewer reads, only the current slice and the next one are held in the
// cache.
type slicedBody struct {
	stage  *Stage
	object *object
	off, n int64

	first *pendingSlice // requested by waitForFirst; nil: not
	mu    sync.Mutex    // guards views
	views map[int64]*viewedSlice
}

// Len implements [web.Body].
func (b *slicedBody) Len() int64 { return b.n }

// File implements [web.Body].
func (b *slicedBody) File(int64) (fd uintptr, pos, n int64, ok bool) { return 0, 0, 0, false }

// Section implements [web.Sectioner].
func (b *slicedBody) Section(off, n int64) web.Body {
	return &slicedBody{stage: b.stage, object: b.object, off: b.off + off, n: n}
}

// Close implements [web.Body].
func (b *slicedBody) Close() {
	if b.first != nil {
		b.first.drop()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, v := range b.views {
		v.drop()
	}
}

// waitForFirst waits until the first slice has begun to arrive. Until then an error can still become the
// status of the response.
func (b *slicedBody) waitForFirst(ctx context.Context) error {
	if b.n == 0 {
		return nil
	}
	a := b.ask(b.off)
	err := a.wait(ctx)
	if err != nil {
		a.drop()
		return err
	}
	b.first = a
	return nil
}

// maxSliceTries is how often in a row a slice is requested that does not arrive. The pause between is
// longer than the cache remembers a failure.
const (
	maxSliceTries  = 5
	sliceTryPeriod = time.Second
)

// Drain implements [web.Drainer].
func (b *slicedBody) Drain(ctx context.Context, w io.Writer) (int64, error) {
	sink := &exchange.TrackingWriter{Dest: w}
	next := b.first
	b.first = nil
	defer func() {
		if next != nil {
			next.drop()
		}
	}()
	done, try := int64(0), 0
	for done < b.n {
		if next == nil {
			next = b.ask(b.off + done)
		}
		now := next
		next = nil
		n, err := b.send(ctx, sink, now, done, func(at int64) { next = b.ask(at) })
		done += n
		switch {
		case err == nil:
			try = 0
			continue
		case ctx.Err() != nil || sink.Err != nil:
			return done, err
		case request.IsRangeUnavailable(err):
			b.stage.Outdated(b.object, err)
			return done, err
		case n > 0:
			try = 0
		}
		if try++; try > maxSliceTries {
			return done, err
		}
		if next != nil {
			next.drop()
			next = nil
		}
		if !backoff.Sleep(ctx, sliceTryPeriod) {
			return done, context.Cause(ctx)
		}
	}
	return done, nil
}

// send writes the part of slice a that belongs to the body, from offset done on, or a piece of it. Half
// way through it calls ahead with the position of the next slice, if that is needed: so the next slice
// is there in time, and is not fetched for a viewer who has stopped reading.
func (b *slicedBody) send(ctx context.Context, w io.Writer, a *pendingSlice, done int64, ahead func(at int64)) (int64, error) {
	defer a.drop()
	if err := a.wait(ctx); err != nil {
		return 0, err
	}
	at := b.off + done
	n := min(a.part.Last+1-at, b.n-done)
	body := a.body()
	if _, ok := body.(web.Drainer); !ok { // else it is streamed, and holds no memory
		hold := n
		if done+n < b.n {
			hold += b.stage.opts.SliceSize // for the next slice
		}
		defer b.stage.held.Add(-hold)
		if b.stage.held.Add(hold) > b.stage.opts.MaxHeld {
			return b.sendPiece(ctx, w, a, body, at-a.part.First, n)
		}
	}
	body = web.Section(body, at-a.part.First, n)
	defer body.Close()
	if done+n == b.n {
		return web.Copy(ctx, w, body, 0)
	}
	half := &callbackWriter{w: w, left: n / 2, reached: func() { ahead(at + n) }}
	return web.Copy(ctx, half, body, 0)
}

// pieces are buffers for sendPiece.
var pieces = sync.Pool{New: func() any { return new([64 << 10]byte) }}

// sendPiece copies what has arrived of the n bytes of a slice from off on, at most one buffer, and
// releases the slice before it writes: the viewer may be slow.
func (b *slicedBody) sendPiece(ctx context.Context, w io.Writer, a *pendingSlice, body web.Body, off, n int64) (int64, error) {
	buf := pieces.Get().(*[64 << 10]byte)
	defer pieces.Put(buf)
	p, st, err := web.Await(ctx, body, off)
	copied := copy(buf[:min(n, int64(len(buf)))], p)
	if err == nil && copied == 0 {
		if err = web.AbortReason(body); st == web.Complete {
			err = web.ErrAborted // the slice is shorter than it should be
		}
	}
	body.Close()
	a.drop()
	if err != nil {
		return 0, err
	}
	written, err := w.Write(buf[:copied])
	return int64(written), err
}

// callbackWriter calls reached once, after the first left bytes.
type callbackWriter struct {
	w       io.Writer
	left    int64
	reached func()
}

// Write implements [io.Writer].
func (h *callbackWriter) Write(p []byte) (int, error) {
	if h.reached != nil && int64(len(p)) > h.left {
		n, err := h.w.Write(p[:h.left])
		if err != nil {
			return n, err
		}
		h.reached()
		h.reached = nil
		m, err := h.w.Write(p[n:])
		return n + m, err
	}
	h.left -= int64(len(p))
	return h.w.Write(p)
}

// A pendingSlice is a slice that was requested from the cache.
type pendingSlice struct {
	part   request.ByteRange
	ready  chan struct{} // closed when object or err is set
	cancel func()

	mu      sync.Mutex // guards the rest until ready is closed
	object  *cache.Object
	err     error
	dropped bool
}

// ask requests the slice that contains byte at of the object.
func (b *slicedBody) ask(at int64) *pendingSlice {
	a := &pendingSlice{part: b.object.part(at, b.stage.opts.SliceSize), ready: make(chan struct{})}
	cq, r := b.stage.Slice(b.object, a.part)
	a.cancel = b.stage.opts.Cache.Ask(cq, b.stage.Fill(r), func(o *cache.Object, _ cache.Outcome, err error) {
		a.mu.Lock()
		late := a.dropped
		if !late {
			a.object, a.err = o, err
		}
		a.mu.Unlock()
		close(a.ready)
		if late && o != nil {
			o.Release()
		}
	})
	return a
}

// wait waits for the head of the slice. Its body may still be arriving.
func (a *pendingSlice) wait(ctx context.Context) error {
	select {
	case <-a.ready:
		return a.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// body returns the bytes of a slice after wait. It may be called once; the caller closes it.
func (a *pendingSlice) body() web.Body { return a.object.Response(time.Now()).Body }

// drop releases the slice, or cancels its request. It may be called twice.
func (a *pendingSlice) drop() {
	a.mu.Lock()
	dropped, got := a.dropped, a.object
	a.dropped = true
	a.mu.Unlock()
	if dropped {
		return
	}
	a.cancel()
	if got != nil {
		got.Release()
	}
}
