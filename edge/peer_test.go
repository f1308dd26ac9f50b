package edge

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/transport/web"
)

// Five edges, one owner: the origin gets one request, whichever edges are asked.
func TestClusterSendsOneOriginRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(50 * time.Millisecond)
			return media(ctx, req)
		}}
		edges, _ := cluster(t, 5, owned("e3"), Options{}, origin)
		spread := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return edges[int(req.Remote.Port())%5].Serve(ctx, req)
		})
		for _, path := range []string{"/l/s.m4s", "/l/i.m3u8", "/l/i.m3u8?_HLS_msn=4&_HLS_part=1"} {
			before := origin.count()
			for i, g := range crowd(spread, 10_000, func(i int) *web.Request {
				req := newRequest("GET", path)
				req.Remote = netipPort(i)
				return req
			}) {
				if g.Status != 200 || g.err != nil || g.text == "" || flat(g).Has(request.NodeField) {
					t.Fatalf("%s, viewer %d: %d %v %v", path, i, g.Status, g.err, g.Flatten())
				}
			}
			if n := origin.count() - before; n != 1 {
				t.Errorf("%s: %d origin requests", path, n)
			}
		}
		if g := get(t, edges[0], "/l/new.m4s"); g.Get("Cache-Status") != "e3; fwd=uri-miss; stored; ttl=3599; detail=origin, e1; fwd=uri-miss; stored; ttl=3599; detail=peer" {
			t.Errorf("%q", g.Get("Cache-Status"))
		}
	})
}

// An edge that does not respond is skipped at once, without waiting for gossip to notice.
func TestUnreachablePeerIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(peer func(context.Context, *web.Request) (*web.Response, error), longest time.Duration) {
			t.Helper()
			origin := &fake{answer: media}
			edges, rings := cluster(t, 2, owned("e2"), Options{}, origin)
			rings[0].peers["e2"].Handler = web.HandlerFunc(peer)
			start := time.Now()
			if g := get(t, edges[0], "/l/s.m4s"); g.Status != 200 || origin.count() != 1 {
				t.Errorf("%d, %d origin requests", g.Status, origin.count())
			}
			if d := time.Since(start); d > longest {
				t.Errorf("after %v", d)
			}
			if len(rings[0].failures()) != 1 {
				t.Error("the peer is not marked")
			}
		}
		f(unreachable, 0)
		f(silent, 2*time.Second)
		f(answering(200, "some other service at that port"), 0)
		f(answering(404, "some other service at that port"), 0)
	})
}

// When the owner dies all others ask its successor, and not the origin (CO-11).
func TestSuccessorOfDeadOwnerTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(50 * time.Millisecond)
			return media(ctx, req)
		}}
		edges, rings := cluster(t, 5, owned("e1"), Options{}, origin)
		for _, r := range rings {
			r.owner = func(string) string { // as rendezvous hashing has it
				if len(r.failed) > 0 {
					return "e2"
				}
				return "e1"
			}
			r.peers["e1"].Handler = web.HandlerFunc(unreachable)
		}
		spread := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return edges[1+int(req.Remote.Port())%4].Serve(ctx, req)
		})
		for _, g := range crowd(spread, 1000, func(i int) *web.Request {
			req := newRequest("GET", "/l/s.m4s")
			req.Remote = netipPort(i)
			return req
		}) {
			if g.Status != 200 {
				t.Fatal(g.Status)
			}
		}
		if n := origin.count(); n > 2 {
			t.Errorf("%d origin requests", n)
		}
	})
}

// When an owner vanishes, the edges that waited for it ask the next owner and not the origin. A viewer waits for two
// hanging peers at most, not for all of them in turn.
func TestViewerWaitsForTwoHangingPeersAtMost(t *testing.T) {
	for hanging, want := range map[int]struct {
		after time.Duration
		asked bool // the edge after those that hang
	}{1: {2 * time.Second, true}, 2: {4 * time.Second, false}} {
		synctest.Test(t, func(t *testing.T) {
			owners := []string{"e2", "e3", "e4"}
			edges, rings := cluster(t, 4, owned(owners[hanging]), Options{}, &fake{answer: media})
			rings[0].owner = func(string) string { return owners[len(rings[0].failed)] }
			for _, name := range owners[:hanging] {
				rings[0].peers[name].Handler = web.HandlerFunc(silent)
			}
			next, asked := rings[0].peers[owners[hanging]], false
			handler := next.Handler
			next.Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				asked = true
				return handler.Serve(ctx, req)
			})
			start := time.Now()
			if g := get(t, edges[0], "/l/s.m4s"); g.Status != 200 || time.Since(start) != want.after {
				t.Errorf("%d hang: %d after %v", hanging, g.Status, time.Since(start))
			}
			if asked != want.asked {
				t.Errorf("%d hang: the next owner was asked: %v", hanging, asked)
			}
		})
	}
}

// If a slow origin made edges mark each other as failed, each of them would send it all requests.
func TestSlowOriginDoesNotMarkPeersAsFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := func(target string, after time.Duration, want int) {
			t.Helper()
			origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
				select {
				case <-time.After(after):
					return media(ctx, req)
				case <-ctx.Done():
					return nil, context.Cause(ctx)
				}
			}}
			edges, rings := cluster(t, 3, owned("e2"), Options{}, origin)
			start := time.Now()
			for i, g := range crowd(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				return edges[int(req.Remote.Port())%3].Serve(ctx, req)
			}), 300, func(i int) *web.Request {
				req := newRequest("GET", target)
				req.Remote = netipPort(i)
				return req
			}) {
				if g.Status != want {
					t.Fatalf("%s, viewer %d: %d %q", target, i, g.Status, g.text)
				}
			}
			if d := time.Since(start); want == 200 && (d != after || origin.count() != 1) {
				t.Errorf("%s: %v and %d origin requests", target, d, origin.count())
			}
			for _, r := range rings {
				if failed := r.failures(); len(failed) != 0 {
					t.Errorf("%s: marked as failing: %v", target, failed)
				}
			}
		}
		f("/l/s.m4s", 5*time.Second, 200)
		f("/l/i.m3u8?_HLS_msn=5", 20*time.Second, 200)
		f("/l/i.m3u8?_HLS_msn=5", time.Hour, 504)
	})
}

// A peer that dies while it holds a blocking request is detected.
func TestPeerThatDiesWhileHoldingARequestIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		edges, rings := cluster(t, 2, owned("e2"), Options{}, origin)
		live, dead := edges[1].PeerHandler(), time.Now().Add(5*time.Second)
		rings[0].peers["e2"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Method == "GET" || time.Now().After(dead) {
				return silent(ctx, req)
			}
			return live.Serve(ctx, req)
		})
		start := time.Now()
		if g := get(t, edges[0], "/l/s.m4s"); g.Status != 200 || time.Since(start) > 7*time.Second || origin.count() != 1 {
			t.Errorf("%d after %v with %d origin requests", g.Status, time.Since(start), origin.count())
		}
		if failed := rings[0].failures(); len(failed) != 1 {
			t.Errorf("marked as failing: %v", failed)
		}
	})
}

// When a key gets a new owner while the old one holds a blocking request, the request moves to the new
// one.
func TestBlockingRequestMovesToNewOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		edges, rings := cluster(t, 2, owned("e2"), Options{}, origin)
		live := edges[1].PeerHandler()
		rings[0].peers["e2"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Method == "GET" {
				return silent(ctx, req)
			}
			return live.Serve(ctx, req)
		})
		time.AfterFunc(4*time.Second, func() { rings[0].Failed("e2") }) // what gossip, or another request, finds out
		start := time.Now()
		if g := get(t, edges[0], "/l/i.m3u8?_HLS_msn=5"); g.Status != 200 {
			t.Errorf("%d", g.Status)
		}
		if d := time.Since(start); d < 4*time.Second || d > 4*time.Second+ownerCheckInterval {
			t.Errorf("after %v", d)
		}
	})
}

// Two edges that each consider the other one the owner do not wait for each other, since requests of
// peers are only forwarded to the origin.
func TestEdgesThatDisagreeAboutOwnersDoNotDeadlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(100 * time.Millisecond)
			return media(ctx, req)
		}}
		next := map[string]string{"e1": "e2", "e2": "e3", "e3": "e1"}
		edges, _ := cluster(t, 3, func(self, _ string) string { return next[self] }, Options{}, origin)
		spread := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return edges[int(req.Remote.Port())%3].Serve(ctx, req)
		})
		start := time.Now()
		for _, path := range []string{"/l/s.m4s", "/l/i.m3u8?_HLS_msn=4"} {
			before := origin.count()
			for i, g := range crowd(spread, 300, func(i int) *web.Request {
				req := newRequest("GET", path)
				req.Remote = netipPort(i)
				return req
			}) {
				if g.Status != 200 || g.err != nil {
					t.Fatalf("%s, viewer %d: %d %v", path, i, g.Status, g.err)
				}
			}
			if n := origin.count() - before; n > 3 {
				t.Errorf("%s: %d origin requests, at most one an edge", path, n)
			}
		}
		if d := time.Since(start); d > 250*time.Millisecond {
			t.Errorf("it took %v", d)
		}
	})
}

// If a peer cannot reach an origin, this edge tries itself: in a partitioned cluster playback goes on
// while one half reaches the origin.
func TestEdgeAsksOriginIfOwnerCannotReachIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		edges, rings := cluster(t, 2, owned("e2"), Options{}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if strings.Contains(req.Header.Joined("CDN-Loop"), "node=e2") {
				return unreachable(ctx, req)
			}
			return origin.Serve(ctx, req)
		}))
		if g := get(t, edges[0], "/l/s.m4s"); g.Status != 200 || origin.count() != 1 {
			t.Errorf("%d", g.Status)
		}
		if len(rings[0].failures()) != 0 {
			t.Error("the peer is marked as failing, although it answers")
		}
	})
}

func TestNotFoundFromPeerIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: answering(404, "no", "Cache-Control", "max-age=2")}
		edges, _ := cluster(t, 2, owned("e2"), Options{}, origin)
		for range 3 {
			if g := get(t, edges[0], "/l/s.m4s"); g.Status != 404 {
				t.Errorf("%d", g.Status)
			}
		}
		if origin.count() != 1 {
			t.Errorf("%d origin requests", origin.count())
		}
	})
}

// A peer with a lower limits.header refuses a request that this edge accepted. The viewer is served, and
// the peer is not marked as failed.
func TestTooLongHeaderDoesNotMarkPeerAsFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		edges, rings := cluster(t, 2, owned("e2"), Options{}, origin)
		rings[0].peers["e2"].Handler = web.HandlerFunc(answering(431, "request line and header exceed 4096 bytes"))
		if g := get(t, edges[0], "/l/s.m4s"); g.Status != 200 || origin.count() != 1 {
			t.Errorf("%d, %d origin requests", g.Status, origin.count())
		}
		if n := len(rings[0].failures()); n != 0 {
			t.Errorf("marked %d times", n)
		}
	})
}

func TestPeerRequestsAreAuthenticated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _ := signer(t)
		origin := &fake{answer: media}
		edges, rings := cluster(t, 2, owned("e2"), Options{Tokens: src}, origin)
		peers := edges[1].PeerHandler()
		f := func(req *web.Request, want int, requests int) {
			t.Helper()
			g := ask(t, peers, req)
			if g.Status != want || origin.count() != requests || (g.Get(request.RefusedField) != "") != (want >= 400) || g.Get(request.NodeField) != "e2" {
				t.Errorf("%d %v, %d origin requests", g.Status, g.Header, origin.count())
			}
		}
		f(newRequest("GET", "/l/s.m4s"), 403, 0)
		f(newRequest("GET", "/l/s.m4s", "Weir-Peer", "forged"), 403, 0)
		f(newRequest("POST", "/l/s.m4s", "Weir-Peer", "proof"), 405, 0)
		f(newRequest("GET", "/l/i.m3u8?_HLS_part=1", "Weir-Peer", "proof"), 400, 0)
		f(newRequest("GET", "/l/s.m4s", "Weir-Peer", "proof", "CDN-Loop", "weir; node=e2"), 508, 0)
		f(newRequest("GET", "/l/s.m4s", "Weir-Peer", "proof"), 200, 1) // and no token
		f(newRequest("HEAD", "/l/s.m4s", "Weir-Peer", "proof"), 200, 1)
		if origin.last().Header.Has("Weir-Peer") {
			t.Error("the proof went on to the origin")
		}
		// A peer that refuses us, as with another secret, is no reason to refuse viewers.
		src.Store(nil)
		rings[1].sour = true
		if g := get(t, edges[0], "/l/other.m4s"); g.Status != 200 {
			t.Errorf("%d", g.Status)
		}
		alone := newEdge(t, Options{}, origin)
		if g := ask(t, alone.PeerHandler(), newRequest("GET", "/l/s.m4s", "Weir-Peer", "proof")); g.Status != 403 {
			t.Errorf("an edge without a cluster answers peers: %d", g.Status)
		}
	})
}

func TestPeerFailureKeepsItsStatus(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, _ := cluster(t, 2, owned("e2"), Options{}, &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
			return nil, errors.New("dial 10.0.0.7")
		}})
		g := ask(t, edges[1].PeerHandler(), newRequest("GET", "/l/s.m4s", "Weir-Peer", "proof"))
		if g.Status != 502 || g.Get(request.NodeField) != "e2" || g.Get(request.RefusedField) != "" {
			t.Errorf("%d %v", g.Status, g.Header)
		}
	})
}

// With QueryAll the error of an origin is a response like any other: it passes through peers, and each
// request reaches the origin once.
func TestOriginErrorsPassThroughPeersWithoutRetry(t *testing.T) {
	for _, status := range []int{500, 502, 503, 504} {
		origin := &fake{answer: answering(status, "oops")}
		edges, _ := cluster(t, 2, owned("e2"), Options{QueryAll: true}, origin)
		for i := 1; i <= 3; i++ {
			if g := get(t, edges[0], "/a"); g.Status != status || g.text != "oops" || origin.count() != i {
				t.Errorf("request %d: %d %q, the origin was asked %d times", i, g.Status, g.text, origin.count())
			}
		}
		origin.answer = media
		if g := get(t, edges[0], "/a"); g.Status != 200 {
			t.Errorf("%d when it is well again", g.Status)
		}
	}
}

// An edge that reads no playlists answers peers that do, and say what their playlists list.
func TestAnEdgeWithoutAwareAnswersPeersThatReadPlaylists(t *testing.T) {
	edges, _ := cluster(t, 2, owned("e2"), Options{}, &fake{answer: versioned(`"v1"`)})
	for _, path := range []string{"/a.m4s", "/a.m3u8"} {
		g := ask(t, edges[1].PeerHandler(), newRequest("GET", path, "Weir-Peer", "proof",
			request.ListedField, "1", request.MarkField, schedule.HighWaterMark{Publishing: "1", Next: 5}.String(), request.NodeField, "e1"))
		if g.text != whole {
			t.Errorf("%s: %d %q", path, g.Status, g.text)
		}
	}
}

// A caller of Get may change the request afterwards, although the cache still revalidates the stale
// response that it got.
func TestRevalidationKeepsTheRequestThatStartedIt(t *testing.T) {
	origin := &fake{answer: answering(200, whole, "ETag", `"v1"`, "Cache-Control", "max-age=0, stale-while-revalidate=60")}
	e := newEdge(t, Options{}, origin)
	get(t, e, "/a.m4s")
	header := web.NewHeader("Accept-Encoding", "identity")
	r := (&request.Target{Header: &header}).ForKey("/a.m4s")
	f := e.router.defaultRoute.viewers.live.Get(context.Background(), &r)
	r.Path = "/b.m4s"
	if f.Err != nil || f.Outcome != cache.Stale {
		t.Fatal(f.Outcome, f.Err)
	}
	f.Object.Release()
	for end := time.Now().Add(time.Minute); origin.count() < 2 && time.Now().Before(end); {
		time.Sleep(time.Millisecond)
	}
	if got := origin.last().Path; got != "/a.m4s" {
		t.Errorf("revalidated %s", got)
	}
}
