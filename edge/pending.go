package edge

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A viewerRequest is a viewer's request that waits for its response. It needs no goroutine for that: it
// is a [web.PendingRequest].
type viewerRequest struct {
	e       *Edge
	req     *web.Request
	q       parsedRequest // not changed while waiting, since a fetch may read it
	wake    func()
	cancel  func() // cancels the request to the cache
	trace   request.Trace
	next    step // all steps but awaitFetch need a goroutine
	standIn bool // a cached playlist may answer it if the fetch is late

	mu       sync.Mutex // guards finished, and the fields below until that is set
	finished bool       // there is a result, or the client has left
	o        *cache.Object
	how      cache.Outcome
	err      error
}

// newPending returns a request that waits for the next step.
func (e *Edge) newPending(req *web.Request, q *parsedRequest, s progress, wake func()) *viewerRequest {
	p := &viewerRequest{e: e, req: req, q: *q, wake: wake, next: s.next, finished: true, o: s.o, err: s.err}
	p.q.Now = time.Time{}
	if s.next == awaitFetch && e.needsOnlyFetch(req, &p.q) {
		p.finished = false
		p.fetch()
	} else {
		if s.next == awaitFetch {
			p.next = fetchBlocking
		}
		wake()
	}
	return p
}

// needsOnlyFetch reports whether a request waits for nothing but a fetch.
func (e *Edge) needsOnlyFetch(req *web.Request, q *parsedRequest) bool {
	if req.Header.Has("Cache-Control") && onlyIfCached(req) {
		return false
	}
	if o := noteForwardReason(e.cache, q); o != nil {
		o.Release()
	}
	if _, behind := e.live.ReportedNewer(&q.Target); behind || e.passesHead(req, q) {
		return false
	}
	q.Blocking = q.Blocking || e.live.Hinted(&q.Target)
	return true
}

// fetch requests the object from the cache, which fetches it from upstream if need be.
func (p *viewerRequest) fetch() {
	p.standIn = p.e.live.MayStandIn(&p.q.Target)
	p.cancel = p.e.live.GetAsync(&p.q.Target, &p.trace, p.fetched)
	if p.standIn {
		time.AfterFunc(live.StandInAfter, p.late)
	}
	if p.q.Grant.Claims != nil && p.q.Blocking {
		p.e.blocked.add(p)
	}
}

// late answers the request with a stand-in, if it still waits and there is one. The fetch goes on.
func (p *viewerRequest) late() {
	p.mu.Lock()
	var o *cache.Object
	if !p.finished { // else the memory of the request may be in use for another
		o = p.e.live.StandIn(&p.q.Target)
	}
	p.mu.Unlock()
	if o != nil {
		p.fetched(o, cache.Stale, nil)
		p.cancel()
	}
}

// parsed returns a copy of the request, to make the response with.
func (p *viewerRequest) parsed() parsedRequest {
	q := p.q
	if p.standIn && p.how == cache.Stale {
		q.MaxAge = time.Second // it may be the response to a blocking request, which has a long lifetime
	}
	return q
}

// fetched takes the result of the fetch, and releases it if the request has finished already.
func (p *viewerRequest) fetched(o *cache.Object, how cache.Outcome, err error) {
	p.mu.Lock()
	late := p.finished
	if !late {
		p.finished, p.o, p.how, p.err = true, o, how, err
	}
	p.mu.Unlock()
	switch {
	case !late:
		if p.q.Grant.Claims != nil && p.q.Blocking {
			p.e.blocked.remove(p)
		}
		p.wake()
	case o != nil:
		o.Release()
	}
}

// Cancel implements [web.PendingRequest].
func (p *viewerRequest) Cancel() {
	p.mu.Lock()
	answered, o := p.finished, p.o
	p.finished, p.o = true, nil
	p.mu.Unlock()
	if o != nil {
		o.Release()
	}
	if !answered {
		p.cancel()
		p.e.blocked.remove(p)
	}
}

// TryAnswer implements [web.PendingRequest].
func (p *viewerRequest) TryAnswer() (*web.Response, bool) {
	if p.next != awaitFetch || p.q.Browses || p.q.ListsBelowPrefix { // rights that have come meanwhile may call for lists of the viewer's own
		return nil, false
	}
	if isOpening(p.result()) {
		return nil, false
	}
	q := p.parsed()
	if p.err != nil {
		if p.e.opts.HonourRequests { // the request may accept a stale response
			return nil, false
		}
	} else {
		var ok bool
		if p.o, ok = p.e.live.NewestInstead(&q.Target, p.o); !ok || mayBlock(p.req, p.o) || q.needsRewrite(p.o) {
			return nil, false
		}
	}
	resp, err := p.e.respond(context.Background(), p.req, &q, p.q.Grant, p.result())
	return p.e.restrictCaching(&q, resp), err == nil
}

// Answer implements [web.PendingRequest].
func (p *viewerRequest) Answer(ctx context.Context) (resp *web.Response, err error) {
	q := p.parsed()
	if p.next == awaitFetch {
		f := p.e.awaitOpeningFor(ctx, &q, p.result())
		resp, err = p.e.respond(ctx, p.req, &q, p.q.Grant, p.e.live.Refresh(ctx, &q.Target, f))
	} else {
		resp, err = p.e.complete(ctx, p.req, &q, progress{next: p.next, o: p.o, err: p.err})
	}
	return p.e.restrictCaching(&q, resp), err
}

func (p *viewerRequest) result() live.Found {
	return live.Found{Object: p.o, Outcome: p.how, Trace: &p.trace, Err: p.err}
}

// respond makes the response for a viewer from the result of a fetch.
func (e *Edge) respond(ctx context.Context, req *web.Request, q *parsedRequest, t access.Grant, f live.Found) (*web.Response, error) {
	if f.Err != nil {
		if refused, ok := errors.AsType[revocation](f.Err); ok {
			return e.reply.refuse(req, q.Class, refused.error), nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if resp, ok := e.staleOnError(ctx, req, q, f.Err); ok {
			return resp, nil
		}
		return e.readFailed(req, q, e.reply.fail(req, q, f.Err)), nil
	}
	// The wait may have been long: the token may have expired, or the keys or the rights may have changed.
	t, err := e.access.Recheck(t, &q.Request)
	if err != nil {
		f.Object.Release()
		return e.reply.refuse(req, q.Class, err), nil
	}
	q.Grant, q.upstream = t, f.Trace.Status()
	return e.answer(ctx, req, q, f.Object, f.Outcome, f.Trace.Source())
}

// fetch gets an object that is not cached, and blocks until it is there.
func (e *Edge) fetch(ctx context.Context, req *web.Request, q parsedRequest, t access.Grant) (*web.Response, error) {
	if resp, ok := e.serveOnlyIfCached(ctx, req, &q); ok {
		return resp, nil
	}
	if e.passesHead(req, &q) {
		return e.proxy.pass(ctx, req, &q)
	}
	q.Blocking = q.Blocking || e.live.Hinted(&q.Target)
	if f := e.live.CatchUp(ctx, &q.Target); f.Object != nil || f.Err != nil {
		return e.respond(ctx, req, &q, t, e.live.Refresh(ctx, &q.Target, f))
	}
	woken := make(chan struct{})
	q.Grant = t
	p := &viewerRequest{e: e, req: req, q: q, wake: func() { close(woken) }, next: awaitFetch}
	p.fetch()
	select {
	case <-woken:
		return p.Answer(ctx)
	case <-ctx.Done():
		p.Cancel()
		return nil, context.Cause(ctx)
	}
}

// passesHead reports whether HEAD is passed through to an origin, since nothing is known about the
// object.
func (e *Edge) passesHead(req *web.Request, q *parsedRequest) bool {
	return e.opts.QueryAll && req.Method == http.MethodHead && !q.Browses && (q.fwd == fwdURI || q.fwd == fwdVary)
}

// blockedRequests are the requests of viewers that an origin holds until there is a new segment or part
// (blocking playlist reload). If a token is revoked meanwhile, its viewer is refused at once.
type blockedRequests struct {
	mu  sync.Mutex // guards all
	all map[*viewerRequest]struct{}
}

// add lists a request unless it has finished already.
func (w *blockedRequests) add(i *viewerRequest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.finished {
		return
	}
	if w.all == nil {
		w.all = map[*viewerRequest]struct{}{}
	}
	w.all[i] = struct{}{}
}

func (w *blockedRequests) remove(i *viewerRequest) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.all, i)
}

func (w *blockedRequests) list() []*viewerRequest {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := make([]*viewerRequest, 0, len(w.all))
	for i := range w.all {
		all = append(all, i)
	}
	return all
}

// Readmit checks the tokens of all viewers who wait for a new segment or part, and refuses those who may
// not watch any more. Call it after tokens were revoked.
func (e *Edge) Readmit() {
	for _, r := range e.routes.all() {
		r.edge.Readmit()
	}
	for _, i := range e.blocked.list() {
		if _, err := e.access.Recheck(i.q.Grant, &i.q.Request); err != nil {
			i.fetched(nil, 0, revocation{err})
			i.cancel()
		}
	}
}

// A revocation is why a waiting viewer is refused after all.
type revocation struct{ error }
