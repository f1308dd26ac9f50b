package peers

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"golang.org/x/time/rate"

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

// A fallbackLimiter is this edge's share of the rate limit.
type fallbackLimiter struct {
	mu     sync.Mutex    // guards bucket, so that a refused request returns all that it took
	bucket *rate.Limiter // nil until the first request
}

// reserve returns how long the caller has to wait until it may send a request, at one request per
// interval pause. False: the wait would be too long.
func (f *fallbackLimiter) reserve(now time.Time, pause time.Duration) (time.Duration, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	limit, burst := rate.Every(pause), int(max(fallbackBurst/max(pause, 1), 1))
	if f.bucket == nil {
		f.bucket = rate.NewLimiter(limit, burst)
	}
	f.bucket.SetLimitAt(now, limit)
	f.bucket.SetBurstAt(now, burst)
	turn := f.bucket.ReserveN(now, 1)
	wait := turn.DelayFrom(now)
	if wait > fallbackWait {
		turn.CancelAt(now)
		return 0, false
	}
	return wait, true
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
