package edge

import (
	"context"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A pendingFetch is a viewer's request that waits for a fetch. It needs no goroutine for that: it
// is a [web.PendingRequest].
type pendingFetch struct {
	misses  *missServer
	req     *web.Request
	q       parsedRequest // not changed while waiting, since a fetch may read it
	wake    func()
	cancel  func() // cancels the request to the cache
	trace   request.Trace
	standIn bool // a cached playlist may answer it if the fetch is late

	mu       sync.Mutex // guards finished, and the fields below until that is set
	finished bool       // there is a result, or the client has left
	o        *cache.Object
	how      cache.Outcome
	err      error
}

// fetch requests the object from the cache, which fetches it from upstream if need be.
func (p *pendingFetch) fetch() {
	p.standIn = p.misses.live.MayStandIn(&p.q.Target)
	p.cancel = p.misses.live.GetAsync(&p.q.Target, &p.trace, p.fetched)
	if p.standIn {
		time.AfterFunc(live.StandInAfter, p.late)
	}
	if p.q.Grant.Claims != nil && p.q.Blocking {
		p.misses.blocked.add(p)
	}
}

// late answers the request with a stand-in, if it still waits and there is one. The fetch goes on.
func (p *pendingFetch) late() {
	p.mu.Lock()
	var o *cache.Object
	if !p.finished { // else the memory of the request may be in use for another
		o = p.misses.live.StandIn(&p.q.Target)
	}
	p.mu.Unlock()
	if o != nil {
		p.fetched(o, cache.Stale, nil)
		p.cancel()
	}
}

// parsed returns a copy of the request, to make the response with.
func (p *pendingFetch) parsed() parsedRequest {
	q := p.q
	if p.standIn && p.how == cache.Stale {
		q.MaxAge = time.Second // it may be the response to a blocking request, which has a long lifetime
	}
	return q
}

// fetched takes the result of the fetch, and releases it if the request has finished already.
func (p *pendingFetch) fetched(o *cache.Object, how cache.Outcome, err error) {
	p.mu.Lock()
	late := p.finished
	if !late {
		p.finished, p.o, p.how, p.err = true, o, how, err
	}
	p.mu.Unlock()
	switch {
	case !late:
		if p.q.Grant.Claims != nil && p.q.Blocking {
			p.misses.blocked.remove(p)
		}
		p.wake()
	case o != nil:
		o.Release()
	}
}

// Cancel implements [web.PendingRequest].
func (p *pendingFetch) Cancel() {
	p.mu.Lock()
	answered, o := p.finished, p.o
	p.finished, p.o = true, nil
	p.mu.Unlock()
	if o != nil {
		o.Release()
	}
	if !answered {
		p.cancel()
		p.misses.blocked.remove(p)
	}
}

// TryAnswer implements [web.PendingRequest].
func (p *pendingFetch) TryAnswer() (*web.Response, bool) {
	if p.q.Browses || p.q.ListsBelowPrefix { // rights that have come meanwhile may call for lists of the viewer's own
		return nil, false
	}
	if isOpening(p.result()) {
		return nil, false
	}
	q := p.parsed()
	if p.err != nil {
		if p.misses.honourRequests { // the request may accept a stale response
			return nil, false
		}
	} else {
		var ok bool
		if p.o, ok = p.misses.live.NewestInstead(&q.Target, p.o); !ok || mayBlock(p.req, p.o) || q.needsRewrite(p.o) {
			return nil, false
		}
		if q.needsPick(p.o) {
			if p.o, ok = p.misses.deliverer.pickCached(p.req, &q, p.o); !ok {
				return nil, false
			}
		}
	}
	resp, err := p.misses.respond(context.Background(), p.req, &q, p.q.Grant, p.result())
	return p.misses.sharing.restrictCaching(&q, resp), err == nil
}

// Answer implements [web.PendingRequest].
func (p *pendingFetch) Answer(ctx context.Context) (*web.Response, error) {
	q := p.parsed()
	f := p.misses.awaitOpeningFor(ctx, &q, p.result())
	resp, err := p.misses.respond(ctx, p.req, &q, p.q.Grant, p.misses.live.Refresh(ctx, &q.Target, f))
	return p.misses.sharing.restrictCaching(&q, resp), err
}

func (p *pendingFetch) result() live.Found {
	return live.Found{Object: p.o, Outcome: p.how, Trace: &p.trace, Err: p.err}
}

// blockedRequests are the requests of viewers that an origin holds until there is a new segment or part
// (blocking playlist reload). If a token is revoked meanwhile, its viewer is refused at once.
type blockedRequests struct {
	mu  sync.Mutex // guards all
	all map[*pendingFetch]struct{}
}

// add lists a request unless it has finished already.
func (w *blockedRequests) add(i *pendingFetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.finished {
		return
	}
	if w.all == nil {
		w.all = map[*pendingFetch]struct{}{}
	}
	w.all[i] = struct{}{}
}

func (w *blockedRequests) remove(i *pendingFetch) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.all, i)
}

func (w *blockedRequests) list() []*pendingFetch {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := make([]*pendingFetch, 0, len(w.all))
	for i := range w.all {
		all = append(all, i)
	}
	return all
}
