package overload

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

// A turn lets a response send some bytes from a time on.
type turn struct {
	bytes  int64
	at     time.Time
	yields bool // they are of the spare bandwidth
}

// A paced is a body that shows its bytes turn by turn. It has one reader.
type paced struct {
	web.Body
	size  int64 // -1: not known
	spare *spare
	lane  *lane

	mu      sync.Mutex                           // guards what follows
	next    func(now time.Time, most int64) turn // does not block
	shown   int64                                // the offset up to which turns have come
	pending turn                                 // without bytes: there is none
	wanted  int64                                // its part of lane.wanted
	slowed  prometheus.Counter                   // nil: it has been counted
}

func (s *Shedder) pace(body web.Body, in Lane, next func(time.Time, int64) turn) web.Body {
	p := &paced{Body: body, size: body.Len(), spare: &s.spare, lane: &s.spare.lanes[in], next: next,
		slowed: s.metrics.slowed[in]}
	if _, ok := body.(web.Drainer); ok {
		return pacedDrainer{p}
	}
	return p
}

// allow returns how many of n bytes at an offset may be sent now, or else how long to wait.
func (p *paced) allow(off int64, n int) (int, time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spare.limit.Load() == 0 {
		p.shown = max(p.shown, off+int64(n))
	}
	if off >= p.shown {
		if wait := p.takeTurn(off, n); wait > 0 {
			return 0, wait
		}
	}
	return int(min(int64(n), p.shown-off)), 0
}

// takeTurn shows more bytes, or returns how long to wait for them. The caller holds p.mu.
func (p *paced) takeTurn(off int64, n int) time.Duration {
	now, left := time.Now(), max(p.size-off, int64(n))
	if p.pending.bytes == 0 {
		p.pending = p.next(now, min(left, maxTurn))
	}
	if p.pending.at.After(now) {
		p.want(left)
		if p.slowed != nil {
			p.slowed.Inc()
			p.slowed = nil
		}
		return p.pending.at.Sub(now)
	}
	p.want(0) // a client that stops reading keeps no other out
	if p.pending.yields {
		p.spare.sent.Add(p.pending.bytes)
	}
	p.shown, p.pending = off+p.pending.bytes, turn{}
	return 0
}

func (p *paced) want(n int64) {
	if n != p.wanted {
		p.lane.want(n - p.wanted)
		p.wanted = n
	}
}

// View implements [web.Body].
func (p *paced) View(off int64) ([]byte, web.State) {
	b, state := p.Body.View(off)
	if len(b) == 0 {
		return nil, state
	}
	n, _ := p.allow(off, len(b))
	if n == 0 {
		return nil, web.Open
	}
	return b[:n], state
}

// Watch implements [web.Body].
func (p *paced) Watch(off int64, wake func()) (stop func()) {
	p.mu.Lock()
	pending := p.pending
	p.mu.Unlock()
	wait := time.Until(pending.at)
	if wait <= 0 {
		return p.Body.Watch(off, wake)
	}
	timer := time.AfterFunc(wait, wake)
	return func() { timer.Stop() }
}

// Err returns why the body was aborted.
func (p *paced) Err() error { return web.AbortReason(p.Body) }

// Close implements [web.Body].
func (p *paced) Close() {
	p.mu.Lock()
	p.want(0)
	p.mu.Unlock()
	p.Body.Close()
}

type pacedDrainer struct{ *paced }

// Drain implements [web.Drainer].
func (p pacedDrainer) Drain(ctx context.Context, w io.Writer) (int64, error) {
	return p.Body.(web.Drainer).Drain(ctx, &pacedWriter{ctx: ctx, body: p.paced, to: w})
}

type pacedWriter struct {
	ctx  context.Context
	body *paced
	to   io.Writer
	off  int64
}

// Write implements [io.Writer].
func (w *pacedWriter) Write(b []byte) (done int, err error) {
	for done < len(b) && err == nil {
		n, wait := w.body.allow(w.off, len(b)-done)
		if n > 0 {
			n, err = w.to.Write(b[done : done+n])
			done += n
			w.off += int64(n)
		} else if !backoff.Sleep(w.ctx, wait) {
			err = context.Cause(w.ctx)
		}
	}
	return done, err
}
