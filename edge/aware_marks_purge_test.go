package edge

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// What an edge has shown is not shown by another that has purged it: it is for that one
// to have heard of the purge.
func TestWhatWasPurgedIsNotShownByWhoHasShownIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lead, lag := newStudio(), newStudio()
		s := splitOf(t, Options{}, one(lead), one(lag))
		all := books(s.edges)
		pairs := []string{"Cache-Control", "max-age=1", live.PublishingField, "p1"}
		lead.list(plainList, 11, 5, pairs...)
		lag.list(plainList, 10, 5, pairs...)
		says(t, s.edges[0], plainList, 200, windowOf(11, 5))
		wait(1500 * time.Millisecond)
		all[1].purge(1)
		s.heal("e2")
		ask(t, s.edges[1].PeerHandler(), newRequest("GET", plainList, "Weir-Peer", "proof", request.NodeField, "e1", request.MarkField, "p1;16;0;11;0"))
		if g := get(t, s.edges[1], plainList); g.text == windowOf(11, 5) {
			t.Error("what was purged is shown")
		}
		if s.asked["e2e1"] == 0 {
			t.Error("who has shown it was not asked")
		}
	})
}

// A copy that was purged does not stand in for an owner that is behind.
func TestNoCopyOfAPurgedPlaylistStandsInForAnOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upstream := newStudio()
		s := splitOf(t, Options{}, one(upstream), one(upstream))
		pairs := []string{"Cache-Control", "max-age=1", live.PublishingField, "p1"}
		upstream.list(plainList, 11, 5, pairs...)
		says(t, s.edges[0], plainList, 200, windowOf(11, 5))
		wait(1500 * time.Millisecond)
		s.heal("e2")
		s.rings[0].peers["e2"].Handler = web.HandlerFunc(answering(503, "behind", request.NodeField, "e2", request.BehindField, "1", request.MarkField, "p1;9;0;4;0"))
		upstream.list(plainList, 5, 5, pairs...)
		if err := s.edges[0].Purge(cache.Purge{Scope: cache.Prefix, Value: "/"}); err != nil {
			t.Fatal(err)
		}
		says(t, s.edges[0], plainList, 200, windowOf(5, 5))
	})
}

// A playlist was purged everywhere, and upstream begins with lower numbers. That is not
// behind anything: no edge reports what it had shown before the purge.
func TestNobodyTellsOfWhatWasPurged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upstream := newStudio()
		s := splitOf(t, Options{}, one(upstream), one(upstream))
		s.heal("e2")
		upstream.list(plainList, 10, 5, "Cache-Control", "max-age=1")
		says(t, s.edges[0], plainList, 200, windowOf(10, 5))
		wait(1500 * time.Millisecond)
		upstream.list(plainList, 8, 5, "Cache-Control", "max-age=1")
		for _, e := range s.edges {
			if err := e.Purge(cache.Purge{Scope: cache.URL, Value: plainList}); err != nil {
				t.Fatal(err)
			}
		}
		says(t, s.edges[1], plainList, 200, windowOf(8, 5))
		wait(1500 * time.Millisecond)
		says(t, s.edges[0], plainList, 200, windowOf(8, 5))
		says(t, s.edges[1], plainList, 200, windowOf(8, 5))
	})
}

// An owner that is behind sends nobody to the origins without bound: what an edge asks
// there in its stead has the allowance that all have together.
func TestAnOwnerThatIsBehindDoesNotMeltTheOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		upstream := newStudio()
		s := splitOf(t, Options{Fallback: 2}, one(upstream), one(upstream))
		list := func(i int) string { return fmt.Sprintf("/%d/index.m3u8", i) }
		for i := range 40 {
			upstream.list(list(i), 11, 5, "Cache-Control", "max-age=1", live.PublishingField, "p1")
			says(t, s.edges[0], list(i), 200, windowOf(11, 5))
		}
		s.heal("e2")
		s.rings[0].heir = func(string) bool { return false }
		s.rings[0].peers["e2"].Handler = web.HandlerFunc(answering(503, "behind", request.NodeField, "e2", request.BehindField, "1", request.MarkField, "p1;15;0;10;0"))
		for range 4 {
			wait(1100 * time.Millisecond)
			upstream.total()
			for i := range 40 {
				says(t, s.edges[0], list(i), 200, windowOf(11, 5))
			}
			if n := upstream.total(); n > 4 {
				t.Errorf("the origin was asked %d times at once", n)
			}
		}
	})
}
