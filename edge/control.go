package edge

import (
	"context"
	"errors"
	"net/http"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// errNotStored answers only-if-cached if nothing suitable is cached: "SHOULD either respond using a
// stored response [...] or respond with a 504" (RFC 9111 section 5.2.1.7).
var errNotStored = &web.Error{Status: http.StatusGatewayTimeout, Reason: request.ReasonNotStored,
	Err: errors.New("only-if-cached was requested, and no suitable response is cached")}

// negotiate answers a request with conditions or cache directives: from the cache if the request accepts
// that, else by asking upstream, if need be for this request only.
func (e *Edge) negotiate(ctx context.Context, req *web.Request, q parsedRequest, t access.Grant) (*web.Response, error) {
	// What passes through is not adapted to the viewer, so it would have too many renditions, or be refused to a subscriber.
	mayPass := e.opts.QueryAll && !q.LimitsRenditions() && !q.FiltersList(t)
	if mayPass && (req.Header.Has("If-Match") || req.Header.Has("If-Unmodified-Since")) {
		q.fwd = fwdRequest
		return e.proxy.pass(ctx, req, &q)
	}
	e.live.EvictIfPeerAhead(&q.Target)
	rc := web.ParseRequestControl(&req.Header)
	now := time.Now()
	o, _ := e.cache.Peek(q.CacheQuery())
	fresh := o != nil && o.Fresh(now)
	switch {
	case o == nil:
	case acceptsStored(&rc, o, now):
		how := request.LookupOutcome(o)
		if !fresh {
			how = cache.Stale
		}
		return e.answer(ctx, req, &q, o, how, request.FromNone)
	default:
		// The cached response would be used without validation otherwise.
		q.Validate = rc.NoCache || !satisfiesAge(&rc, o, now)
		o.Release()
	}
	if rc.NoStore && !rc.OnlyIfCached && mayPass {
		// "MUST NOT store any part of either this request or any response to it"
		// (RFC 9111 section 5.2.1.5).
		q.fwd = fwdRequest
		return e.proxy.pass(ctx, req, &q)
	}
	if fresh && q.Validate {
		q.fwd = fwdRequest
	}
	return e.fetch(ctx, req, q, t)
}

// satisfiesAge reports whether a cached response satisfies max-age and min-fresh of the request.
func satisfiesAge(rc *web.RequestControl, o *cache.Object, now time.Time) bool {
	return (rc.MaxAge < 0 || o.Age(now) <= rc.MaxAge) && (rc.MinFresh < 0 || o.TTL(now) >= rc.MinFresh)
}

// isImmutable reports whether a response does not change while it is fresh: then a reload (max-age=0)
// need not validate it (RFC 8246 section 2).
func isImmutable(o *cache.Object) bool {
	return web.ParseCacheControl(o.Header()).Immutable
}

// acceptsStored reports whether the request accepts the cached response without validation.
func acceptsStored(rc *web.RequestControl, o *cache.Object, now time.Time) bool {
	switch {
	case rc.NoCache:
		return false
	case o.Fresh(now):
		return satisfiesAge(rc, o, now) || rc.MinFresh < 0 && isImmutable(o)
	case rc.MaxStale < 0 || rc.MinFresh >= 0 || rc.MaxAge >= 0 && o.Age(now) > rc.MaxAge+rc.MaxStale:
		return false
	}
	return o.StaleFor(now, rc.MaxStale)
}

// serveOnlyIfCached answers requests with only-if-cached. For all others it records why they are
// forwarded.
func (e *Edge) serveOnlyIfCached(ctx context.Context, req *web.Request, q *parsedRequest) (*web.Response, bool) {
	o := noteForwardReason(e.cache, q)
	if !req.Header.Has("Cache-Control") || !onlyIfCached(req) {
		if o != nil {
			o.Release()
		}
		return nil, false
	}
	if o == nil {
		return e.reply.refuse(req, q.Class, errNotStored), true
	}
	resp, err := e.answer(ctx, req, q, o, cache.Stale, request.FromNone)
	return resp, err == nil
}

func onlyIfCached(req *web.Request) bool {
	rc := web.ParseRequestControl(&req.Header)
	return rc.OnlyIfCached
}

// staleOnError answers with a stale response after upstream has failed, if the request allows that (RFC
// 5861 section 4).
func (e *Edge) staleOnError(ctx context.Context, req *web.Request, q *parsedRequest, err error) (*web.Response, bool) {
	if !e.opts.HonourRequests || !req.Header.Has("Cache-Control") || request.StatusError(err).Status < http.StatusInternalServerError {
		return nil, false
	}
	rc := web.ParseRequestControl(&req.Header)
	if rc.StaleIfError < 0 {
		return nil, false
	}
	o, _ := e.cache.Peek(q.CacheQuery())
	if o == nil {
		return nil, false
	}
	if !o.StaleFor(time.Now(), rc.StaleIfError) {
		o.Release()
		return nil, false
	}
	resp, err := e.answer(ctx, req, q, o, cache.Stale, request.FromNone)
	return resp, err == nil
}
