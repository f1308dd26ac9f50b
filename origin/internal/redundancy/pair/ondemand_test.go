package pair_test

import (
	"testing"
	"time"

	"weir/origin"
)

// The leader sends its multivariant playlist once, so the follower must not take the channel for withdrawn by then.
func TestBothOriginsPlayTheFirstSegmentAfterARest(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		for i, first := range []*node{w.a, w.b, w.a, w.b} { // each opening is a handover
			opened := time.Now()
			e := fmp4.push(w, "c", i, first)
			plays := func(n *node) bool { return n.run.PublishedSince("c", opened) }
			for !plays(w.a) && !plays(w.b) && time.Since(opened) < time.Minute {
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(200 * time.Millisecond)
			is(w, "whether both origins play", plays(w.a) && plays(w.b), true)
			e.stop()
			for range 10 {
				w.a.run.Rest("c", "")
				w.b.run.Rest("c", "")
				time.Sleep(1030 * time.Millisecond)
			}
		}
	})
}
