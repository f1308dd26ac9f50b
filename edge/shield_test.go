package edge

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/internal/peers"
	"weir/internal/transport/web"
)

// far is the shield of one edge: who owns all keys there, and who does next.
type far struct {
	of    *ring // who asks, whose marks count
	names []string
	peers map[string]*ringPeer
}

func (f *far) at(place int) (peers.Peer, bool) {
	for _, name := range f.names {
		if slices.Contains(f.of.failures(), name) {
			continue
		}
		place--
		if place < 0 {
			return f.peers[name], false
		}
	}
	return nil, false
}

func (f *far) Owner(string) (peers.Peer, bool)  { return f.at(0) }
func (f *far) Second(string) (peers.Peer, bool) { return f.at(1) }

// zones makes edges of which the first n are in pairs, zones of two whose second owns
// all keys, and the others, at least one, are the shield of them all; its first owns all
// keys.
func zones(t testing.TB, n, shield int, o Options, origins ...web.Handler) ([]*Edge, []*ring) {
	t.Helper()
	edges, rings := make([]*Edge, n+shield), make([]*ring, n+shield)
	peers := map[string]*ringPeer{}
	var names []string
	for i := range edges {
		name := fmt.Sprintf("e%d", i+1)
		owner := fmt.Sprintf("e%d", i/2*2+2)
		if i >= n {
			owner = fmt.Sprintf("e%d", n+1)
			names = append(names, name)
		}
		rings[i] = &ring{self: name, owner: func(string) string { return owner }, peers: peers}
	}
	for i, r := range rings {
		each := o
		each.Node, each.Peers = r.self, r
		if i < n {
			each.Shield = &far{r, names, peers}
		}
		edges[i] = newEdge(t, each, origins...)
		peers[r.self] = &ringPeer{r.self, edges[i].PeerHandler()}
	}
	return edges, rings
}

// at spreads viewers over edges.
func at(edges []*Edge) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return edges[int(req.Remote.Port())%len(edges)].Serve(ctx, req)
	})
}

func spread(path string) func(int) *web.Request {
	return func(i int) *web.Request {
		req := newRequest("GET", path)
		req.Remote = netipPort(i)
		return req
	}
}

// Viewers of three zones request the same object: one edge asks the origin, and CDN-Loop stops no
// request on its way.
func TestShieldSendsOneOriginRequestForAllZones(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text := filmText[:200_000]
		films := (&film{text: text, tag: `"v1"`}).handler()
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(100 * time.Millisecond)
			if req.Path == "/film.mp4" {
				return films.Serve(ctx, req)
			}
			return media(ctx, req)
		}}
		edges, rings := zones(t, 4, 2, inSlices(), origin)
		for _, path := range []string{"/l/s.m4s", "/l/i.m3u8", "/l/i.m3u8?_HLS_msn=4", "/l/init.mp4", "/film.mp4"} {
			before := origin.count()
			for i, g := range crowd(at(edges), 60, spread(path)) {
				if g.Status != 200 || g.err != nil || path == "/film.mp4" && g.text != text {
					t.Fatalf("%s, viewer %d: %d, %d bytes, %v", path, i, g.Status, len(g.text), g.err)
				}
			}
			want := 1
			if path == "/film.mp4" {
				want = (len(text) + testSlice - 1) / testSlice // the first comes with the head
			}
			if n := origin.count() - before; n != want {
				t.Errorf("%s: %d origin requests, want %d", path, n, want)
			}
			for f := range origin.last().Header.All() {
				if strings.HasPrefix(f.Name, "Weir-") {
					t.Errorf("%s: the origin is told %s", path, f.Name)
				}
			}
		}
		if via := origin.last().Header.Get("CDN-Loop"); !strings.HasSuffix(via, "weir; node=e5") {
			t.Errorf("it was not the shield's owner that asked: %q", via)
		}
		for _, r := range rings {
			if len(r.failures()) > 0 {
				t.Errorf("%s blames %v", r.self, r.failures())
			}
		}
		if got := get(t, edges[1], "/l/new.m4s").Get("Cache-Status"); !strings.Contains(got, "detail=shield") {
			t.Errorf("an answer from the shield is called %q", got)
		}
	})
}

// The shield is 200 ms away and the origin is slow: no edge is marked as failed.
func TestDistantShieldIsNotTreatedAsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(8 * time.Second)
			return media(ctx, req)
		}}
		edges, rings := zones(t, 4, 2, Options{}, origin)
		for _, name := range []string{"e5", "e6"} {
			p := rings[0].peers[name]
			near := p.Handler
			p.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				time.Sleep(200 * time.Millisecond)
				return near.Serve(ctx, req)
			})
		}
		for _, path := range []string{"/l/s.m4s", "/l/i.m3u8?_HLS_msn=4"} {
			for i, g := range crowd(at(edges[:4]), 8, spread(path)) {
				if g.Status != 200 {
					t.Errorf("%s, viewer %d: %d", path, i, g.Status)
				}
			}
		}
		if n := origin.count(); n != 2 || len(rings[1].failures())+len(rings[0].failures()) > 0 {
			t.Errorf("%d origin requests, blamed %v %v", n, rings[0].failures(), rings[1].failures())
		}
		time.Sleep(time.Second) // the last who asked whether it lives
	})
}

// When the owner in the shield zone dies its successor there takes over for all zones. When the whole
// shield is dead each zone asks the origin once.
func TestFailoverWithinShield(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(dead []string, want int) {
			t.Helper()
			origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
				time.Sleep(50 * time.Millisecond)
				return media(ctx, req)
			}}
			edges, rings := zones(t, 4, 2, Options{}, origin)
			for _, name := range dead {
				rings[0].peers[name].Handler = web.HandlerFunc(unreachable)
			}
			for i, g := range crowd(at(edges[:4]), 40, spread("/l/s.m4s")) {
				if g.Status != 200 || g.err != nil {
					t.Fatalf("%v dead, viewer %d: %d %v", dead, i, g.Status, g.err)
				}
			}
			if n := origin.count(); n != want {
				t.Errorf("%v dead: %d origin requests, want %d", dead, n, want)
			}
		}
		f(nil, 1)
		f([]string{"e5"}, 1)
		f([]string{"e5", "e6"}, 2)
	})
}

// When the whole shield stops responding, as behind a firewall, viewers wait for it once, for three
// seconds. Then the circuit breaker is open until the shield responds again.
func TestShieldCircuitBreaker(t *testing.T) {
	f := func(mutes func(context.Context, *web.Request) (*web.Response, error)) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) { silentShield(t, mutes) })
	}
	f(silent)
	f(func(ctx context.Context, req *web.Request) (*web.Response, error) { // no connection comes to be
		select {
		case <-time.After(1999 * time.Millisecond):
			return unreachable(ctx, req)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	})
}

// silentShield has viewers ask while whom the shield's edges answer is up to mutes.
func silentShield(t *testing.T, mutes func(context.Context, *web.Request) (*web.Response, error)) {
	origin := &fake{answer: media}
	edges, rings := zones(t, 2, 4, Options{}, origin)
	var mu sync.Mutex
	mute := true
	for _, name := range []string{"e3", "e4", "e5", "e6"} {
		p := rings[0].peers[name]
		speaks := p.Handler
		p.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			mu.Lock()
			muted := mute
			mu.Unlock()
			if muted {
				return mutes(ctx, req)
			}
			return speaks.Serve(ctx, req)
		})
	}
	waits := func(path string) time.Duration {
		start := time.Now()
		if g := get(t, edges[0], path); g.Status != 200 {
			t.Errorf("%s: %d", path, g.Status)
		}
		return time.Since(start)
	}
	if d := waits("/l/0.m4s"); d > 3*time.Second+100*time.Millisecond || d < time.Second {
		t.Errorf("the first viewer waited %v", d)
	}
	for i := 1; i < 30; i++ {
		path := fmt.Sprintf("/l/%d.m4s", i)
		if i%3 == 0 {
			path = fmt.Sprintf("/l/i.m3u8?_HLS_msn=%d", i)
		}
		if d := waits(path); d > 10*time.Millisecond {
			t.Errorf("%s: a viewer after the first waited %v", path, d)
		}
		time.Sleep(time.Second)
		rings[1].mu.Lock()
		rings[1].failed = nil // marks on peers go by
		rings[1].mu.Unlock()
	}
	mu.Lock()
	mute = false
	mu.Unlock()
	time.Sleep(breakerProbeInterval)
	waits("/l/look.m4s")
	time.Sleep(time.Second)
	shield := counted(edges[1], "weir_edge_upstream_requests_total", "shield", "2xx")
	waits("/l/new.m4s")
	if n := counted(edges[1], "weir_edge_upstream_requests_total", "shield", "2xx") - shield; n != 1 {
		t.Errorf("it is not asked again: %v", n)
	}
}

// The shield is silent and the origin slow: the owner that finds out both is not marked as failed by its
// peers, each of which would ask the origin.
func TestPeerTimeoutCoversFailureOfShield(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(9900 * time.Millisecond)
			return media(ctx, req)
		}}
		edges, rings := zones(t, 2, 2, Options{}, origin)
		for _, name := range []string{"e3", "e4"} {
			rings[0].peers[name].Handler = web.HandlerFunc(silent)
		}
		if g := get(t, edges[0], "/l/s.m4s"); g.Status != 200 || origin.count() != 1 || len(rings[0].failures()) > 0 {
			t.Errorf("%d, %d origin requests, blamed %v", g.Status, origin.count(), rings[0].failures())
		}
	})
}

// Two zones name each other as shield: both refuse, viewers get the object at once, and each zone asks
// the origin once.
func TestMutualShieldsDoNotLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(100 * time.Millisecond)
			return media(ctx, req)
		}}
		edges, _ := zones(t, 4, 1, Options{}, origin)
		for i, e := range edges[:4] {
			e.opts.Shield.(*far).names = []string{"e4", "e3"}
			if i >= 2 {
				e.opts.Shield.(*far).names = []string{"e2", "e1"}
			}
		}
		start := time.Now()
		for i, path := range []string{"/l/s.m4s", "/l/i.m3u8", "/l/i.m3u8?_HLS_msn=4", "/l/init.mp4"} {
			for v, g := range crowd(at(edges[:4]), 40, spread(path)) {
				if g.Status != 200 || g.err != nil {
					t.Fatalf("%s, viewer %d: %d %v", path, v, g.Status, g.err)
				}
			}
			if n := origin.count(); n != 2*(i+1) {
				t.Errorf("%s: %d origin requests by two zones", path, n-2*i)
			}
		}
		if d := time.Since(start); d > time.Second {
			t.Errorf("it took %v", d)
		}
		refusals := edges[1].router.defaultRoute.reply.metrics.peers.WithLabelValues("refused")
		if n := testutil.ToFloat64(refusals); n == 0 {
			t.Error("nobody counted that it refused")
		}
	})
}

// An edge of the shield dies while it sends a body to two zones: its successor fetches the rest once for
// both, and viewers see a pause.
func TestBodyIsResumedFromNextShieldEdge(t *testing.T) {
	text := noise(100_000)
	synctest.Test(t, func(t *testing.T) {
		owner := &rotten{text: text, tag: `"v1"`, sized: true, drained: true, cuts: []int{50_000}}
		origin := &slowly{rotten{text: text, tag: `"v1"`, sized: true, drained: true, ranges: true}}
		edges, rings := zones(t, 4, 2, Options{}, origin)
		rings[0].peers["e5"].Handler = dying(owner)
		for i, g := range crowd(at(edges[:4]), 20, spread("/a.m4s")) {
			if g.text != text || g.err != nil {
				t.Fatalf("viewer %d: %d, %d bytes, %v", i, g.Status, len(g.text), g.err)
			}
		}
		if n := origin.count(); n != 1 {
			t.Errorf("the origin was asked %d times", n)
		}
		if n := counted(edges[1], "weir_edge_resumes_total", "ok") + counted(edges[3], "weir_edge_resumes_total", "ok"); n != 1 {
			t.Errorf("%v bodies went on", n) // the other zone found the owner dead
		}
	})
}
