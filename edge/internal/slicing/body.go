package slicing

import (
	"context"
	"io"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/exchange"
	"weir/edge/internal/holding"
	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

// slicedBody is the requested range of an object in slices: n bytes from off on. It is a
// [web.Sectioner]. While a slow viewer reads, it holds the current slice, and the next one if the budget
// has plenty of room.
type slicedBody struct {
	stage  *Stage
	object *object
	off, n int64

	reservation *holding.Reservation // for the current slice; nil: not yet
	first       *pendingSlice        // requested by waitForFirst; nil: not
	mu          sync.Mutex           // guards views
	views       map[int64]*viewedSlice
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
	b.reservation.Release()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, v := range b.views {
		v.drop()
	}
}

// reserve takes room for one slice until the end of the body, so that a response that has started never lacks it.
func (b *slicedBody) reserve(rank holding.Rank) (*holding.Reservation, error) {
	part := b.object.part(b.off, b.stage.opts.SliceSize)
	item := b.object.item(part)
	if b.off+b.n > part.Last+1 {
		item.At = holding.Anywhere
	}
	for {
		reservation := b.stage.opts.Budget.Reserve(item, rank)
		if reservation != nil {
			return reservation, nil
		}
		spare := b.stage.bookmarks.spare(rank)
		if spare == "" {
			return nil, holding.ErrFull
		}
		b.stage.bookmarks.remove(spare)
	}
}

// waitForFirst waits until the first slice has begun to arrive. Until then an error can still become the
// status of the response.
func (b *slicedBody) waitForFirst(ctx context.Context, rank holding.Rank) (err error) {
	if b.n == 0 {
		return nil
	}
	b.reservation, err = b.reserve(rank)
	if err != nil {
		return err
	}
	a := b.ask(b.off)
	err = a.wait(ctx)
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
	if b.reservation == nil && b.n > 0 { // one of several ranges
		reservation, err := b.reserve(holding.Watching)
		if err != nil {
			return 0, err
		}
		defer reservation.Release()
	}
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
		n, err := b.send(ctx, sink, now, done, func(at int64) { next = b.readAhead(at) })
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
		try++
		if try > maxSliceTries {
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

// send writes the part of slice a that belongs to the body, from offset done on. Half
// way through it calls ahead with the position of the next slice, if that is needed: so the next slice
// is there in time, and is not fetched for a viewer who has stopped reading.
func (b *slicedBody) send(ctx context.Context, w io.Writer, a *pendingSlice, done int64, ahead func(at int64)) (int64, error) {
	defer a.drop()
	a.reservation.Release() // that of the body covers it from now on
	if err := a.wait(ctx); err != nil {
		return 0, err
	}
	at := b.off + done
	n := min(a.part.Last+1-at, b.n-done)
	body := web.Section(a.body(), at-a.part.First, n)
	defer body.Close()
	if done+n < b.n {
		w = &callbackWriter{w: w, left: n / 2, reached: func() { ahead(at + n) }}
	}
	sent, err := web.Copy(ctx, w, body, 0)
	switch {
	case err != nil:
	case at+n > a.part.Last:
		b.stage.bookmarks.remove(a.key)
	default:
		b.reservation.Release()
		b.stage.bookmarks.set(a.key, b.object.item(a.part), at, at+n)
	}
	return sent, err
}

// readAhead requests the slice that starts at an offset of the object. It returns nil if memory is scarce.
func (b *slicedBody) readAhead(at int64) *pendingSlice {
	opts := &b.stage.opts
	reservation := opts.Budget.Reserve(b.object.item(b.object.part(at, opts.SliceSize)), holding.ReadAhead)
	if reservation == nil {
		return nil
	}
	a := b.ask(at)
	a.reservation = reservation
	return a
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
	open        *openSlices
	key         string
	part        request.ByteRange
	reservation *holding.Reservation // while it is read ahead
	ready       chan struct{}        // closed when slice or err is set
	cancel      func()

	mu      sync.Mutex // guards the rest until ready is closed
	slice   *openSlice
	err     error
	dropped bool
}

// ask requests the slice that contains byte at of the object.
func (b *slicedBody) ask(at int64) *pendingSlice {
	c, part := b.stage.opts.Cache, b.object.part(at, b.stage.opts.SliceSize)
	cq, r := b.stage.Slice(b.object, part)
	a := &pendingSlice{open: &b.stage.open, key: cq.Key, part: part, ready: make(chan struct{}), cancel: func() {}}
	if s := a.open.find(a.key); s != nil {
		if o, ok := c.Lookup(cq); ok { // the cache counts the use
			o.Release()
		}
		a.arrive(s, nil)
		return a
	}
	era := c.Era()
	a.cancel = c.Ask(cq, b.stage.Fill(r), func(o *cache.Object, _ cache.Outcome, err error) {
		if o == nil {
			a.arrive(nil, err)
			return
		}
		a.arrive(a.open.add(a.key, o, era), err)
	})
	return a
}

// arrive takes over the result of the request.
func (a *pendingSlice) arrive(s *openSlice, err error) {
	a.mu.Lock()
	late := a.dropped
	if !late {
		a.slice, a.err = s, err
	}
	a.mu.Unlock()
	close(a.ready)
	if late && s != nil {
		a.open.release(s)
	}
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
func (a *pendingSlice) body() web.Body { return a.slice.object.Response(time.Now()).Body }

// drop releases the slice, or cancels its request. It may be called twice.
func (a *pendingSlice) drop() {
	a.mu.Lock()
	dropped, got := a.dropped, a.slice
	a.dropped = true
	a.mu.Unlock()
	if dropped {
		return
	}
	a.cancel()
	if got != nil {
		a.open.release(got)
	}
	a.reservation.Release()
}
