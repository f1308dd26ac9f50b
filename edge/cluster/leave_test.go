package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
)

// In a rolling update one edge hands its share on and leaves while a new one comes to its share, and their
// names are equally long. The others must not search for the one that left, nor warn of it.
func TestLeavingWhileAnotherRampsIsNoCrash(t *testing.T) {
	tier.Long(t)
	for after := time.Duration(0); after < 400*time.Millisecond; after += 20 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			defer w.end()
			for _, n := range []string{"a", "b", "c"} {
				w.start(n, nil)
			}
			w.within(joinTime, all(3, "a", "b", "c"))
			step := func(n *node) { n.lacks.Add(10); n.tryAnnounce() }
			time.Sleep(10*time.Second + after)
			step(w.nodes["c"])
			time.Sleep(time.Second)
			step(w.nodes["b"])
			if err := w.nodes["c"].Leave(2 * time.Second); err != nil {
				t.Error(err)
			}
			w.within(2*time.Second, all(2, "a", "b"))
			if w.nodes["a"].saw(Died, "c") || w.nodes["b"].saw(Died, "c") {
				t.Errorf("%v into a round of gossip: c left, and is taken for crashed", after)
			}
		})
	}
}
