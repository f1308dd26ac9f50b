package request

import (
	"context"
	"strings"
	"time"

	"weir/cache"
	"weir/internal/transport/web"
)

// Cache is the cache as the stages of one route use it. The default route uses a [cache.Cache] itself.
type Cache interface {
	Lookup(q cache.Query) (*cache.Object, bool)
	Peek(q cache.Query) (o *cache.Object, others bool)
	Get(ctx context.Context, q cache.Query, fill cache.Fill) (*cache.Object, cache.Outcome, error)
	Ask(q cache.Query, fill cache.Fill, done func(*cache.Object, cache.Outcome, error)) (cancel func())
	Refresh(q cache.Query, resp *web.Response, length int64, asked time.Time) bool
	Evict(key string)
	Invalidate(key string)
	Era() uint64
	Purged(key string, h *web.Header, era uint64) (gone, stale bool)

	// These are about the whole cache.
	Load() cache.Load
	Stats() cache.Stats
	Close()
	AfterClose(f func()) (stop func() bool)
}

// RouteCache returns the part of c that belongs to the route with that ID. Judge replaces that of c.
//
// The ID stands at the end of each key, after an empty query, which no key of the default route has. So a purge by
// URL or prefix reaches the objects of all routes, whichever version of weir issued it.
func RouteCache(c *cache.Cache, id string, judge func(cache.Query, *web.Response, web.Freshness) web.Freshness) Cache {
	r := &routeCache{Cache: c, suffix: KeySeparator + KeySeparator + id}
	r.judge = func(q cache.Query, resp *web.Response, may web.Freshness) web.Freshness {
		q.Key = strings.TrimSuffix(q.Key, r.suffix)
		return judge(q, resp, may)
	}
	return r
}

type routeCache struct {
	*cache.Cache
	suffix string
	judge  func(cache.Query, *web.Response, web.Freshness) web.Freshness
}

func (r *routeCache) query(q cache.Query) cache.Query {
	q.Key, q.Judge = q.Key+r.suffix, &r.judge
	return q
}

func (r *routeCache) Lookup(q cache.Query) (*cache.Object, bool) { return r.Cache.Lookup(r.query(q)) }

func (r *routeCache) Peek(q cache.Query) (*cache.Object, bool) { return r.Cache.Peek(r.query(q)) }

func (r *routeCache) Get(ctx context.Context, q cache.Query, fill cache.Fill) (*cache.Object, cache.Outcome, error) {
	return r.Cache.Get(ctx, r.query(q), fill)
}

func (r *routeCache) Ask(q cache.Query, fill cache.Fill, done func(*cache.Object, cache.Outcome, error)) func() {
	return r.Cache.Ask(r.query(q), fill, done)
}

func (r *routeCache) Refresh(q cache.Query, resp *web.Response, length int64, asked time.Time) bool {
	return r.Cache.Refresh(r.query(q), resp, length, asked)
}

func (r *routeCache) Evict(key string) { r.Cache.Evict(key + r.suffix) }

func (r *routeCache) Invalidate(key string) { r.Cache.Invalidate(key + r.suffix) }

func (r *routeCache) Purged(key string, h *web.Header, era uint64) (gone, stale bool) {
	return r.Cache.Purged(key+r.suffix, h, era)
}
