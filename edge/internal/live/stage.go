package live

import (
	"context"
	"log/slog"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/stitch"
	"weir/internal/base/faultlog"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
)

// Options configures a [Stage]. If Playlists is nil, the stage reads no playlists and only passes
// requests on.
type Options struct {
	Playlists   *Playlists
	Stitcher    *stitch.Stitcher // keeps playlists of weir's origins consistent when the origin changes
	Cache       request.Cache
	QueryAll    bool        // the whole query is part of the cache key, and responses are cached as upstream says
	Steering    func() bool // multivariant playlists are marked in the cache, so that content steering can be added to them
	Headers     *request.HeaderPolicy
	Parser      *request.Parser
	MayPrefetch func() bool                                 // reports whether the node has capacity to spare for prefetching
	TooFar      func() bool                                 // reports whether the origins are too far for low latency; nil: they never are
	Position    func(path string) directory.Position        // where a fleet has the channel of a path; nil: not known
	Responds    func(ctx context.Context, path string) bool // reports whether the origin of that channel is alive
	Next        request.Fetcher                             // the next stage

	Peers interface {
		Owns(key string) bool
		Newer(ctx context.Context, r *request.Request, asked, lags bool, use func(*web.Response) (done bool)) error
		Shown(ctx context.Context, by, path, query string, header *web.Header) (*web.Response, error)
	}
	Log *slog.Logger
}

// Stage is the first stage of the chain that fetches what the cache lacks. It reads the playlists
// that pass through it, bounds their lifetimes by the target duration, and acts on what they list:
// see the package comment.
type Stage struct {
	*Playlists
	opts        Options
	cacheLimit  int64 // bytes
	prefetcher  prefetcher
	generations generations
	quiet       faultlog.Log
}

// New returns a stage that fetches through o.Next.
func New(o Options) *Stage {
	a := &Stage{Playlists: o.Playlists, opts: o, cacheLimit: o.Cache.Load().Limit}
	a.prefetcher.stage = a
	return a
}

// Found is the result of getting an object through the cache.
type Found struct {
	Object  *cache.Object
	Outcome cache.Outcome
	Trace   *request.Trace // how upstream answered; nil: it was not asked
	Err     error
}

// Get is GetAsync for callers that can block. They may change r afterwards, although the fetch may
// still run: the cache can answer with a stale response meanwhile.
func (a *Stage) Get(ctx context.Context, r *request.Target) Found {
	t := new(request.Trace)
	cq := a.fillQuery(r)
	target := *r
	target.NoPeer = cq.NoPeer
	o, how, err := a.opts.Cache.Get(ctx, cq, func(ctx context.Context, prior *cache.Object) (*web.Response, error) {
		now := request.Request{Target: target}
		return a.fetchForCache(ctx, &now, t, prior)
	})
	return Found{o, how, t, err}
}

// GetAsync gets r from the cache, which fetches it if necessary: concurrent requests for the same
// key share one upstream request. It calls done with the result. The caller must not change r until
// then; t records how upstream answered.
func (a *Stage) GetAsync(r *request.Target, t *request.Trace, done func(*cache.Object, cache.Outcome, error)) (cancel func()) {
	cq := a.fillQuery(r)
	noPeer := cq.NoPeer
	return a.opts.Cache.Ask(cq, func(ctx context.Context, prior *cache.Object) (*web.Response, error) {
		now := request.Request{Target: *r}
		now.NoPeer = noPeer
		return a.fetchForCache(ctx, &now, t, prior)
	}, done)
}

// fillQuery returns the cache query for r when the cache may fetch and store the response.
func (a *Stage) fillQuery(r *request.Target) cache.Query {
	cq := r.CacheQuery()
	cq.Recorded, cq.AsSaid, cq.NoPeer = a.Recorded(r.Path), a.opts.QueryAll, r.NoPeer || a.opts.Peers.Owns(r.OwnerKey())
	if r.Path == request.ListPath {
		cq.Class = cache.Other // unlike a playlist of HLS it is of use long after the origins have died
	}
	return cq
}

// fetchForCache fetches r on behalf of the cache and records in t how upstream answered.
func (a *Stage) fetchForCache(ctx context.Context, r *request.Request, t *request.Trace, prior *cache.Object) (*web.Response, error) {
	r.PreviousErr, r.Trace = t.PreviousErr(), t
	got, err := a.Fetch(ctx, r, prior)
	t.Record(ctx, got, err)
	if err == nil {
		a.timeArrival(ctx, &r.Target, got.Response)
	}
	return got.Response, err
}

// Fetch implements [request.Fetcher].
func (a *Stage) Fetch(ctx context.Context, r *request.Request, prior *cache.Object) (request.Answer, error) {
	f := &attempt{Stage: a, r: *r}
	f.r.Target = r.ForUpstream()
	var resp *web.Response
	var err error
	if a.Playlists == nil {
		resp, err = f.fetch(ctx, prior)
	} else {
		resp, err = f.fetchBySchedule(ctx, prior)
	}
	return request.Answer{Response: resp, Source: f.source}, err
}
