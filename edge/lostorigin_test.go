package edge

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/internal/live"
	"weir/internal/transport/web"
	"weir/playlist"
)

// prefetching returns an edge that prefetches, and asks up for everything unless that is nil. It reaches origin b through b.
func (w *fleetWorld) prefetching(name string, up *Edge, b web.HandlerFunc) *Edge {
	o := Options{Node: name, Peers: alone(name)}
	if up != nil {
		o.Peers = &ring{self: name, owner: func(string) string { return "up" }, peers: map[string]*ringPeer{"up": {"up", up.PeerHandler()}}}
	}
	e := awareEdge(w.T, live.PlaylistsOptions{}, o, w.a, b, w.c)
	go e.RunProbes(w.ctx)
	synctest.Wait()
	return e
}

// play reloads the playlist of news and loads its newest segment, which must not fail. It returns that segment's name.
func (w *fleetWorld) play(e *Edge) (last func() string) {
	var name atomic.Value
	go func() {
		for ; w.ctx.Err() == nil; time.Sleep(700 * time.Millisecond) {
			resp, err := e.Serve(w.ctx, newRequest("GET", newsList))
			if err != nil {
				return
			}
			m, err := playlist.ParseUpdate([]byte(read(resp).text))
			if err != nil {
				w.Errorf("the playlist: %d, %v", resp.Status, err)
				return
			}
			uri := m.Segments[len(m.Segments)-1].URI
			before := name.Swap(uri)
			if before != uri {
				if resp, err = e.Serve(w.ctx, newRequest("GET", "/live/news/r/"+uri)); err == nil && read(resp).text != "bytes" {
					w.Errorf("%s is listed, and is %d or cut short", uri, resp.Status)
				}
			}
		}
	}()
	return func() string { return name.Load().(string) }
}

// The origin lists a segment or part, and dies when the edge requests that. Viewers keep the version before, and go on
// with the successor's. They play at another edge than the one that asks the origin.
func TestMediaThatDieWithTheirOriginAreNotListed(t *testing.T) {
	tier.LongIfRaced(t)
	refuse := func(o *fleetOrigin) { o.refuses.Store(true) }
	for name, c := range map[string]struct {
		at   string
		dies func(o *fleetOrigin)
	}{
		"refused": {"b-104.m4s", refuse},
		"silent":  {"b-104.m4s", func(o *fleetOrigin) { o.silent.Store(true) }},
		"within the body": {"b-104.m4s", func(o *fleetOrigin) {
			o.publish(func() { o.halts = true })
			time.AfterFunc(time.Millisecond, func() { o.silent.Store(true) })
		}},
		"a part":             {"b-104.p0.m4s", refuse},
		"beside low latency": {"b-104.m4s", refuse},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, func(w *fleetWorld) {
				var dead atomic.Bool
				b := func(ctx context.Context, req *web.Request) (*web.Response, error) {
					if strings.HasSuffix(req.Path, c.at) {
						wasDead := dead.Swap(true)
						if !wasDead {
							c.dies(w.b)
						}
					}
					return w.b.Serve(ctx, req)
				}
				up := w.prefetching("up", nil, b)
				peer := w.prefetching("peer", up, b)
				if name == "a part" || name == "beside low latency" {
					watchPair(w.ctx, w.T, peer, newsList, "")
				}
				last := w.play(peer)
				w.air(10*time.Second, w.b)
				w.air(4 * time.Second)
				for _, e := range []*Edge{up, peer} {
					listed := get(w.T, e, newsList).text
					listed, _, _ = strings.Cut(listed, "#EXT-X-PRELOAD-HINT")
					if !strings.Contains(listed, "b-103.m4s") || strings.Contains(listed, c.at) {
						w.Errorf("after the death:\n%s", listed)
					}
				}
				w.a.change(func() { w.a.next = 130 })
				w.place("news", "a")
				w.air(5*time.Second, w.a)
				want(w.T, "the last segment", last(), "a-131.m4s")
				want(w.T, "withheld", counted(up, "weir_edge_playlists_total", "withheld") > 0, true)
				if name != "a part" { // the origins of these tests list parts, but do not serve them
					want(w.T, "prefetched for the peer", counted(up, "weir_edge_prefetch_total", "for_peers") > 0, true)
				}
				want(w.T, "bytes that count as prefetched in vain", up.opts.Aware.Stats().UnwantedBytes, 0)
			})
		})
	}
}

// An origin whose media take long is alive, so its playlist waits for a quarter of a target duration and no longer.
func TestASlowOriginOfAFleetKeepsItsPlaylistsComing(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		e := w.prefetching("e", nil, func(ctx context.Context, req *web.Request) (*web.Response, error) {
			return slowWhole{w.b}.Serve(ctx, req)
		})
		w.air(1500*time.Millisecond, w.b)
		says(w.T, e, newsList, 200, "")
		next := parks(w.T, e, newsList+"?_HLS_msn=100")
		wait(time.Millisecond)
		began := time.Now()
		w.b.twin.air()
		next.got(200)
		want(w.T, "the wait", time.Since(began), 500*time.Millisecond)
		want(w.T, "withheld", counted(e, "weir_edge_playlists_total", "withheld"), 0)
	})
}

// A playlist goes on as soon as its media have arrived, also if the check of the origin takes longer. Low-latency viewers far
// from the origin would otherwise wait for a needless round trip with each part.
func TestAPlaylistDoesNotWaitForTheCheckOnceItsMediaHaveArrived(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		e := w.prefetching("e", nil, func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Method == "OPTIONS" || strings.HasSuffix(req.Path, ".m4s") {
				time.Sleep(150 * time.Millisecond)
			}
			if strings.Contains(req.Path, ".p") {
				return web.NewResponse(200, web.String("bytes"), "Cache-Control", "max-age=60"), nil
			}
			return w.b.Serve(ctx, req)
		})
		says(w.T, e, newsList, 200, "")
		next := parks(w.T, e, newsList+"?_HLS_msn=100&_HLS_part=0")
		wait(time.Millisecond)
		began := time.Now()
		w.b.twin.air()
		next.got(200)
		want(w.T, "the wait", time.Since(began), 150*time.Millisecond)
	})
}

// A rendition whose playlist is only polled, as by monitoring, costs no media.
func TestAFleetsMediaAreNotFetchedWithoutViewers(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		b := func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if strings.HasSuffix(req.Path, ".m4s") {
				w.Errorf("%s was requested", req.Path)
			}
			return w.b.Serve(ctx, req)
		}
		v := w.poll(w.prefetching("peer", w.prefetching("up", nil, b), b), newsList)
		w.air(10*time.Second, w.b)
		w.sees(v, "b", 0)
	})
}

// Viewers who arrive at any time of a move start from the cached window, without waiting for the successor.
func TestNewViewersOfAWatchedChannelDoNotWaitForItsMove(t *testing.T) {
	withFleet(t, func(w *fleetWorld) {
		const master, idle = "/live/news/master.m3u8", "/live/news/idle/index.m3u8"
		up := w.prefetching("up", nil, w.b.Serve)
		peer := w.prefetching("peer", up, w.b.Serve)
		says(w.T, peer, master, 200, "")
		w.air(54*time.Second, w.b) // the multivariant playlist is stale soon
		says(w.T, peer, idle, 200, "")
		w.play(peer)
		w.air(8*time.Second, w.b)
		w.b.silent.Store(true)
		w.a.unaware.Store(true)
		time.AfterFunc(4*time.Second, func() { w.place("news", "a") })
		waits := parks(w.T, peer, idle) // its last version is far behind
		wait(2 * live.StandInAfter)
		waits.waits()
		for end := time.Now().Add(8 * time.Second); time.Now().Before(end); wait(100 * time.Millisecond) {
			for _, path := range []string{master, newsList} {
				began := time.Now()
				g := says(w.T, peer, path, 200, "")
				if took := time.Since(began); took > 300*time.Millisecond || took > 0 && !strings.HasPrefix(g.Get("Cache-Control"), "max-age=1") {
					w.Errorf("%s came after %v, with %s", path, took, g.Get("Cache-Control"))
				}
			}
		}
		waits.got(200)
	})
}
