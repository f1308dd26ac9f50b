package edge

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/internal/live"
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A missServer responds to admitted viewers for whom nothing fresh is cached, and knows which of them are waiting.
type missServer struct {
	queryAll       bool
	honourRequests bool
	access         *access.Control
	cache          request.Cache
	live           *live.Stage
	objects        *sharedObjects
	proxy          *proxy
	watcher        *watcher
	deliverer      *deliverer
	counter        *counting.Counter
	placer         *placement.Placer
	sharing        *sharingPolicy
	reply          *responder

	blocked blockedRequests
}

// serve gets an object that is not cached, and blocks until it is there.
func (m *missServer) serve(
	ctx context.Context, req *web.Request, q parsedRequest, t access.Grant,
) (*web.Response, error) {
	if resp, ok := m.serveOnlyIfCached(ctx, req, &q); ok {
		return resp, nil
	}
	if m.forwardsHead(req, &q) {
		return m.proxy.forward(ctx, req, &q)
	}
	q.Blocking = q.Blocking || m.live.Hinted(&q.Target)
	if f := m.live.CatchUp(ctx, &q.Target); f.Object != nil || f.Err != nil {
		return m.respond(ctx, req, &q, t, m.live.Refresh(ctx, &q.Target, f))
	}
	woken := make(chan struct{})
	q.Grant = t
	p := m.start(req, &q, func() { close(woken) })
	select {
	case <-woken:
		return p.Answer(ctx)
	case <-ctx.Done():
		p.Cancel()
		return nil, context.Cause(ctx)
	}
}

// start begins the fetch for a request, and calls wake when that has a result.
func (m *missServer) start(req *web.Request, q *parsedRequest, wake func()) *pendingFetch {
	p := &pendingFetch{misses: m, req: req, q: *q, wake: wake}
	p.fetch()
	return p
}

// needsOnlyFetch reports whether a request waits for nothing but a fetch.
func (m *missServer) needsOnlyFetch(req *web.Request, q *parsedRequest) bool {
	if req.Header.Has("Cache-Control") && onlyIfCached(req) {
		return false
	}
	if o := noteForwardReason(m.cache, q); o != nil {
		o.Release()
	}
	if _, behind := m.live.ReportedNewer(&q.Target); behind || m.forwardsHead(req, q) {
		return false
	}
	q.Blocking = q.Blocking || m.live.Hinted(&q.Target)
	return true
}

// forwardsHead reports whether HEAD is forwarded to an origin, since nothing is known about the
// object.
func (m *missServer) forwardsHead(req *web.Request, q *parsedRequest) bool {
	return m.queryAll && req.Method == http.MethodHead && !q.Browses && (q.fwd == fwdURI || q.fwd == fwdVary)
}

// awaitOpeningFor waits for an on-demand channel to open, for as long as the viewer may watch. Their requests keep
// a provider's connection.
func (m *missServer) awaitOpeningFor(ctx context.Context, q *parsedRequest, f live.Found) live.Found {
	if !isOpening(f) {
		return f
	}
	admitted, stop := m.watcher.whileAdmitted(ctx, q)
	defer stop()
	f = m.objects.awaitOpening(admitted, &q.Target, f)
	if refused, ok := errors.AsType[revocation](context.Cause(admitted)); ok && f.Err != nil {
		f.Err = refused
	}
	return f
}

// respond makes the response for a viewer from the result of a fetch.
func (m *missServer) respond(
	ctx context.Context, req *web.Request, q *parsedRequest, t access.Grant, f live.Found,
) (*web.Response, error) {
	if f.Err != nil {
		if refused, ok := errors.AsType[revocation](f.Err); ok {
			return m.reply.Refuse(req, q.Class, refused.error), nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if resp, ok := m.staleOnError(ctx, req, q, f.Err); ok {
			return resp, nil
		}
		return m.counter.ReadFailed(req, &q.Request, m.placer.Sender(&q.Decision), m.reply.Fail(req, q.Class, q.Path, f.Err)), nil
	}
	// The wait may have been long: the token may have expired, or the keys or the rights may have changed.
	t, err := m.access.Recheck(t, &q.Request)
	if err != nil {
		f.Object.Release()
		return m.reply.Refuse(req, q.Class, err), nil
	}
	q.Grant, q.upstream = t, int16(f.Trace.Status())
	return m.deliverer.answer(ctx, req, q, f.Object, f.Outcome, f.Trace.Source())
}

// serveOnlyIfCached answers requests with only-if-cached. For all others it records why they are
// forwarded.
func (m *missServer) serveOnlyIfCached(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, bool) {
	o := noteForwardReason(m.cache, q)
	if !req.Header.Has("Cache-Control") || !onlyIfCached(req) {
		if o != nil {
			o.Release()
		}
		return nil, false
	}
	if o == nil {
		return m.reply.Refuse(req, q.Class, errNotStored), true
	}
	resp, err := m.deliverer.answer(ctx, req, q, o, cache.Stale, request.FromNone)
	return resp, err == nil
}

func onlyIfCached(req *web.Request) bool {
	rc := web.ParseRequestControl(&req.Header)
	return rc.OnlyIfCached
}

// staleOnError answers with a stale response after upstream has failed, if the request allows that (RFC
// 5861 section 4).
func (m *missServer) staleOnError(
	ctx context.Context, req *web.Request, q *parsedRequest, err error,
) (*web.Response, bool) {
	if !m.honourRequests || !req.Header.Has("Cache-Control") ||
		request.StatusError(err).Status < http.StatusInternalServerError {
		return nil, false
	}
	rc := web.ParseRequestControl(&req.Header)
	if rc.StaleIfError < 0 {
		return nil, false
	}
	o, _ := m.cache.Peek(q.CacheQuery())
	if o == nil {
		return nil, false
	}
	if !o.StaleFor(time.Now(), rc.StaleIfError) {
		o.Release()
		return nil, false
	}
	resp, err := m.deliverer.answer(ctx, req, q, o, cache.Stale, request.FromNone)
	return resp, err == nil
}

// readmit refuses the viewers who wait for a new segment or part, and may not watch any more.
func (m *missServer) readmit() {
	for _, p := range m.blocked.list() {
		if _, err := m.access.Recheck(p.q.Grant, &p.q.Request); err != nil {
			p.fetched(nil, 0, revocation{err})
			p.cancel()
		}
	}
}
