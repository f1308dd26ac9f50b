package edge

import (
	"context"
	"net/http"

	"weir/cache"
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
