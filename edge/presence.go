package edge

import (
	"context"
	"errors"
	"net/http"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/edge/internal/origins"
	"weir/edge/internal/request"
	"weir/internal/protocol/presence"
	"weir/internal/transport/web"
)

// newReporter returns the part that tells origins whether their on-demand channels have viewers at this edge.
func newReporter(o *Options, loop request.Loop, to *origins.Stage) *presence.Reporter {
	send := func(ctx context.Context, req *web.Request) (taken bool) {
		_ = to.TryEach(ctx, req, func(resp *web.Response) (bool, error) { // its only error is that of ctx
			taken = taken || resp.Status == http.StatusOK
			resp.Close()
			return false, nil // both origins of a pair have to know
		})
		return taken
	}
	return &presence.Reporter{Name: loop.Add(""), Send: send, Life: o.Endless.Life}
}

// A presenceStage shows the reporter what the next stage fetches.
type presenceStage struct {
	reporter *presence.Reporter
	next     request.Fetcher
}

// Fetch implements [request.Fetcher].
func (s presenceStage) Fetch(ctx context.Context, r *request.Request, prior *cache.Object) (request.Answer, error) {
	a, err := s.next.Fetch(ctx, r, prior)
	if err == nil {
		s.reporter.Fetched(r.Path, a.Response)
	}
	return a, err
}

// isOpening reports whether a fetch has failed only because its on-demand channel is not open yet.
func isOpening(f live.Found) bool {
	if f.Err != nil {
		return presence.IsOpening(f.Err)
	}
	return f.Object.Status() == http.StatusServiceUnavailable && f.Object.Header().Get(web.OffAirField) == presence.Opening
}

// awaitOpening repeats such a fetch for a player. A cache would not wait that long.
func (e *Edge) awaitOpening(ctx context.Context, r *request.Target, f live.Found) live.Found {
	var wait presence.Wait
	for isOpening(f) && r.CDNLoop == "" && wait.Again(ctx) {
		if f.Err == nil {
			f.Object.Release()
		}
		f = e.live.Get(ctx, r)
	}
	return f
}

// awaitOpeningFor is awaitOpening for as long as the viewer may watch. Their requests keep a provider's connection.
func (e *Edge) awaitOpeningFor(ctx context.Context, q *parsedRequest, f live.Found) live.Found {
	if !isOpening(f) {
		return f
	}
	admitted, stop := e.whileAdmitted(ctx, q)
	defer stop()
	f = e.awaitOpening(admitted, &q.Target, f)
	if refused, ok := errors.AsType[revocation](context.Cause(admitted)); ok && f.Err != nil {
		f.Err = refused
	}
	return f
}
