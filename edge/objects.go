package edge

import (
	"context"
	"math"
	"net/http"
	"strconv"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/edge/internal/origins"
	"weir/edge/internal/request"
	"weir/internal/format/dash"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
)

// sharedObjects gets the objects that the edge requests in its own name, to make responses of them.
type sharedObjects struct {
	parser  *request.Parser
	cache   request.Cache
	live    *live.Stage
	origins *origins.Stage
	reply   *responder
}

// get returns an object that all viewers share, from the cache or through it.
func (s *sharedObjects) get(
	ctx context.Context, r *request.Target,
) (*cache.Object, cache.Outcome, request.Source, error) {
	if o, ok := s.cache.Lookup(r.CacheQuery()); ok {
		return o, request.LookupOutcome(o), request.FromNone, nil
	}
	f := s.awaitOpening(ctx, r, s.live.Get(ctx, r))
	return f.Object, f.Outcome, f.Trace.Source(), f.Err
}

// Fetch is the [progressive.Fetch] of the edge.
func (s *sharedObjects) Fetch(ctx context.Context, path string) (*web.Response, error) {
	r := s.parser.Own(path)
	r.Blocking = progressive.IsChunk(path) || dash.IsSlot(path) // an origin holds it until the segment is there
	if _, variant := watermark.ListedPath(path); variant == watermark.B {
		r.Listed = true // as in [request.Target.UseSecond]
	}
	o, _, _, err := s.get(ctx, &r)
	if err != nil {
		return nil, err
	}
	defer o.Release()
	return o.Response(time.Now()), nil
}

// FetchWhole is like Fetch, but gives an object in slices its body, and does not wait for a channel to open.
func (s *sharedObjects) FetchWhole(ctx context.Context, path string) (*web.Response, error) {
	target := s.parser.Own(path)
	o, ok := s.live.Lookup(&target)
	if !ok {
		found := s.live.Get(ctx, &target)
		o = found.Object
		if found.Err != nil {
			return nil, request.StatusError(found.Err)
		}
	}
	resp := o.Response(time.Now())
	o.Release()
	return s.reply.present(ctx, &web.Request{Method: http.MethodGet, Path: path}, &target, resp, recipient{})
}

// revalidate asks upstream for an object, however fresh the copies of this edge and its peers are.
func (s *sharedObjects) revalidate(ctx context.Context, path string) error {
	target := s.parser.Own(path)
	target.Validate, target.NoPeer = true, true
	found := s.live.Get(ctx, &target)
	if found.Err != nil {
		return request.StatusError(found.Err)
	}
	found.Object.Release()
	return nil
}

// CachedSize implements [placement.Objects].
func (s *sharedObjects) CachedSize(path string) int64 {
	target := s.parser.Own(path)
	o, _ := s.cache.Peek(target.CacheQuery())
	if o == nil {
		return -1
	}
	defer o.Release()
	if o.Status() != http.StatusOK { // it may have come since
		return -1
	}
	if o.Len() != 0 {
		return o.Len()
	}
	size, _ := strconv.ParseInt(o.Header().Get(request.SlicesField), 10, 64) // without that field, it is empty
	return size
}

// Head implements [placement.Objects].
func (s *sharedObjects) Head(ctx context.Context, path string) (*web.Response, error) {
	return s.origins.Head(ctx, &request.Request{Target: s.parser.Own(path)})
}

// StatedSize implements [placement.Objects].
func (s *sharedObjects) StatedSize(ctx context.Context, path string) int64 {
	resp, err := s.Head(ctx, path)
	if err != nil { // the stage has counted it
		return -1
	}
	size, status := sizeOf(resp), resp.Status
	resp.Close()
	fails := status == http.StatusTooManyRequests || status >= http.StatusInternalServerError && status != http.StatusNotImplemented
	if size >= 0 || fails {
		return size
	}
	return s.FetchedSize(ctx, path)
}

// FetchedSize implements [placement.Objects].
func (s *sharedObjects) FetchedSize(ctx context.Context, path string) int64 {
	resp, err := s.FetchWhole(ctx, path)
	if err != nil { // the fetch has counted and logged it
		return -1
	}
	defer resp.Close()
	if resp.Body != nil && resp.Body.Len() < 0 {
		ended := make(chan struct{})
		defer resp.Body.Watch(math.MaxInt64, func() { close(ended) })()
		select {
		case <-ended:
		case <-ctx.Done():
		}
	}
	return sizeOf(resp)
}

func sizeOf(resp *web.Response) int64 {
	switch {
	case resp.Status == http.StatusNotFound, resp.Status == http.StatusGone:
		return 0
	case resp.Status != http.StatusOK, resp.Body == nil:
		return -1
	}
	return resp.Body.Len()
}

// isOpening reports whether a fetch has failed only because its on-demand channel is not open yet.
func isOpening(f live.Found) bool {
	if f.Err != nil {
		return presence.IsOpening(f.Err)
	}
	return f.Object.Status() == http.StatusServiceUnavailable && f.Object.Header().Get(web.OffAirField) == presence.Opening
}

// awaitOpening repeats such a fetch for a player. A cache would not wait that long.
func (s *sharedObjects) awaitOpening(ctx context.Context, r *request.Target, f live.Found) live.Found {
	var wait presence.Wait
	for isOpening(f) && r.CDNLoop == "" && wait.Again(ctx) {
		if f.Err == nil {
			f.Object.Release()
		}
		f = s.live.Get(ctx, r)
	}
	return f
}
