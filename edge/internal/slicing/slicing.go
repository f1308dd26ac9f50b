// Package slicing fetches large files in aligned slices, each of which is cached by itself.
//
// It promises that all slices of a response are of the same version of the file, that a slice is fetched once
// while viewers read it, and that slow viewers of large files do not fill the cache.
package slicing

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/holding"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// For a large object the cache has, under the object's own key, a response without a body, whose
// [request.SlicesField] is the length. It expires and is validated like any other. The slices have keys
// of their own, which contain the entity tag: they never expire, and are fetched once for all viewers.
// "A cache MUST NOT combine partial responses that do not share a strong validator" (RFC 9111 section
// 3.4).

// Options configures a [Stage]. Cache, Budget, Owns and Next are required.
type Options struct {
	Cache     request.Cache
	MinSize   int64                 // objects larger than this are fetched in slices, if upstream supports ranges; 0: none are
	SliceSize int64                 // of a slice, in bytes; 0: 4 MiB
	Budget    *holding.Budget       // for the slices that viewers are reading
	QueryAll  bool                  // the cache follows upstream's Cache-Control as it is
	Owns      func(key string) bool // whether this edge requests a key from the origins itself
	Next      request.Fetcher       // the next stage

	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

const (
	defaultSlice = 4 << 20 // bytes
	MaxSlice     = 1 << 30 // the largest slice that a peer may request, in bytes
)

// Stage is the stage that fetches large objects in aligned slices.
type Stage struct {
	opts      Options
	rangeless rangeless
	open      openSlices
	bookmarks bookmarks
	metrics   *sliceMetrics
}

func New(o Options) (*Stage, error) {
	o.SliceSize = cmp.Or(o.SliceSize, defaultSlice)
	if o.MinSize < 0 || o.SliceSize < 0 || o.SliceSize > MaxSlice {
		return nil, errors.New("edge: SliceOver must not be negative, and Slice be between 0 and 1 GiB")
	}
	s := &Stage{opts: o, metrics: newSliceMetrics(o.Registerer)}
	s.open = openSlices{cache: o.Cache, byKey: map[string]*openSlice{}}
	s.bookmarks = bookmarks{open: &s.open, budget: o.Budget, byKey: map[string]*bookmark{}}
	return s, nil
}

// Fetch implements [request.Fetcher]. If the response is large, it is turned into what the cache keeps
// of an object in slices: the beginning of the body becomes the first slice, and the rest is cancelled.
func (s *Stage) Fetch(ctx context.Context, r *request.Request, prior *cache.Object) (request.Answer, error) {
	a, err := s.opts.Next.Fetch(ctx, r, prior)
	if a.Response != nil && s.sliceable(r, a.Response) {
		o := s.Object(&r.Target, a.Response.Get("ETag"), a.Response.Body.Len())
		s.keepFirst(o, a.Response.Body)
		a.Response.Body = web.Bytes(nil)
		a.Response.Header.Set(request.SlicesField, strconv.FormatInt(o.total, 10))
	}
	return a, err
}

// sliceable reports whether a response is to be cached in slices: it is large, may be stored, and
// upstream supports ranges of this version.
func (s *Stage) sliceable(r *request.Request, resp *web.Response) bool {
	if s.opts.MinSize == 0 || resp.Status != http.StatusOK || resp.Body == nil || resp.Body.Len() <= max(s.opts.MinSize, s.opts.SliceSize) ||
		r.Class == cache.Playlist || r.Blocking || request.IsCatalog(r.Path) || request.IsPlaylist(resp.Get("Content-Type")) {
		return false
	}
	tag := resp.Get("ETag")
	if !strings.HasPrefix(tag, `"`) || s.rangeless.has(r.Key+request.KeySeparator+tag) {
		return false
	}
	h := resp.Flatten()
	if web.HasToken(h.Joined("Accept-Ranges"), "none") || web.HasToken(h.Joined("Vary"), "*") {
		return false
	}
	now := time.Now()
	req := web.Request{Method: http.MethodGet, Header: *r.Header}
	return web.Judge(&req, resp, now, now).Store
}

// An object is one version of an object that is cached in slices.
type object struct {
	Target request.Target // the request for the whole object
	tag    string         // strong entity tag
	total  int64          // bytes
}

func (s *Stage) Object(r *request.Target, tag string, total int64) *object {
	o := &object{Target: *r, tag: tag, total: total}
	o.Target.Now, o.Target.NoPeer, o.Target.ByPeer, o.Target.Listed = time.Time{}, false, false, false
	return o
}

// part returns the slice that contains byte at.
func (o *object) part(at, size int64) request.ByteRange {
	first := at - at%size
	return request.ByteRange{ETag: o.tag, First: first, Last: min(first+size, o.total) - 1, Total: o.total}
}

// key returns the cache key of a slice. It has two more [request.KeyMark] than the key of an object, so
// that it cannot be one. The length tells apart the encodings of a representation to which an origin
// gives the same tag.
func (o *object) key(p request.ByteRange) string {
	return o.Target.Key + request.KeySeparator + p.ETag + request.KeySeparator + p.ContentRange()
}

// item returns what a slice counts for in the budget.
func (o *object) item(p request.ByteRange) holding.Item {
	return holding.Item{Key: o.Target.Key + request.KeySeparator + o.tag, Total: o.total, At: p.First, Size: p.Length()}
}

// Slice returns the cache query for one slice, and the request that fetches it. The slices of an object
// have different owner edges, but the first has the owner of the object, which has fetched it with the
// head. An edge may wait for the owner of a slice even while another edge waits for it, since the owner
// waits for no peer in turn.
func (s *Stage) Slice(o *object, p request.ByteRange) (cache.Query, *request.Request) {
	key, r := o.key(p), request.Request{Target: o.Target}
	r.Class, r.Range = cache.Other, &p
	if p.First > 0 {
		r.Key, r.RenditionKey = key, ""
	}
	r.NoPeer = o.Target.ByPeer || s.opts.Owns(r.OwnerKey())
	return cache.Query{Key: key, Header: r.Header, Class: cache.Other, Recorded: true, Finish: true,
		NoPeer: r.NoPeer, AsSaid: s.opts.QueryAll}, &r
}

// Fill returns the function that fetches a slice for the cache. It accepts only a 206 with exactly the
// requested bytes of the same version.
func (s *Stage) Fill(r *request.Request) cache.Fill {
	return func(ctx context.Context, _ *cache.Object) (*web.Response, error) {
		now := *r
		now.Started = time.Now()
		a, err := s.opts.Next.Fetch(ctx, &now, nil)
		if err != nil {
			s.metrics.failed(err)
			return nil, err
		}
		s.metrics.slices.WithLabelValues("ok").Inc()
		body := a.Response.Body
		if body.Len() < 0 {
			body = web.Section(body, 0, r.Range.Length()) // which fails if the body is shorter
		}
		return sliceOf(r.Range, body), nil
	}
}

// keepFirst stores the beginning of body, the whole object, as the first slice. It takes over body.
func (s *Stage) keepFirst(o *object, body web.Body) {
	p := o.part(0, s.opts.SliceSize)
	cq, r := s.Slice(o, p)
	fetch := s.Fill(r)
	var taken atomic.Bool
	s.opts.Cache.Ask(cq, func(ctx context.Context, prior *cache.Object) (*web.Response, error) {
		wasTaken := taken.Swap(true)
		if wasTaken {
			return fetch(ctx, prior)
		}
		return sliceOf(&p, web.Section(body, 0, p.Length())), nil
	}, func(got *cache.Object, _ cache.Outcome, _ error) {
		if got != nil {
			got.Release()
		}
		wasTaken := taken.Swap(true)
		if !wasTaken {
			body.Close() // the slice was cached already
		}
	})
}

// sliceOf returns the response that the cache keeps for a slice. It does not expire: whether the object
// is still of this version is decided by validating the object.
func sliceOf(p *request.ByteRange, body web.Body) *web.Response {
	return web.NewResponse(http.StatusOK, body, "ETag", p.ETag, "Cache-Control", "max-age=31536000, immutable")
}

// Open gives the cached response of an object in slices its body, and reports whether it is one.
func (s *Stage) Open(r *request.Target, resp *web.Response) bool {
	total, err := strconv.ParseInt(resp.Get(request.SlicesField), 10, 64)
	if err != nil {
		return false
	}
	o := s.Object(r, resp.Get("ETag"), total)
	resp.Header.Set(request.SlicesField, "")
	resp.Body.Close()
	resp.Body = &slicedBody{stage: s, object: o, n: total}
	return true
}

// Begin waits until the first slice of a response has begun to arrive, while an error can still become
// its status. Changed reports that upstream has another version now, and that the object has to be
// fetched again. The error is [holding.ErrFull] if the budget has no room for a viewer of that rank.
func (s *Stage) Begin(ctx context.Context, resp *web.Response, rank holding.Rank) (changed bool, err error) {
	body, ok := resp.Body.(*slicedBody)
	if !ok {
		return false, nil
	}
	if err = body.waitForFirst(ctx, rank); err == nil || !request.IsRangeUnavailable(err) {
		return false, err
	}
	s.Outdated(body.object, err)
	return true, err
}

// Outdated drops an object from the cache after err has shown that its slices cannot be fetched any
// more.
func (s *Stage) Outdated(o *object, err error) {
	if errors.Is(err, request.ErrRangesUnsupported) {
		s.rangeless.add(o.Target.Key + request.KeySeparator + o.tag)
	}
	s.drop(o)
}

// drop invalidates an object in the cache, unless it has been replaced by another version already.
func (s *Stage) drop(o *object) {
	if now, ok := s.opts.Cache.Lookup(o.Target.CacheQuery()); ok {
		same := now.ETag() == o.tag
		now.Release()
		if !same {
			return // replaced already
		}
	}
	s.opts.Cache.Invalidate(o.Target.Key)
}
