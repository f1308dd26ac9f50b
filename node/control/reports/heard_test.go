package reports

import (
	"bytes"
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// A CDN has the pull key, and must not keep a dead machine from being missed.
func TestOnlyTheReportsOfMembersShowThatTheyAreThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := startNode(t, "peer", Options{})
		origin := startNode(t, "origin", polling("peer", peer))
		startNode(t, "edge", posting(origin, "shared"))
		startNode(t, "cdn", posting(origin, "pull"))
		time.Sleep(2 * interval)
		peer.dead.Store(true)
		died := time.Now()
		time.Sleep(interval)
		heard := origin.Heard()
		if len(heard) != 2 || !heard["edge"].After(died) || heard["peer"].IsZero() || heard["peer"].After(died) {
			t.Error(heard)
		}
	})
}

func TestMachinesOfAnEarlierReleaseAreNamedUntilTheyAreUpgraded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var upgraded atomic.Bool
		earlier := func(next web.Handler) web.Handler {
			return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				if upgraded.Load() {
					return next.Serve(ctx, req)
				}
				if req.Body == nil {
					return web.NewResponse(200, web.String(`{"id": "1"}`)), nil
				}
				text, _ := io.ReadAll(req.Body)
				req.Body = bytes.NewReader(bytes.ReplaceAll(text, []byte(`"marks"`), []byte(`"other"`)))
				return next.Serve(ctx, req)
			})
		}
		origin := startNode(t, "origin", polling("peer", earlier(startNode(t, "peer", Options{}))))
		startNode(t, "edge1", posting(earlier(origin), "shared"))
		startNode(t, "edge2", posting(origin, "shared"))
		for _, want := range []string{"edge1, peer", ""} {
			time.Sleep(2 * interval)
			if got := origin.Unmarking(); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			upgraded.Store(true)
		}
	})
}
