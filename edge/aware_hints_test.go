package edge

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// play is what a low-latency player does when part i of segment n is the newest it
// has: it asks for the next version, and for what that lists.
func play(t *testing.T, e *Edge, w *tower) (list, part got) {
	n, i := w.next, w.parts
	l := parks(t, e, up(n, i))
	wait(500 * time.Millisecond)
	w.air()
	list = l.got(200)
	return list, says(t, e, fmt.Sprintf("/v/s%d.p%d.m4s", n, i), 200, fmt.Sprintf("bytes of s%d.p%d.m4s", n, i))
}

// A part is at every edge that has viewers before the playlist that lists it, and
// the origin is asked for it once.
func TestTheNextPartIsThereBeforeItsPlaylist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTower(20, 2)
		edges, _ := towerCluster(t, 5, w, Options{})
		watched := []*Edge{edges[0], edges[3]}
		for _, e := range watched {
			get(t, e, "/v/index.m3u8")
			says(t, e, "/v/s20.p1.m4s", 200, "")
			get(t, e, "/v/index.m3u8?_HLS_msn=19")
		}
		for round := range 20 {
			name := "/v/" + w.hint
			n, i := w.next, w.parts
			var lists []pending
			for _, e := range watched {
				lists = append(lists, parks(t, e, up(n, i)))
			}
			if round > 0 {
				want(t, name+" asked for before it is there", w.count(name), 1)
			}
			wait(500 * time.Millisecond)
			w.air()
			for k, e := range watched {
				lists[k].got(200)
				resp, ok := atOnce(e, newRequest("GET", name))
				if !ok && round > 0 {
					t.Fatalf("round %d: %s is not at e%d when its playlist is", round, name, 3*k+1)
				}
				if ok {
					resp.Close()
				} else {
					says(t, e, name, 200, "")
				}
			}
		}
		wait(5 * time.Second)
		for k, e := range watched {
			s := e.opts.Aware.Stats()
			if s.PrefetchedSegs < 19 || s.UnwantedSegs > 1 {
				t.Errorf("%d: %+v", k, s)
			}
		}
		if s := edges[2].opts.Aware.Stats(); s.PrefetchedSegs > 0 {
			t.Errorf("an edge without viewers fetched %d ahead", s.PrefetchedSegs)
		}
	})
}

// The edge prefetches no whole segments for a viewer who plays by parts, and nothing
// for a viewer who has left.
func TestPartsAreFetchedForThoseWhoPlayParts(t *testing.T) {
	onAir(t, func(t *testing.T, w *tower, e *Edge) {
		get(t, e, "/v/index.m3u8")
		says(t, e, "/v/s20.p1.m4s", 200, "")
		for range 20 {
			play(t, e, w)
		}
		for n := 20; n < w.next; n++ {
			want(t, "segment", w.count(fmt.Sprintf("/v/s%d.m4s", n)), 0)
		}
		before := counted(e, "weir_edge_prefetch_total", "hinted")
		if before < 18 {
			t.Errorf("%v were fetched while they were announced", before)
		}
		for range 40 { // it reads the playlist, and plays nothing
			l := parks(t, e, up(w.next, w.parts))
			wait(500 * time.Millisecond)
			w.air()
			l.got(200)
		}
		if n := counted(e, "weir_edge_prefetch_total", "hinted") - before; n > 16 {
			t.Errorf("%v were fetched after the viewer had left", n)
		}
	})
}
