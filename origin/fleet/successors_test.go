package fleet_test

import (
	"testing"
	"time"

	"weir/origin/fleet"
)

func TestAStoppingOriginWaitsForItsSuccessor(t *testing.T) {
	const soon, limit = 7 * time.Second, 10 * time.Second
	for _, c := range []struct {
		name   string
		offAir bool
		then   func(next *node) // happens soon
		waits  time.Duration
	}{
		{name: "until it is on air", then: func(n *node) { n.silent.Store(false) }, waits: soon},
		{name: "until it stops too", then: (*node).stop, waits: soon},
		{name: "not for ever", waits: limit},
		{name: "not for a channel that was off air", offAir: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				first := w.start("o1", fleet.Node{})
				first.silent.Store(c.offAir)
				w.add(fleet.Want{}, "news")
				next := w.start("o2", fleet.Node{})
				next.silent.Store(true)
				settle()

				onAir := first.OnAir()
				first.Leave(w.Context())
				if first.Published() != 0 {
					w.Fatal("the channel has not moved")
				}
				if c.then != nil {
					time.AfterFunc(soon, func() { c.then(next) })
				}
				began := time.Now()
				first.AwaitSuccessors(w.Context(), onAir)
				if got := time.Since(began).Round(time.Second); got != c.waits {
					w.Errorf("it waited for %v, want %v", got, c.waits)
				}
				settle()
			})
		})
	}
}
