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

	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// A split is edges that read playlists, each before origins of its own, in a ring that is cut and fixed.
type split struct {
	edges []*Edge
	rings []*ring
	owner string                    // of all keys; "": each edge is on its own
	cut   map[string]bool           // edges that nobody reaches
	mu    sync.Mutex                // guards what follows
	asked map[string]int            // by who asks whom, as "e1e2", and that and for what
	last  map[string]request.Target // their last question
	said  map[string]string         // the mark of that answer
}

// splitOf makes edges e1, e2, ... each before its origins.
func splitOf(t *testing.T, o Options, origins ...[]web.Handler) *split {
	s := &split{cut: map[string]bool{}, asked: map[string]int{}, last: map[string]request.Target{}, said: map[string]string{}}
	for i, own := range origins {
		self := fmt.Sprintf("e%d", i+1)
		r := &ring{self: self, peers: map[string]*ringPeer{}, owner: func(string) string {
			if s.owner == "" {
				return self
			}
			return s.owner
		}}
		each := o
		each.Node, each.Peers, each.Ledger = self, r, &lateLedger{}
		s.rings, s.edges = append(s.rings, r), append(s.edges, awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, each, own...))
	}
	for _, r := range s.rings {
		for i, e := range s.edges {
			name := fmt.Sprintf("e%d", i+1)
			r.peers[name] = &ringPeer{name, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				if s.cut[name] || s.cut[r.self] {
					return unreachable(ctx, req)
				}
				s.mu.Lock()
				s.asked[r.self+name]++
				s.asked[r.self+name+" "+req.Path]++
				s.last[r.self+name] = request.Target{Path: req.Path, Query: req.Query, Header: &req.Header}
				s.mu.Unlock()
				resp, err := e.PeerHandler().Serve(ctx, req)
				if err == nil {
					s.mu.Lock()
					defer s.mu.Unlock()
					s.said[r.self+name] = resp.Get(request.MarkField)
				}
				return resp, err
			})}
		}
	}
	return s
}

// heal joins what was cut; everything is owned by the named edge from now on.
func (s *split) heal(owner string) {
	s.owner = owner
	clear(s.cut)
	for _, r := range s.rings {
		r.failed = nil
	}
}

func one(h ...web.Handler) []web.Handler { return h }

const plainList = "/v/index.m3u8"

// Two edges, each before an origin, in a ring that was split. One origin lags. When
// the ring is whole again the owner, which has the origin that lags, is asked by one
// that has shown more: from then on its own viewers, too, see nothing less, although
// what it keeps is fresh. It gets what was shown from who has shown it.
func TestAnOwnerShowsNothingOlderThanWhoAsksItHasShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, lag := newStudio(), newStudio()
		s := splitOf(t, Options{}, one(lead), one(lag))
		list := func(of *studio, last int) {
			of.list(plainList, last-4, 5, "Cache-Control", "max-age=1", live.PublishingField, "p1", "ETag", fmt.Sprintf(`"%d"`, last))
		}
		list(lead, 15)
		list(lag, 14)
		says(t, s.edges[0], plainList, 200, windowOf(11, 5))
		wait(1500 * time.Millisecond)
		says(t, s.edges[1], plainList, 200, windowOf(10, 5))
		says(t, s.edges[1], plainList+"?_HLS_skip=YES", 200, windowOf(10, 5))
		s.heal("e2")
		lead.total()
		lag.total()
		wait(10 * time.Millisecond)
		says(t, s.edges[0], plainList, 200, windowOf(11, 5))
		want(t, "the lagging origin was asked", lag.total(), 1)
		want(t, "the other", lead.total(), 0)
		want(t, "the one that has shown it", s.asked["e2e1"], 1)
		says(t, s.edges[1], plainList, 200, windowOf(11, 5))
		says(t, s.edges[1], plainList+"?_HLS_skip=YES", 200, windowOf(11, 5))
		says(t, s.edges[1], plainList+"?_HLS_msn=13", 200, windowOf(11, 5))
		want(t, "told", s.said["e1e2"], "p1;16;0;11;0")
		// The lagging origin never catches up, and nobody sees that.
		for last := 16; last < 22; last++ {
			wait(2 * time.Second)
			list(lead, last)
			list(lag, last-1)
			says(t, s.edges[0], plainList, 200, "")
			g := says(t, s.edges[1], plainList, 200, "")
			h := says(t, s.edges[0], plainList, 200, "")
			if g.text < windowOf(last-5, 5) || h.text < g.text {
				t.Errorf("segment %d: %q then %q", last, g.text, h.text)
			}
		}
	})
}

// Nobody can be asked for what was shown. Better nothing for three target durations
// than less; and then better less than nothing.
func TestWhatCannotBeShownIsWaitedForThreeTargetDurations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lag := newStudio()
		s := splitOf(t, Options{}, one(newStudio()), one(lag))
		s.heal("e2")
		lag.list(plainList, 10, 5, "Cache-Control", "max-age=1, stale-if-error=60", live.PublishingField, "p1")
		says(t, s.edges[1], plainList, 200, windowOf(10, 5))
		s.rings[1].peers = nil
		peer := func() got {
			return ask(t, s.edges[1].PeerHandler(), newRequest("GET", plainList, "Weir-Peer", "proof", request.NodeField, "e1", request.MarkField, "p1;16;0;11;0"))
		}
		g := peer()
		if g.Status != 503 || g.Get(request.BehindField) == "" || g.Get(request.MarkField) != "p1;15;0;10;0" {
			t.Errorf("%d %v", g.Status, g.Flatten())
		}
		lag.total()
		for range 59 {
			says(t, s.edges[1], plainList, 503, "")
			says(t, s.edges[1], plainList, 503, "", "Accept-Encoding", "gzip")
			wait(100 * time.Millisecond)
		}
		if n := lag.total(); n > 40 {
			t.Errorf("the origin was asked %d times in 6 s", n)
		}
		wait(700 * time.Millisecond)
		says(t, s.edges[1], plainList, 200, windowOf(10, 5))
		peer()
		says(t, s.edges[1], plainList, 200, windowOf(10, 5))
		lag.list(plainList, 11, 5, "Cache-Control", "max-age=1", live.PublishingField, "p1")
		wait(1100 * time.Millisecond)
		says(t, s.edges[1], plainList, 200, windowOf(11, 5))
		// A number that cannot be is nothing to wait for.
		ask(t, s.edges[1].PeerHandler(), newRequest("GET", plainList, "Weir-Peer", "proof", request.NodeField, "e1", request.MarkField, "p1;1152921504606846;0;11;0"))
		says(t, s.edges[1], plainList, 200, windowOf(11, 5))
	})
}

// An owner whose only origin lags says so, and those who ask it show their own copy;
// after a target duration each asks its own origins, since these may be others.
func TestAnOwnerThatIsBehindIsNotAskedInVain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, lag := newStudio(), newStudio()
		s := splitOf(t, Options{}, one(lead), one(lag), one(lead))
		pairs := []string{"Cache-Control", "max-age=1", live.PublishingField, "p1"}
		lead.list(plainList, 11, 5, pairs...)
		lag.list(plainList, 10, 5, pairs...)
		says(t, s.edges[0], plainList, 200, windowOf(11, 5))
		says(t, s.edges[1], plainList, 200, windowOf(10, 5))
		wait(1500 * time.Millisecond)
		s.heal("e2")
		s.rings[1].peers = nil // it does not get at what was shown
		lead.total()
		for range 15 {
			says(t, s.edges[0], plainList, 200, windowOf(11, 5))
			wait(100 * time.Millisecond)
		}
		want(t, "the other origin", lead.total(), 0)
		lead.list(plainList, 12, 5, pairs...)
		wait(2 * time.Second)
		says(t, s.edges[0], plainList, 200, windowOf(12, 5))
		// One that has nothing of its own to show asks its origins at once.
		says(t, s.edges[2], plainList, 200, windowOf(12, 5))
		if n := lead.total(); n < 2 || n > 4 {
			t.Errorf("the other origin was asked %d times", n)
		}
		if n := len(slices.Concat(s.rings[0].failures(), s.rings[2].failures())); n != 0 {
			t.Error("the owner is marked as failing, although it answers")
		}
	})
}

// An edge before two origins, one of which lags, is asked by one that has seen more:
// it finds the other origin.
func TestAnOwnerThatLagsAsksAnotherOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newStudio(), newStudio()
		s := splitOf(t, Options{}, one(second), one(first, second))
		pairs := []string{"Cache-Control", "max-age=1", live.PublishingField, "p1"}
		first.list(plainList, 10, 5, pairs...)
		second.list(plainList, 12, 5, pairs...)
		says(t, s.edges[0], plainList, 200, windowOf(12, 5))
		says(t, s.edges[1], plainList, 200, windowOf(10, 5))
		s.heal("e2")
		wait(1100 * time.Millisecond)
		says(t, s.edges[0], plainList, 200, windowOf(12, 5))
		says(t, s.edges[1], plainList, 200, windowOf(12, 5))
		want(t, "who has shown it was asked", s.asked["e2e1"], 0)
		// And it tells one that comes anew what the least is.
		g := ask(t, s.edges[1].PeerHandler(), newRequest("GET", plainList, "Weir-Peer", "proof"))
		want(t, "mark", g.Get(request.MarkField), "p1;17;0;12;0")
	})
}

// Whatever a peer answers about a playlist says how far that is there, and whoever
// hears it shows no less: also where the answer is that nothing has changed, that
// there is no such version, or that nobody can say.
func TestEveryAnswerAboutAPlaylistTellsHowFarItIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upstream := newStudio()
		s := splitOf(t, Options{}, one(upstream))
		e := s.edges[0]
		pairs := []string{"Cache-Control", "max-age=1", live.PublishingField, "p1"}
		upstream.list(plainList, 10, 5, append(pairs, "ETag", `"14"`)...)
		upstream.cut("/v", 10, 5, "Cache-Control", "max-age=3600")
		f := func(target string, status int, mark string, pairs ...string) {
			t.Helper()
			g := ask(t, e.PeerHandler(), newRequest("GET", target, append(pairs, "Weir-Peer", "proof")...))
			if g.Status != status || g.Get(request.MarkField) != mark {
				t.Errorf("%s: %d, mark %q, want %d, %q", target, g.Status, g.Get(request.MarkField), status, mark)
			}
		}
		f("/w/index.m3u8", 404, "")
		f(plainList, 200, "p1;15;0;10;0")
		f(plainList, 304, "p1;15;0;10;0", "If-None-Match", `"14"`)
		f("/v/seg14.ts", 200, "")
		upstream.mu.Lock()
		upstream.files[plainList+"?_HLS_msn=19"] = web.NewResponse(404, web.String("no"), "Cache-Control", "max-age=1")
		upstream.files[plainList+"?_HLS_msn=17"] = web.NewResponse(503, web.String("no"), "Cache-Control", "no-store")
		upstream.mu.Unlock()
		f(plainList+"?_HLS_msn=19", 404, "p1;15;0;10;0")
		f(plainList+"?_HLS_msn=17", 503, "p1;15;0;10;0")
		f("/v/nothing.ts", 404, "")
		upstream.list("/odd/index.m3u8", 10, 5, "Cache-Control", "max-age=1", live.PublishingField, "a;b")
		f("/odd/index.m3u8", 200, "")
	})
	for status, answer := range map[int]*web.Response{
		304: web.NewResponse(304, nil), 404: web.NewResponse(404, web.String("no")), 503: web.NewResponse(503, web.String("no"), "Retry-After", "1"),
	} {
		synctest.Test(t, func(t *testing.T) {
			upstream := newStudio()
			s := splitOf(t, Options{}, one(upstream), one(upstream))
			upstream.list(plainList, 10, 5, "Cache-Control", "max-age=1, stale-if-error=60", live.PublishingField, "p1", "ETag", `"14"`)
			says(t, s.edges[0], plainList, 200, windowOf(10, 5))
			wait(1100 * time.Millisecond)
			s.heal("e2")
			said := answer
			s.rings[0].peers["e2"].Handler = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
				resp := &web.Response{Status: said.Status, Header: said.Header.Clone(), Body: said.Body}
				resp.Header.Add(request.NodeField, "e2")
				resp.Header.Add(request.MarkField, "p1;16;0;11;0")
				said = web.NewResponse(503, web.String("no"))
				return resp, nil
			})
			target := plainList
			if status == 404 {
				target += "?_HLS_msn=15"
			}
			upstream.drop(plainList)
			if g := get(t, s.edges[0], target); g.Status == 200 {
				t.Errorf("%d: what is older is shown at once: %q", status, g.text)
			}
			if counted(s.edges[0], "weir_edge_marks_total", "raised") == 0 && status != 503 {
				t.Errorf("%d: it was not heard", status)
			}
			if g := get(t, s.edges[0], plainList); g.Status == 200 && status != 503 {
				t.Errorf("%d: what is older is shown: %q", status, g.text)
			}
		})
	}
}

// Marks are between edges. Neither viewers nor origins are told, or believed.
func TestMarksAreBetweenEdges(t *testing.T) {
	for _, all := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			upstream := newStudio()
			var leaked []string
			spy := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				for field := range req.Header.All() {
					if strings.HasPrefix(strings.ToLower(field.Name), "weir-") {
						leaked = append(leaked, field.Name)
					}
				}
				return upstream.Serve(ctx, req)
			})
			s := splitOf(t, Options{QueryAll: all}, one(spy, upstream), one(spy, upstream))
			s.heal("e2")
			lie := []string{request.MarkField, "p1;20;0;11;0", request.BehindField, "1", request.NodeField, "e2", request.ShownField, "1"}
			for last := 14; last < 18; last++ {
				upstream.list(plainList, last-4, 5, append(lie[:6:6], "Cache-Control", "max-age=1", live.PublishingField, "p1")...)
				for _, e := range s.edges {
					for _, target := range []string{plainList, plainList + "?_HLS_msn=14", plainList + "?_HLS_skip=YES"} {
						g := says(t, e, target, 200, windowOf(last-4, 5), lie...)
						for field := range flat(g).All() {
							if name := field.Name; strings.HasPrefix(name, "Weir-") && name != live.PublishingField {
								t.Errorf("a viewer is told %s: %s", name, field.Value)
							}
						}
					}
					if counted(e, "weir_edge_marks_total") != 0 {
						t.Error("a stranger is believed")
					}
				}
				wait(2 * time.Second)
			}
			s.cut["e2"] = true
			says(t, s.edges[0], plainList, 200, "")
			if len(leaked) > 0 {
				t.Errorf("the origin was told %v", leaked)
			}
			if q := s.last["e1e2"]; q.Header.Get(request.MarkField) == "" || q.Header.Get(request.NodeField) != "e1" {
				t.Errorf("the owner was not told: %v", q.Header)
			}
		})
	}
}

// Three edges of which two are cut off play on; with low latency too. When they
// are back no viewer's playlist goes back, whichever edge they go to, and a viewer who requests a
// version by its number gets it at once.
func TestAHealedRingShowsWhatItsPartsHaveShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, lag := newTower(20, 2), newTower(20, 0)
		s := splitOf(t, Options{}, one(lead), one(lag), one(lag))
		says(t, s.edges[0], plainList, 200, "").ends(t, "s20.p1.m4s")
		says(t, s.edges[1], plainList, 200, "").ends(t, "s19.m4s")
		says(t, s.edges[2], plainList, 200, "").ends(t, "s19.m4s")
		says(t, s.edges[2], up(19, 3), 200, "").ends(t, "s19.m4s")
		s.heal("e2")
		l := parks(t, s.edges[0], up(20, 2))
		if text := s.last["e1e2"].Header.Get(request.MarkField); text != "e1;20;2;12;0" {
			t.Errorf("told %q", text)
		}
		says(t, s.edges[1], plainList, 200, "").ends(t, "s20.p1.m4s")
		says(t, s.edges[1], up(19, 2), 200, "").ends(t, "s20.p1.m4s")
		says(t, s.edges[2], plainList, 200, "") // of which nobody has told it yet, while that is fresh
		wait(1100 * time.Millisecond)
		says(t, s.edges[2], plainList, 200, "").ends(t, "s20.p1.m4s")
		says(t, s.edges[2], up(19, 3), 200, "").ends(t, "s20.p1.m4s")
		lag.air()
		lag.air()
		says(t, s.edges[1], plainList, 200, "").ends(t, "s20.p1.m4s")
		lag.air()
		l.got(200).ends(t, "s20.p2.m4s")
		for _, e := range s.edges {
			says(t, e, up(20, 2), 200, "").ends(t, "s20.p2.m4s")
		}
	})
}

// The answer to a question for a version by its number may have been overtaken by the
// next one. Who asks so has seen neither.
func TestAVersionThatWasAskedForByItsNumberIsShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := splitOf(t, Options{}, one(newTower(20, 2)), one(newTower(20, 2)))
		e := s.edges[1]
		s.rings[1].peers = nil
		s.heal("e2")
		says(t, e, plainList, 200, "").ends(t, "s20.p1.m4s")
		ask(t, e.PeerHandler(), newRequest("GET", plainList, "Weir-Peer", "proof", request.NodeField, "e1", request.MarkField, "e1;20;3;12;0"))
		says(t, e, plainList, 503, "")
		says(t, e, up(20, 1), 200, "").ends(t, "s20.p1.m4s")
		says(t, e, plainList, 503, "")
	})
}

// In normal play marks cost no origin anything: three edges, one owner, each version
// of a playlist is asked for once.
func TestMarksCostOriginsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upstream := newStudio()
		s := splitOf(t, Options{}, one(upstream), one(upstream), one(upstream))
		s.heal("e2")
		for i := range 60 {
			upstream.list(plainList, 10+i, 5, "Cache-Control", "max-age=2", live.PublishingField, "p1", "ETag", fmt.Sprintf(`"%d"`, i))
			for _, e := range s.edges {
				for _, coding := range []string{"gzip", "identity"} {
					says(t, e, plainList, 200, windowOf(10+i, 5), "Accept-Encoding", coding)
				}
			}
			wait(2 * time.Second)
		}
		want(t, "plain", upstream.total(), 60)
		want(t, "asked back", s.asked["e2e1"]+s.asked["e2e3"], 0)
	})
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 0)
		s := splitOf(t, Options{}, one(w), one(w), one(w))
		s.heal("e2")
		for _, e := range s.edges {
			says(t, e, plainList, 200, "")
		}
		w.count("")
		for range 100 {
			var waiting []pending
			for _, e := range s.edges {
				waiting = append(waiting, parks(t, e, up(w.next, w.parts)), parks(t, e, up(w.next, w.parts)+"&_HLS_skip=YES"))
			}
			wait(500 * time.Millisecond)
			w.air()
			for _, l := range waiting {
				l.got(200)
			}
		}
		want(t, "low latency: whole and as updates", w.count(""), 200)
		want(t, "asked back", s.asked["e2e1"]+s.asked["e2e3"], 0)
		want(t, "they were told", s.last["e1e2"].Header.Has(request.MarkField), true)
	})
}

// However many viewers of one edge want an object, whole or in pieces, gzipped or not,
// at once or one after the other, its owner is asked for it once, and not again while it
// is kept. A playlist is asked for once in each coding: upstream may tell them apart.
func TestAnEdgeAsksAnOwnerOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upstream := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(20 * time.Millisecond)
			resp, err := media(ctx, req)
			if strings.HasSuffix(req.Path, ".m3u8") {
				resp.Header.Set("Cache-Control", "max-age=60")
				resp.Header.Add("Vary", "Accept-Encoding")
			}
			return resp, err
		})
		s := splitOf(t, Options{}, one(upstream), one(upstream))
		s.heal("e2")
		for range 3 {
			for _, path := range []string{"/l/s.m4s", "/l/init.mp4", "/l/i.m3u8"} {
				for i, g := range crowd(s.edges[0], 400, func(i int) *web.Request {
					req := newRequest("GET", path)
					if i%2 == 0 {
						req.Header.Set("Accept-Encoding", "gzip")
					}
					switch i % 5 {
					case 0:
						req.Header.Set("Range", "bytes=2-5")
					case 1:
						req.Header.Set("Range", "bytes=0-")
					case 2:
						req.Method = "HEAD"
					case 3:
						req.Header.Set("If-None-Match", `"other"`)
					}
					return req
				}) {
					if g.Status != 200 && g.Status != 206 || g.err != nil {
						t.Fatalf("%s, viewer %d: %d %v", path, i, g.Status, g.err)
					}
				}
			}
			wait(100 * time.Millisecond)
		}
		want(t, "a segment", s.asked["e1e2 /l/s.m4s"], 1)
		want(t, "an init segment", s.asked["e1e2 /l/init.mp4"], 1)
		want(t, "a playlist in two codings", s.asked["e1e2 /l/i.m3u8"], 2)
	})
	synctest.Test(t, func(t *testing.T) { // low latency: what is waited for, and what is announced
		w := newTower(20, 2)
		s := splitOf(t, Options{}, one(w), one(w))
		s.heal("e2")
		get(t, s.edges[0], plainList)
		clear(s.asked)
		var waiting []pending
		for range 50 {
			waiting = append(waiting, parks(t, s.edges[0], up(20, 2)), parks(t, s.edges[0], "/v/s20.p2.m4s"))
		}
		wait(300 * time.Millisecond)
		w.air()
		for _, l := range waiting {
			l.got(200)
		}
		for range 50 {
			says(t, s.edges[0], up(20, 2), 200, "")
			says(t, s.edges[0], up(20, 1), 200, "")
			says(t, s.edges[0], "/v/s20.p2.m4s", 200, "")
		}
		want(t, "a version", s.asked["e1e2 "+plainList], 1)
		want(t, "a part", s.asked["e1e2 /v/s20.p2.m4s"], 1)
	})
}
