package edge

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/peers"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// pressed makes five edges, of which e1 owns all keys and e2 is the second owner, before an origin that
// takes a moment, and a handler that spreads viewers over the edges from the given one on.
func pressed(t *testing.T, o Options) (edges []*Edge, rings []*ring, origin *fake, from func(int) web.Handler) {
	origin = &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
		time.Sleep(50 * time.Millisecond)
		return media(ctx, req)
	}}
	edges, rings = cluster(t, 5, owned("e1"), o, origin)
	return edges, rings, origin, func(first int) web.Handler {
		return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return edges[first+int(req.Remote.Port())%(5-first)].Serve(ctx, req)
		})
	}
}

func served(t *testing.T, h web.Handler, path string) {
	t.Helper()
	for i, g := range crowd(h, 1000, func(i int) *web.Request {
		req := newRequest("GET", path)
		req.Remote = netipPort(i)
		return req
	}) {
		if g.Status != 200 || g.err != nil {
			t.Fatalf("%s, viewer %d: %d %v", path, i, g.Status, g.err)
		}
	}
}

// sheds fails unless the edges together have counted these results of requests that an owner refused.
func sheds(t *testing.T, edges []*Edge, what map[string]int) {
	t.Helper()
	for _, result := range []string{"refused", "second", "self", "insisted"} {
		n := 0
		for _, e := range edges {
			n += int(counted(e, "weir_edge_peers_shed_total", result))
		}
		want(t, result, n, what[result])
	}
}

// An overloaded owner sends peers to the second owner for objects that it has not cached. It serves its
// own viewers. Only the two owners ask the origin, and none is marked as failed.
func TestOverloadedOwnerSendsPeersToSecondOwner(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		edges, rings, origin, from := pressed(t, Options{})
		served(t, from(0), "/l/here.m4s")
		want(t, "at ease", origin.count(), 1)
		edges[0].shared.shedder.Level.Store(peers.ShedUncachedLevel)
		served(t, from(2), "/l/s.m4s")
		want(t, "under pressure", origin.count(), 2)
		sheds(t, edges, map[string]int{"refused": 3, "second": 3})
		served(t, edges[0], "/l/s.m4s")
		want(t, "with viewers of its own", origin.count(), 3)
		served(t, edges[1], "/l/t.m4s")
		want(t, "where the next has viewers", origin.count(), 4)
		sheds(t, edges, map[string]int{"refused": 4, "second": 3, "self": 1})
		served(t, from(0), "/l/u.m4s")
		want(t, "where all have", origin.count(), 6)
		own := parks(t, edges[1], "/l/v.m4s") // the next fetches for its own viewers when it is asked
		get(t, edges[2], "/l/v.m4s")
		own.got(200)
		want(t, "where the next is fetching", origin.count(), 7)
		// What it has it serves, and playlists in any case: it alone knows all versions.
		for _, path := range []string{"/l/here.m4s", "/l/i.m3u8", "/l/i.m3u8?_HLS_msn=4"} {
			g := ask(t, edges[0].PeerHandler(), newRequest("GET", path, "Weir-Peer", "proof"))
			want(t, path, g.Status, 200)
		}
		edges[0].shared.shedder.Level.Store(peers.ShedCachedLevel)
		g := ask(t, edges[0].PeerHandler(), newRequest("GET", "/l/here.m4s", "Weir-Peer", "proof"))
		if g.Status != 503 || g.Get(request.RefusedField) != request.ReasonBusy || g.Get(request.NodeField) != "e1" {
			t.Errorf("%d %v", g.Status, g.Flatten())
		}
		want(t, "playlist", ask(t, edges[0].PeerHandler(), newRequest("GET", "/l/i.m3u8", "Weir-Peer", "proof")).Status, 200)
		for i, r := range rings {
			if n := len(r.failures()); n > 0 {
				t.Errorf("e%d marks an owner as failing", i+1)
			}
		}
	})
}

// If both owners are overloaded the first one serves peers that insist, so that not all edges ask the
// origin.
func TestOverloadSendsNoRequestsToTheOrigin(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		edges, _, origin, from := pressed(t, Options{})
		for _, e := range edges {
			e.shared.shedder.Level.Store(peers.ShedCachedLevel)
		}
		for i := range 10 {
			served(t, from(2), fmt.Sprintf("/l/s%d.m4s", i))
		}
		want(t, "origin requests for ten objects", origin.count(), 10)
		sheds(t, edges, map[string]int{"refused": 60, "second": 30, "insisted": 30})
	})
	synctest.Test(t, func(t *testing.T) { // the second cannot be reached
		edges, rings, origin, from := pressed(t, Options{})
		edges[0].shared.shedder.Level.Store(peers.ShedCachedLevel)
		for _, r := range rings {
			r.peers["e2"].Handler = web.HandlerFunc(unreachable)
		}
		served(t, from(2), "/l/s.m4s")
		want(t, "origin requests", origin.count(), 1)
		for _, r := range rings[2:] {
			want(t, "marked", r.failures(), "[e2]")
		}
	})
}

// Autoscaled edges drain at once, and the others hear of that one by one. Meanwhile they disagree on the owner, and a new
// segment must not be fetched by each edge that one of them takes for it.
func TestEdgesThatDrainLeaveNewSegmentsToTheNextOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, rings, origin, _ := pressed(t, Options{})
		served(t, edges[3], "/l/before.m4s")
		setView := func(r *ring, owner string, drained ...string) {
			r.owner = func(string) string { return owner }
			r.drained = drained
		}
		setView(rings[0], "e2", "e1")
		setView(rings[2], "e2", "e1")
		served(t, edges[4], "/l/before.m4s")
		served(t, edges[4], "/l/one.m4s")
		served(t, edges[2], "/l/one.m4s")
		want(t, "origin requests after one drain", origin.count(), 2)

		setView(rings[1], "e3", "e1", "e2")
		setView(rings[2], "e3", "e1", "e2")
		setView(rings[3], "e2", "e1")
		for _, e := range edges[2:] {
			served(t, e, "/l/two.m4s")
		}
		want(t, "origin requests after two drains", origin.count(), 4)
		for _, r := range rings {
			want(t, "marked by "+r.self, r.failures(), "[]")
		}
	})
}

// An edge may hear of the drain while its request is under way. The second owner is the first by then, and fetches alone.
func TestAnEdgeThatHearsOfADrainLateStaysWithTheNextOwner(t *testing.T) {
	for name, isHeld := range map[string]bool{"before the refusal": false, "while the next owner holds the request": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTower(20, 2)
				edges, rings := towerCluster(t, 4, w, Options{})
				asker := rings[3]
				learnOfDrain := func() {
					asker.mu.Lock()
					defer asker.mu.Unlock()
					asker.owner, asker.drained = func(string) string { return "e1" }, []string{"e2"}
				}
				says(t, edges[3], plainList, 200, "").ends(t, "s20.p1.m4s")
				rings[1].drained = []string{"e2"}
				asker.peers["e2"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
					if !isHeld {
						learnOfDrain()
					}
					return edges[1].PeerHandler().Serve(ctx, req)
				})
				w.count("")
				l := parks(t, edges[3], "/v/s20.p2.m4s")
				learnOfDrain()
				wait(1600 * time.Millisecond)
				w.air()
				want(t, "text", l.got(200).text, "bytes of s20.p2.m4s")
				want(t, "origin requests", w.count("/v/s20.p2.m4s"), 1)
				second := map[bool]int{true: 1}[isHeld]
				sheds(t, edges, map[string]int{"refused": 1, "second": second})
			})
		})
	}
}

// A draining edge relays for as long as it has viewers, and fetches nothing from the origins for that.
func TestAnEdgeThatDrainsStillRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, rings, _, _ := pressed(t, Options{})
		rings[2].drained = []string{"e3"}
		ask(t, edges[2].PeerHandler(), newRequest("GET", "/l/s.m4s", "Weir-Peer", "proof", request.TreeField, "2 e4"))
		sheds(t, edges, nil)
	})
}

// Slices of large objects are shed like other media.
func TestOverloadedOwnerShedsSlices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, _, _, _ := pressed(t, Options{SliceOver: 64 << 10, Slice: 64 << 10})
		edges[0].shared.shedder.Level.Store(peers.ShedUncachedLevel)
		pairs := []string{"Weir-Peer", "proof", request.SliceField, "bytes 65536-131071/1000000", "If-Range", `"x"`, "Range", "bytes=65536-131071"}
		g := ask(t, edges[0].PeerHandler(), newRequest("GET", "/vod/f.mp4", pairs...))
		want(t, "refused", g.Get(request.RefusedField), request.ReasonBusy)
		g = ask(t, edges[0].PeerHandler(), newRequest("GET", "/vod/f.mp4", append(pairs, request.InsistField, "1")...))
		want(t, "served who insists", g.Get(request.RefusedField), "")
	})
}

// A viewer who sends the field by which peers insist is treated like any other.
func TestViewersCannotBypassLoadShedding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, rings, origin, _ := pressed(t, Options{QueryAll: true})
		edges[0].shared.shedder.Level.Store(peers.ShedUncachedLevel)
		var told string
		was := rings[2].peers["e1"].Handler
		rings[2].peers["e1"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			told += req.Header.Get(request.InsistField)
			return was.Serve(ctx, req)
		})
		want(t, "status", get(t, edges[2], "/l/s.m4s", request.InsistField, "1").Status, 200)
		want(t, "told", told, "")
		want(t, "origin told", origin.last().Header.Has(request.InsistField), false)
	})
}

// An origin holds the request for an announced part. An edge that was sent to the second owner waits
// there in the same way, and does not mark it as failed.
func TestBlockingSegmentRequestMovesToSecondOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, rings := towerCluster(t, 3, w, Options{})
		says(t, edges[2], plainList, 200, "").ends(t, "s20.p1.m4s")
		edges[1].shared.shedder.Level.Store(peers.ShedUncachedLevel)
		w.count("")
		l := parks(t, edges[2], "/v/s20.p2.m4s")
		wait(1600 * time.Millisecond)
		l.waits()
		w.air()
		want(t, "text", l.got(200).text, "bytes of s20.p2.m4s")
		want(t, "marked", rings[2].failures(), "[]")
		want(t, "origin requests", w.count("/v/s20.p2.m4s"), 1)
		sheds(t, edges, map[string]int{"refused": 1, "second": 1})
	})
}

// An owner that fails an insistent request leaves it to the origin, also with an error that would end an ordinary one.
func TestAnInsistentRequestThatFailsGoesToTheOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, rings, origin, _ := pressed(t, Options{})
		for _, e := range edges[:2] {
			e.shared.shedder.Level.Store(peers.ShedCachedLevel)
		}
		owner := edges[0].PeerHandler()
		rings[2].peers["e1"].Handler = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Header.Has(request.InsistField) {
				return web.NewResponse(503, nil, request.NodeField, "e1", request.BehindField, "1"), nil
			}
			return owner.Serve(ctx, req)
		})
		want(t, "status", get(t, edges[2], "/l/s.m4s").Status, 200)
		want(t, "origin requests", origin.count(), 1)
	})
}

// A dead owner is tried again now and then, and so takes its keys back for a moment. A request that its successor holds
// stays there, also if it has had to insist. Otherwise each edge of the zone would ask the origin.
func TestAHeldRequestOutlastsTheTrialsOfADeadOwner(t *testing.T) {
	for _, level := range []int32{0, peers.ShedCachedLevel} {
		synctest.Test(t, func(t *testing.T) {
			const part = "/v/s20.p2.m4s"
			w := newTower(20, 2)
			edges, rings := towerCluster(t, 4, w, Options{})
			second, successor, asker := edges[0], edges[2], edges[3]
			says(t, successor, plainList, 200, "")
			says(t, asker, plainList, 200, "")
			for _, r := range rings {
				r.peers["e2"].Handler = web.HandlerFunc(unreachable)
			}
			w.count("")
			first := parks(t, successor, part)
			successor.shared.shedder.Level.Store(level)
			second.shared.shedder.Level.Store(level)
			held := parks(t, asker, part)
			for range 3 {
				rings[3].forgive()
				wait(ownerCheckInterval + time.Millisecond)
			}
			rings[3].peers["e2"].Handler = web.HandlerFunc(silent)
			rings[3].forgive()
			wait(ownerCheckInterval)
			aired := time.Now()
			w.air()
			first.got(200)
			held.got(200)
			want(t, "delay", time.Since(aired), time.Duration(0))
			want(t, fmt.Sprint("origin requests at level ", level), w.count(part), 1)
		})
	}
}

// Requests for the rest of a body are not shed: the edge would ask an origin instead.
func TestResumeRequestsAreNotShed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, _, _, _ := pressed(t, Options{})
		get(t, edges[0], "/l/s.m4s")
		edges[0].shared.shedder.Level.Store(peers.ShedCachedLevel)
		g := ask(t, edges[0].PeerHandler(), newRequest("GET", "/l/s.m4s", "Weir-Peer", "proof", request.ResumeField, "1", "Range", "bytes=4-"))
		want(t, "status", g.Status, 206)
	})
}

// An init segment is fetched again whenever it expires, so each refusal could add a request to the origin.
func TestInitSegmentsAreNotShed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		edges, _, origin, from := pressed(t, Options{})
		edges[0].shared.shedder.Level.Store(peers.ShedCachedLevel)
		served(t, from(1), "/l/init.mp4")
		want(t, "requests", origin.count(), 1)
		sheds(t, edges, nil)
	})
}
