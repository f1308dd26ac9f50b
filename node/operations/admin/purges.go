package admin

import (
	"context"
	"net/http"
	"time"

	"weir/internal/protocol/api"
)

// defaultWait is how long a request that changes all edges waits for them unless it says so.
const defaultWait = 5 * time.Second

// A PurgeService purges caches on all edges.
type PurgeService interface {
	Purge(ctx context.Context, r *api.PurgeRequest) (api.Purge, error) // waits for the other edges until ctx is done
	Purges() []api.Purge                                               // the latest first
	Find(id string) (api.Purge, error)
}

// PurgeRoutes returns the API about purges.
func PurgeRoutes(s PurgeService) []Route {
	return []Route{
		{"purge", func(r *http.Request) (int, any, error) { return makePurge(s, r) }},
		{"listPurges", func(*http.Request) (int, any, error) { return http.StatusOK, api.Purges{Purges: s.Purges()}, nil }},
		{"getPurge", func(r *http.Request) (int, any, error) { return okWith(s.Find(r.PathValue("id"))) }},
	}
}

// makePurge answers 200 when all edges have applied it, and 202 while one has not.
func makePurge(s PurgeService, r *http.Request) (int, any, error) {
	var asked api.PurgeRequest
	if err := api.ReadBody(r, &asked); err != nil {
		return 0, nil, err
	}
	ctx, cancel, err := waitFor(r.Context(), asked.Wait)
	if err != nil {
		return 0, nil, err
	}
	defer cancel()
	p, err := s.Purge(ctx, &asked)
	return appliedStatus(p.Done), p, err
}

// appliedStatus is 200 for what all edges have applied, and 202 for what one has not.
func appliedStatus(done bool) int {
	if done {
		return http.StatusOK
	}
	return http.StatusAccepted
}

// waitFor returns a context that ends when the other edges are not to be waited for any longer.
func waitFor(ctx context.Context, asked *api.Seconds) (context.Context, context.CancelFunc, error) {
	wait := defaultWait
	if asked != nil {
		wait = asked.Duration()
	}
	if wait < 0 || wait > api.MaxPurgeWait {
		return nil, nil, api.BadRequest("wait: must be from 0 to %v seconds", api.MaxPurgeWait.Seconds())
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	return ctx, cancel, nil
}
