package cache

import (
	"context"
	"io"
	"sync/atomic"

	"weir/cache/internal/shelf"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A blob is the body of a stored response. It is charged to the budget until its last reader closes
// it. It is a [web.Body].
type blob struct {
	*spool.Buffer
	budget  *budget
	refs    spool.Refs
	at      shelf.Location         // its location on disk, if it came from there; set before it is stored
	charged atomic.Int64           // bytes of the budget; changed by the flight that fills it
	filling atomic.Pointer[flight] // told when a reader closes; nil: the body is complete
}

// ref adds a reference. The caller has one, or holds the lock under which the store has one: the
// count is never 0 here.
func (b *blob) ref() { b.refs.Add(1) }

func (b *blob) refN(n int) { b.refs.Add(n) }

// Close gives up a reference. With the last one the bytes are freed before their charge: the budget
// never shows less than is used.
func (b *blob) Close() {
	if b.drop() {
		return
	}
	if f := b.filling.Load(); f != nil {
		f.readerLeft(b)
	}
}

// drop is Close for callers that are not readers. It may be called under a lock. It reports whether
// the reference was the last.
func (b *blob) drop() bool {
	last := b.refs.Drop()
	if last {
		b.Buffer.Close()
		b.budget.give(b.charged.Swap(0))
	}
	return last
}

// idle reports whether only the store has a reference.
func (b *blob) idle() bool { return b.refs.Count() == 1 }

// newPassThroughBody returns upstream's body for one request. Closing it ends the fill's context.
func newPassThroughBody(b web.Body, cancel context.CancelCauseFunc) web.Body {
	p := passThroughBody{b, cancel}
	if d, ok := b.(web.Drainer); ok {
		return &passThroughDrainer{p, d}
	}
	if shared, ok := b.(*web.Shared); ok {
		return &passThroughDrainer{p, sharedDrainer{shared}}
	}
	return &p
}

// A sharedDrainer passes a shared body through like one from the network: no budget has been charged for it.
type sharedDrainer struct{ *web.Shared }

// Drain implements [web.Drainer].
func (s sharedDrainer) Drain(ctx context.Context, w io.Writer) (int64, error) {
	return web.Copy(ctx, w, s.Shared, 0)
}

type passThroughBody struct {
	web.Body
	cancel context.CancelCauseFunc
}

func (p *passThroughBody) Close() {
	p.Body.Close()
	p.cancel(nil)
}

// Err returns why the body was aborted, if it says.
func (p *passThroughBody) Err() error {
	if e, ok := p.Body.(interface{ Err() error }); ok {
		return e.Err()
	}
	return nil
}

// passThroughDrainer copies bytes from upstream to the viewer without buffering the body.
type passThroughDrainer struct {
	passThroughBody
	from web.Drainer
}

// Drain implements [web.Drainer].
func (p *passThroughDrainer) Drain(ctx context.Context, w io.Writer) (int64, error) {
	return p.from.Drain(ctx, w)
}
