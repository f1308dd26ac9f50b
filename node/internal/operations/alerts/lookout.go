package alerts

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/problem"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/node/operations/status"
)

// askTimeout is how long an origin may take to give a sign of life.
const askTimeout = 4 * time.Second

// A Lookout finds out for an edge that no origin responds. It asks them itself, since at night no viewer's request does.
type Lookout struct {
	Origins func() map[string]web.Handler // by what a message calls them
	Speaks  func() bool                   // for its cluster

	alone atomic.Pointer[time.Time] // when the last look has found no origin; nil: it has found one
}

// Find is an [Options.Find].
func (l *Lookout) Find(ctx context.Context) (all []status.Finding, complete bool) {
	origins := l.Origins()
	if len(origins) == 0 || anyResponds(ctx, origins) {
		l.alone.Store(nil)
		return nil, true
	}
	l.alone.Store(new(time.Now()))
	names := strings.Join(slices.Sorted(maps.Keys(origins)), ", ")
	return []status.Finding{{Key: "origins", Cause: string(problem.NoOrigin),
		Text: "no origin responds (" + names + "), so this edge serves only what it has cached"}}, true
}

// StandsIn is an [Options.Deputy].
func (l *Lookout) StandsIn() bool {
	at := l.alone.Load()
	return at != nil && time.Since(*at) < 3*lookEvery && l.Speaks() // without targets nobody looks
}

func anyResponds(ctx context.Context, origins map[string]web.Handler) bool {
	ctx, cancel := context.WithTimeout(upstream.Polling(ctx), askTimeout)
	defer cancel()
	var found atomic.Bool
	var asking sync.WaitGroup
	for _, origin := range origins {
		asking.Go(func() {
			// It goes over the connections for held requests, which no transfer of media keeps busy.
			resp, err := origin.Serve(ctx, &web.Request{Method: http.MethodOptions, Path: "/", Blocks: true})
			if err != nil {
				return
			}
			defer resp.Close()
			if resp.Status < http.StatusBadGateway || resp.Status > http.StatusGatewayTimeout { // those are a proxy's
				found.Store(true)
			}
		})
	}
	asking.Wait()
	return found.Load()
}
