package scale

import (
	"flag"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

var onlyHistory = flag.Bool("history", false, "TestTheHistoryOfAllEdges measures the deployment of these flags")

func measureHistory(t *testing.T, d Deployment, viewers int) (cost HistoryCost) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		var err error
		if cost, err = MeasureHistory(t.Context(), d, viewers); err != nil {
			t.Fatal(err)
		}
	})
	return cost
}

// The measured minute has each viewer's start, and its page reaches all edges. Seventy of them need relays.
func TestTheHistoryOfAllEdges(t *testing.T) {
	d, audience := forMatch(*viewers), *viewers
	if !*onlyHistory {
		d.Edges, audience = 70, 700
	}
	d.Autoscaled = (d.Edges**autoscaled + 99) / 100
	cost := measureHistory(t, d, audience)
	others := slices.Sorted(slices.Values(cost.Edges[1:]))
	t.Logf("seconds of a core in a minute: the keeper %.3f; the other %d edges %.3f at the median and %.3f at most; autoscaled ones %.3f; each shelf %.3f",
		cost.Edges[0], len(others), quantile(others, 0.5), quantile(others, 1), slices.Sorted(slices.Values(cost.Autoscaled)), cost.Shelf)
	if others[0] <= 0 || cost.Shelf <= 0 {
		t.Errorf("some work has cost nothing: %+v", cost)
	}
}

// Of two edges that want to work at the same time, each pays only for its own work.
func TestTurnsBookWorkToItsEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work = 0.1
		var busy, idle float64
		turns := new(turns)
		go turns.take(&idle)
		go func() {
			turns.take(&busy)
			for began := processSeconds(); processSeconds() < began+work; {
			}
		}()
		time.Sleep(tick)
		turns.take(new(float64))
		if busy < work || idle >= work {
			t.Errorf("the busy edge has used %g s, and the idle one %g s", busy, idle)
		}
	})
}
