package archive_test

import (
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
)

func TestRemovingAChannelOfAPairRemovesItsArchive(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, where := range []string{"at the leader", "at the follower", "at the follower in a split"} {
		t.Run(where, func(t *testing.T) {
			inWorld(t, byMinute, func(w *world) {
				a, b := w.pair()
				w.run(3*minute, a.encoder(bench.FeedOptions{TS: true}))
				if len(w.keys("archive/packs/")) == 0 {
					t.Fatal("nothing is archived")
				}
				b.has(0, minute)
				at := b
				switch where {
				case "at the leader":
					at = a
				case "at the follower in a split":
					w.split.Store(true)
					time.Sleep(3 * time.Second)
				}
				if err := at.run.Load().Remove("c"); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * minute)
				w.split.Store(false)
				time.Sleep(6 * minute)
				if left := w.keys("archive/packs/"); len(left) > 0 {
					t.Errorf("the bucket has %q", left)
				}
				for _, n := range []*node{a, b, w.origin()} {
					n.is(w.span(0, 3*minute)+"a/index.m3u8", 404)
				}
			})
		})
	}
}
