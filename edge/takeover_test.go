package edge

import (
	"testing"
	"time"

	"weir/bench/tier"
)

// The first origin of a split stalls, and the other's response waits for it in vain. Viewers then get what the
// other has by now. With what it had before the wait they would resume a segment early, and see too much twice.
func TestTheOtherOriginIsAskedAgainAfterTheWait(t *testing.T) {
	f := func(name string, then func(o *twin)) {
		t.Run(name, func(t *testing.T) {
			withPair(t, 1, func(w *pairWorld) {
				w.two.lead("b")
				w.two.change(func() { w.two.late = 40 * time.Millisecond })
				w.air(6, w.one, w.two)
				w.two.air()
				w.air(3, w.two)
				wait(50 * time.Millisecond)
				then(w.one)
				w.air(1, w.two)
				want(w.T, "the segment after the discontinuity", w.viewers[0].afterDiscontinuity(), "b-103.m4s")
			})
		})
	}
	f("it goes on holding", func(*twin) {})
	f("it stops", func(o *twin) { o.change(func() { o.refuse = true }); o.breakOff() })
}

// afterDiscontinuity returns the URI of the first segment that follows a discontinuity.
func (v *pairedViewer) afterDiscontinuity() string {
	v.mu.Lock()
	defer v.mu.Unlock()
	for _, s := range v.list.Segments {
		if s.Discontinuity {
			return s.URI
		}
	}
	return ""
}

// One origin was down for long, and is back. The other falls silent long before that backoff ends. Held
// requests move all the same, and there are more of them than the retry budget has room for.
func TestHeldRequestsMoveToAnOriginInBackoff(t *testing.T) {
	tier.Long(t)
	withPair(t, 14, func(w *pairWorld) {
		w.firstReturnsInBackoff()
		want(w.T, "healthy origins", counted(w.e, "weir_edge_origins_up"), 1)
		w.two.change(func() { w.two.mute = true })
		w.one.lead("b")
		wait(500 * time.Millisecond) // so that it holds them all
		w.air(31, w.one)
		w.all("bbbbbbbb", time.Second)
	})
}

// The same, but the other origin stops, or dies.
func TestHeldRequestsLeaveAnEndingOriginForOneInBackoff(t *testing.T) {
	tier.Long(t)
	for _, dies := range []bool{false, true} {
		withPair(t, 14, func(w *pairWorld) {
			w.firstReturnsInBackoff()
			w.two.change(func() { w.two.down, w.two.refuse = dies, !dies })
			w.two.breakOff()
			w.one.lead("b")
			w.air(32, w.one)
			w.all("bbbbbbbb", time.Second)
		})
	}
}

// firstReturnsInBackoff keeps the first origin down until its backoff is long, and brings it back.
func (w *pairWorld) firstReturnsInBackoff() {
	w.one.change(func() { w.one.down = true })
	w.one.breakOff()
	w.air(34, w.one, w.two)
	w.one.change(func() { w.one.down = false })
	w.air(2, w.one, w.two)
}
