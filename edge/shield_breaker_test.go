package edge

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// A cutShield is a zone of two edges, of which the second owns all keys, and a shield of two edges that
// can be cut off from it.
type cutShield struct {
	edges  []*Edge
	rings  []*ring
	cut    atomic.Bool  // the shield answers nothing
	checks atomic.Int64 // health checks sent to it
}

func newCutShield(t *testing.T, origin web.Handler) *cutShield {
	s := new(cutShield)
	s.edges, s.rings = zones(t, 2, 2, Options{}, origin)
	for _, name := range []string{"e3", "e4"} {
		p := s.rings[0].peers[name]
		speaks := p.Handler
		p.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Method == http.MethodOptions {
				s.checks.Add(1)
			}
			if s.cut.Load() {
				return silent(ctx, req)
			}
			return speaks.Serve(ctx, req)
		})
	}
	t.Cleanup(func() { time.Sleep(2 * time.Minute) }) // health checks end by themselves
	return s
}

// fromShield reports whether the owner gets a new object from the shield.
func (s *cutShield) fromShield(t *testing.T, path string) bool {
	t.Helper()
	before := counted(s.edges[1], "weir_edge_upstream_requests_total", "shield", "2xx")
	if g := get(t, s.edges[0], path); g.Status != 200 {
		t.Errorf("%s: %d", path, g.Status)
	}
	return counted(s.edges[1], "weir_edge_upstream_requests_total", "shield", "2xx") > before
}

// The shield comes back while an edge has nothing to fetch. The edge notices by itself, and its next
// request does not go to the origin.
func TestEdgeNoticesReturnOfShieldWithoutRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCutShield(t, &fake{answer: media})
		s.cut.Store(true)
		s.fromShield(t, "/l/0.m4s")
		time.Sleep(20 * time.Second)
		s.cut.Store(false)
		time.Sleep(2*time.Second + time.Millisecond) // a check that is pending, and the pause
		if !s.fromShield(t, "/l/1.m4s") {
			t.Error("the first request after the return of the shield went to the origin")
		}
		checks := s.checks.Load()
		time.Sleep(10 * time.Second)
		if n := s.checks.Load() - checks; n > 0 {
			t.Errorf("%d health checks of a shield that is back", n)
		}
	})
}

// An edge that nobody uses stops checking the shield after a minute, and a request starts the checks
// again.
func TestIdleEdgeStopsCheckingShield(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newCutShield(t, &fake{answer: media})
		s.cut.Store(true)
		s.fromShield(t, "/l/0.m4s")
		time.Sleep(61 * time.Second)
		checks := s.checks.Load()
		s.cut.Store(false)
		time.Sleep(time.Hour)
		if n := s.checks.Load() - checks; n > 0 {
			t.Errorf("%d health checks by an idle edge", n)
		}
		s.fromShield(t, "/l/1.m4s")
		synctest.Wait()
		if !s.fromShield(t, "/l/2.m4s") {
			t.Error("a request did not start the health checks again")
		}
	})
}

// Once one request has found the shield unreachable, those that came after it wait no longer. A viewer
// whose playlist takes two requests in a row waits for three seconds in all.
func TestPendingRequestsLeaveUnreachableShieldTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		s := newCutShield(t, origin)
		s.cut.Store(true)
		start := time.Now()
		var viewers sync.WaitGroup
		f := func(after time.Duration, path string) {
			viewers.Go(func() {
				time.Sleep(after)
				g := get(t, s.edges[0], path)
				if d := time.Since(start); g.Status != 200 || d > 3*time.Second+100*time.Millisecond {
					t.Errorf("%s: %d, %v after the first request", path, g.Status, d)
				}
			})
		}
		f(0, "/l/i.m3u8?_HLS_msn=4")
		f(500*time.Millisecond, "/l/0.m4s") // it checks the next edge of the shield when the breaker opens
		f(1100*time.Millisecond, "/l/j.m3u8")
		f(1500*time.Millisecond, "/l/k.m3u8?_HLS_msn=4")
		f(2900*time.Millisecond, "/l/1.m4s")
		viewers.Wait()
		if n := origin.count(); n != 5 {
			t.Errorf("%d origin requests for 5 objects", n)
		}
	})
}
