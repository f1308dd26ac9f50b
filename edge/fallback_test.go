package edge

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// lonely makes n edges that cannot reach each other, so that each considers itself the owner of all
// keys. The first two are heirs of each key.
func lonely(t *testing.T, n int, o Options, origin web.Handler) []*Edge {
	t.Helper()
	edges, rings := cluster(t, n, owned("e1"), o, origin)
	for i, r := range rings {
		r.heir = func(string) bool { return i < 2 }
		for name, p := range r.peers {
			if name != r.self {
				p.Handler = web.HandlerFunc(unreachable)
			}
		}
	}
	return edges
}

// If no edge reaches any other, each would request every object from the origin. The owner of a key and
// its successor may; the requests of the others are rate-limited in the whole cluster.
func TestFallbackRequestsToOriginsAreRateLimited(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		const n, objects, rounds = 20, 50, 5
		origin := &fake{answer: media}
		edges := lonely(t, n, Options{Fallback: 40}, origin)
		spread := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return edges[int(req.Remote.Port())%n].Serve(ctx, req)
		})
		start := time.Now()
		served := map[int]int{}
		for round := range rounds {
			for i, g := range crowd(spread, n*objects, func(i int) *web.Request {
				req := newRequest("GET", fmt.Sprintf("/l/%d-%d.m4s", round, i/n))
				req.Remote = netipPort(i)
				return req
			}) {
				served[g.Status]++
				if g.Status == 503 && g.Get("Retry-After") == "" {
					t.Fatal("nobody is told when to come back")
				}
				if i%n < 2 && g.Status != 200 {
					t.Fatalf("an heir was refused: %d", g.Status)
				}
			}
			time.Sleep(time.Second)
		}
		took := time.Since(start)
		// Its first second is let through at once, and half a second may be waited for.
		bound := 2*rounds*objects + int(40*(took+fallbackBurst+fallbackWait).Seconds()) + n
		if origin.count() > bound || origin.count() < 2*rounds*objects+int(40*took.Seconds())/2 {
			t.Errorf("%d origin requests in %v, at most %d", origin.count(), took, bound)
		}
		if served[200] != origin.count() || served[200]+served[503] != n*rounds*objects {
			t.Errorf("%v with %d origin requests", served, origin.count())
		}
		if counted(edges[5], "weir_edge_fallbacks_total", "refused") == 0 || counted(edges[0], "weir_edge_fallbacks_total", "ok") != 0 {
			t.Error("not counted")
		}
	})
}

// A few requests pass the limit: viewers of an edge that reaches no peer notice nothing, and of many
// requests at once some wait.
func TestAFewFallbacksAreServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		edges := lonely(t, 4, Options{Fallback: 40}, origin) // 10 a second each
		start := time.Now()
		for _, g := range crowd(edges[3], 15, func(j int) *web.Request { return newRequest("GET", fmt.Sprintf("/l/%d.m4s", j)) }) {
			if g.Status != 200 {
				t.Fatalf("%d", g.Status)
			}
		}
		if d := time.Since(start); d != fallbackWait {
			t.Errorf("15 objects took %v", d)
		}
		if n := counted(edges[3], "weir_edge_fallbacks_total", "waited"); n != 5 {
			t.Errorf("%v waited", n)
		}
	})
}

// An owner that cannot get an object, because an origin is down, does not send all other edges to that
// origin without limit. Requests on behalf of a peer count for the peer.
func TestFailingOwnerDoesNotSendAllEdgesToTheOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: answering(503, "overloaded")}
		edges, rings := cluster(t, 10, owned("e1"), Options{Fallback: 10}, origin) // 1 a second each
		for _, r := range rings {
			r.heir = func(string) bool { return false } // nor is the owner, as it sees it
		}
		spread := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return edges[1+int(req.Remote.Port())%9].Serve(ctx, req)
		})
		for _, g := range crowd(spread, 1800, func(i int) *web.Request {
			req := newRequest("GET", fmt.Sprintf("/l/%d.m4s", i/9))
			req.Remote = netipPort(i)
			return req
		}) {
			if g.Status != 503 {
				t.Fatal(g.Status)
			}
		}
		if n := origin.count(); n < 200 || n > 2*200+9 {
			t.Errorf("%d origin requests for 200 objects", n)
		}
	})
}

// The limit also applies to resumed bodies: when an owner dies while it sends hundreds of bodies, not
// all of them are resumed from the origin at once.
func TestResumedBodiesCountAgainstTheFallbackLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const bodies = 8
		owner := &rotten{text: noise(50_000), tag: `"v1"`, sized: true, drained: true, cuts: slices.Repeat([]int{20_000}, bodies)}
		origin := &rotten{text: owner.text, tag: `"v1"`, sized: true, drained: true, ranges: true}
		edges, rings := cluster(t, 10, owned("owner"), Options{Fallback: 10}, origin.handler()) // 1 a second each
		rings[0].heir = func(string) bool { return false }
		h := owner.handler()
		rings[0].peers["owner"] = &ringPeer{"owner", web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Method != "GET" || req.Header.Has(request.ResumeField) {
				return unreachable(ctx, req)
			}
			resp, err := h.Serve(ctx, req)
			resp.Header.Set(request.NodeField, "owner")
			time.Sleep(time.Millisecond)
			return resp, err
		})}
		answers := make(chan got, bodies)
		for i := range bodies {
			go func() { answers <- get(t, edges[0], fmt.Sprintf("/l/%d.m4s", i)) }()
		}
		time.Sleep(200 * time.Millisecond)
		if n := origin.count(); n != 1 {
			t.Errorf("%d origin requests at once", n)
		}
		whole := 0
		for range bodies {
			if g := <-answers; g.err == nil && g.text == owner.text {
				whole++
			}
		}
		if whole < 3 || whole != origin.count() { // they try for seven seconds
			t.Errorf("%d whole bodies with %d origin requests", whole, origin.count())
		}
	})
}
