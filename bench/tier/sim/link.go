package sim

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A link is the wire to a node: it counts what goes over it, and it can be cut
// or held up in the middle of a body.
type link struct {
	to       web.Handler
	slab     *spool.Slab
	trip     time.Duration // how long it takes to the node and back
	requests atomic.Int64
	sent     atomic.Int64 // bytes of bodies

	mu   sync.Mutex
	dead chan struct{} // closed while the node cannot be reached
	mute chan struct{} // not nil while it drops every packet; closed when that ends
	hold int64         // bytes of each body after which it stops; -1: none
	gate chan struct{} // closed when held bodies may go on
}

func newLink(to web.Handler, slab *spool.Slab) *link {
	return &link{to: to, slab: slab, dead: make(chan struct{}), hold: -1}
}

// roundTrip is how long a node that is dead takes to be found so.
const roundTrip = time.Millisecond

// firstFlight is how much of a body comes with its head (RFC 6928); what is longer takes
// a round trip more.
const firstFlight = 10 * 1460

// travel lets d go by, unless ctx ends before.
func travel(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return nil
	}
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

var errUnreachable = web.Errorf(http.StatusBadGateway, "the node cannot be reached")

// Serve implements [web.Handler]: the far end's answer crosses the wire byte by
// byte, and is cut where the wire is.
func (l *link) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	dead, hold, gate := l.now()
	select {
	case <-dead:
		// Nobody learns it before a packet was there and back.
		select {
		case <-time.After(roundTrip):
		case <-ctx.Done():
		}
		return nil, errUnreachable
	default:
	}
	l.requests.Add(1)
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-dead:
			cancel(errUnreachable)
		case <-ctx.Done():
		}
	}()
	resp, err := l.ask(ctx, req)
	if err != nil {
		cancel(nil)
		select {
		case <-dead:
			return nil, errUnreachable
		default:
		}
		if _, isWeb := err.(*web.Error); !isWeb && ctx.Err() == nil {
			return web.ErrorResponse(err), nil // what the wire would have made of it
		}
		return nil, err
	}
	out := &web.Response{Status: resp.Status, Header: resp.Flatten()}
	if resp.Body == nil {
		cancel(nil)
		return out, nil
	}
	w, b := l.slab.New(max(0, resp.Body.Len()))
	if n := resp.Body.Len(); n >= 0 {
		w.SetLen(n)
	}
	out.Body = b
	go func() {
		defer cancel(nil)
		defer resp.Body.Close()
		if err := l.carry(ctx, w, resp.Body, hold, gate); err != nil {
			w.Abort(err)
			return
		}
		_ = w.Complete()
	}()
	return out, nil
}

// ask is the way there and back.
func (l *link) ask(ctx context.Context, req *web.Request) (*web.Response, error) {
	if err := travel(ctx, l.trip/2); err != nil {
		return nil, err
	}
	if err := l.awaitWire(ctx); err != nil {
		return nil, err
	}
	resp, err := l.to.Serve(ctx, req)
	if late := cmp.Or(l.awaitWire(ctx), travel(ctx, l.trip/2)); late != nil && err == nil {
		resp.Close()
		return nil, late
	}
	return resp, err
}

// carry copies b to w, and pauses after hold bytes until gate opens.
func (l *link) carry(ctx context.Context, w *spool.Writer, b web.Body, hold int64, gate <-chan struct{}) error {
	slow := l.trip
	for off := int64(0); ; {
		p, st, err := web.Await(ctx, b, off)
		if err != nil {
			return err
		}
		switch {
		case slow <= 0 || off+int64(len(p)) <= firstFlight:
		case off < firstFlight:
			p = p[:firstFlight-off]
		default:
			if err := travel(ctx, slow); err != nil {
				return err
			}
			slow = 0
		}
		if len(p) == 0 {
			if st == web.Aborted {
				return web.AbortReason(b)
			}
			return nil
		}
		if hold >= 0 && off+int64(len(p)) > hold {
			p = p[:max(0, hold-off)]
		}
		n, err := w.Write(p)
		l.sent.Add(int64(n))
		if err != nil {
			return err
		}
		off += int64(n)
		if off == hold {
			select {
			case <-gate:
				hold = -1
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
	}
}

func (l *link) now() (dead <-chan struct{}, hold int64, gate <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dead, l.hold, l.gate
}

// cut makes the node unreachable and breaks what is under way.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.dead:
	default:
		close(l.dead)
	}
}

// restore makes the node reachable again.
func (l *link) restore() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dead = make(chan struct{})
}

// silence makes the wire drop every packet, or ends that: no connection breaks, and nothing arrives.
func (l *link) silence(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case on && l.mute == nil:
		l.mute = make(chan struct{})
	case !on && l.mute != nil:
		close(l.mute)
		l.mute = nil
	}
}

// awaitWire waits while the wire is silent.
func (l *link) awaitWire(ctx context.Context) error {
	l.mu.Lock()
	mute := l.mute
	l.mu.Unlock()
	if mute == nil {
		return nil
	}
	select {
	case <-mute:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// holdAfter stops each body after n bytes until release.
func (l *link) holdAfter(n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hold, l.gate = n, make(chan struct{})
}

func (l *link) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.hold >= 0 {
		l.hold = -1
		close(l.gate)
	}
}
