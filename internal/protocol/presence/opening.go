package presence

import (
	"context"
	"errors"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

// Opening is the value of [web.OffAirField] if an origin could hold a request no longer, but its channel may still open.
// Caches give up after 10 s, and many players at the first 503. So the server that has the player repeats the request.
const Opening = "?1;opening"

const (
	repeatFor   = 15 * time.Second // enough for two more requests that are held
	repeatAfter = 100 * time.Millisecond
)

// IsOpening reports whether an error is marked with [Opening].
func IsOpening(err error) bool {
	e, ok := errors.AsType[*web.Error](err)
	return ok && e.Header.Get(web.OffAirField) == Opening
}

// A Wait paces the repetitions of one viewer's request. The zero value is ready for use.
type Wait struct{ until time.Time }

// Again pauses, and reports whether the request is to be repeated.
func (w *Wait) Again(ctx context.Context) bool {
	if w.until.IsZero() {
		w.until = time.Now().Add(repeatFor)
	}
	return time.Now().Before(w.until) && backoff.Sleep(ctx, repeatAfter)
}

// HoldPlayers returns a handler that repeats the request of a player while next says that its channel is opening.
func HoldPlayers(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		var wait Wait
		for {
			resp, err := next.Serve(ctx, req)
			opening := IsOpening(err) || err == nil && resp.Status >= 500 && resp.Get(web.OffAirField) == Opening
			if !opening || req.Header.Has("CDN-Loop") || !wait.Again(ctx) {
				return resp, err
			}
			if err == nil {
				resp.Close()
			}
		}
	})
}
