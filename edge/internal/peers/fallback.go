package peers

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// If the owners of a key are unreachable, or have no answer, an edge asks the origins itself. If that
// happens to all edges at once, each origin gets every request from every edge, just when something is
// wrong. So the whole cluster has a rate limit for such requests, of which each live edge gets an equal
// share. The owner of a key and its successor are exempt.
const (
	DefaultFallback = 200 // a second, in the whole cluster
	fallbackBurst   = time.Second
	fallbackWait    = 500 * time.Millisecond // a request that would have to wait longer is refused
)

// A fallbackLimiter is this edge's share of the rate limit, as a leaky bucket (GCRA).
type fallbackLimiter struct {
	mu  sync.Mutex // guards due
	due time.Time  // when the bucket is empty again
}

// reserve returns how long the caller has to wait until it may send a request, at one request per
// interval pause. False: the wait would be too long.
func (f *fallbackLimiter) reserve(now time.Time, pause time.Duration) (time.Duration, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	due := f.due
	if due.Before(now) {
		due = now
	}
	due = due.Add(pause)
	wait := due.Sub(now) - max(fallbackBurst, pause)
	if wait > fallbackWait {
		return 0, false
	}
	f.due = due
	return max(0, wait), true
}

// errFallback says that the rate limit for fallback requests is exceeded.
var errFallback = &web.Error{Status: http.StatusServiceUnavailable, Reason: request.ReasonFallback, RetryAfter: time.Second,
	Err: errors.New("the edges that own this object are unreachable, and direct requests to the origins exceed their rate limit (fetch.fallback)")}

// mayFallBack waits until this edge may ask an origin instead of the owner of the key. It returns an
// error if the rate limit is exceeded.
func (p *Stage) mayFallBack(ctx context.Context, r *request.Request) error {
	if p.opts.Cluster == nil || r.ByPeer && r.NoPeer || p.opts.Cluster.Heir(r.OwnerKey()) {
		return nil
	}
	each := time.Second * time.Duration(max(1, p.opts.Cluster.Alive())) / time.Duration(p.opts.Fallback)
	wait, ok := p.fallback.reserve(time.Now(), each)
	if !ok {
		p.metrics.fallbacks.WithLabelValues("refused").Inc()
		if ok, before := p.quiet.Allow(request.ReasonFallback, time.Second); ok {
			p.opts.Log.Warn("owner edges unreachable, direct origin requests of the cluster are rate-limited (fetch.fallback, a second)", "limit", p.opts.Fallback,
				"path", redact.Path(r.Path), "suppressed", before)
		}
		return errFallback
	}
	result := "ok"
	if wait > 0 {
		result = "waited"
	}
	p.metrics.fallbacks.WithLabelValues(result).Inc()
	if wait > 0 && !backoff.Sleep(ctx, wait) {
		return context.Cause(ctx)
	}
	return nil
}
