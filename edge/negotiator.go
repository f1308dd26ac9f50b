package edge

import (
	"context"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A negotiator responds to requests whose conditions or cache directives may rule out a fresh cached response.
type negotiator struct {
	queryAll       bool
	honourRequests bool
	cache          request.Cache
	live           *live.Stage
	proxy          *proxy
	misses         *missServer
	deliverer      *deliverer
}

// serves reports whether a fresh cached response may not be the answer to a GET or HEAD: the
// request has a condition that only the origin can check, or, with HonourRequests, directives for
// caches. It is called for each hit, and reads the field names once.
func (n *negotiator) serves(req *web.Request) bool {
	if !n.queryAll && !n.honourRequests {
		return false
	}
	for f := range req.Header.All() {
		switch len(f.Name) {
		case len("If-Match"), len("If-Unmodified-Since"):
			if n.queryAll && isOriginCondition(f.Name) {
				return true
			}
		case len("Cache-Control"), len("Pragma"):
			if n.honourRequests &&
				(strings.EqualFold(f.Name, "Cache-Control") || strings.EqualFold(f.Name, "Pragma")) {
				return true
			}
		}
	}
	return false
}

// serve answers a request with conditions or cache directives: from the cache if the request accepts
// that, else by asking upstream, if need be for this request only.
func (n *negotiator) serve(
	ctx context.Context, req *web.Request, q parsedRequest, t access.Grant,
) (*web.Response, error) {
	// What is forwarded is not adapted to the viewer, so it would have too many renditions, or be refused to a subscriber.
	mayForward := n.queryAll && !q.LimitsRenditions() && !q.FiltersList(t)
	if mayForward && (req.Header.Has("If-Match") || req.Header.Has("If-Unmodified-Since")) {
		q.fwd = fwdRequest
		return n.proxy.forward(ctx, req, &q)
	}
	n.live.EvictIfPeerAhead(&q.Target)
	rc := web.ParseRequestControl(&req.Header)
	now := time.Now()
	o, _ := n.cache.Peek(q.CacheQuery())
	fresh := o != nil && o.Fresh(now)
	switch {
	case o == nil:
	case acceptsStored(&rc, o, now):
		how := request.LookupOutcome(o)
		if !fresh {
			how = cache.Stale
		}
		return n.deliverer.answer(ctx, req, &q, o, how, request.FromNone)
	default:
		// The cached response would be used without validation otherwise.
		q.Validate = rc.NoCache || !satisfiesAge(&rc, o, now)
		o.Release()
	}
	if rc.NoStore && !rc.OnlyIfCached && mayForward {
		// "MUST NOT store any part of either this request or any response to it"
		// (RFC 9111 section 5.2.1.5).
		q.fwd = fwdRequest
		return n.proxy.forward(ctx, req, &q)
	}
	if fresh && q.Validate {
		q.fwd = fwdRequest
	}
	return n.misses.serve(ctx, req, q, t)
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
