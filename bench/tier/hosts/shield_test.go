package hosts

import (
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
)

// Three zones of two edges, of which one is the shield of the others: the origin is asked once for
// each object. Then every packet between the shield and the others gets lost, without a word to
// anybody: viewers of the others wait once, for no longer than it takes to find out, nothing fails,
// and each zone asks the origin for itself until the shield is back.
func TestThreeZonesAskTheOriginOnce(test *testing.T) {
	tier.In(test, tier.Timing)
	t := story(test)
	needHosts(t)
	w := build(t, plan{edges: 6, zones: 3, noRamp: true, cuts: true})
	c := w.encode("cam", 2, 30_000)
	a := newAudience(c)
	c.goesOn(5)
	asked := w.together(a)
	objects, most := tally(w.fetches(), time.Time{}, time.Now())
	t.Logf("each of %d segments asked for in all zones at one moment: %s", asked, times(objects))
	if most > 1 || objects[1] != asked || asked < 12 {
		t.Errorf("the origin was asked %d times for one object, for %d of %d objects", most, objects[1], asked)
	}
	var over atomic.Bool
	for _, e := range w.edges {
		a.read(w, e, 250*time.Millisecond, &over)
	}
	shielded := a.follows(w, time.Time{}, 5)

	cut := time.Now()
	w.split(w.edges[:2], w.edges[2:])
	noticed := w.noticed(cut, []int{0, 0, 2, 2, 2, 2}) // the shield requests nothing of the others
	time.Sleep(time.Until(cut.Add(16 * time.Second)))
	apart := a.follows(w, noticed, 5)
	w.heal()
	eventually(t, "the zones know each other", w.whole)
	back := time.Now().Add(2 * time.Second)
	a.follows(w, back, 8)
	over.Store(true)
	a.content(w.edges...)
	c.right()
	var slowest time.Duration
	a.mu.Lock()
	for _, e := range w.edges[2:] {
		slowest = max(slowest, a.slowest[e.name])
	}
	a.mu.Unlock()
	tier.AtMost(t, "longest wait for a shield that is cut off", slowest, 4*time.Second)

	fetches := w.fetches()
	f := func(what string, from, to time.Time, bound int) {
		t.Helper()
		objects, most := tally(fetches, from, to)
		t.Logf("%-18s %s", what+":", times(objects))
		if most > bound || len(objects) == 0 {
			t.Errorf("%s: an object was asked for %d times, want at most %d%s", what, most, bound, dwell(fetches, from, to, bound, cut))
		}
	}
	f("with a shield", time.Time{}, shielded, 1)
	f("it is cut off", noticed, apart, 3)
	f("it is back", back, time.Now(), 1)
	_, most = tally(fetches, cut.Add(5*time.Second), apart)
	tier.AtMost(t, "most origin requests for a segment from 5 s after the cut", most, 3)
}
