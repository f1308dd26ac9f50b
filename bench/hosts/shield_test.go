package hosts

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"
)

// Three zones of two edges, of which one is the shield of the others: the origin is asked once for
// each object. Then every packet between the shield and the others gets lost, without a word to
// anybody: viewers of the others wait once, for no longer than it takes to find out, nothing fails,
// and each zone asks the origin for itself until the shield is back.
func TestThreeZonesAskTheOriginOnce(test *testing.T) {
	t := recorder{test}
	needHosts(t)
	t.Parallel()
	w := build(t, plan{edges: 6, zones: 3, noRamp: true})
	c := w.encode("cam", 2, 30_000)
	a := newAudience(c)
	time.Sleep(4 * time.Second)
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
	time.Sleep(4 * time.Second)

	cut := time.Now()
	w.split(w.edges[:2], w.edges[2:])
	time.Sleep(20 * time.Second)
	healed := time.Now()
	w.heal()
	eventually(t, 3*wholeSoon, "the zones know each other", func() error {
		var errs []error
		for _, e := range w.edges {
			errs = append(errs, e.sees(len(w.edges)))
		}
		return errors.Join(errs...)
	})
	back := time.Now()
	time.Sleep(6 * time.Second)
	over.Store(true)
	a.content(w.edges...)
	c.right()
	for _, e := range w.edges[2:] {
		if a.slowest[e.name] > 4*time.Second {
			t.Errorf("a viewer of %s waited %v for a shield that is cut off", e.name, a.slowest[e.name])
		}
	}

	fetches := w.fetches()
	f := func(what string, from, to time.Time, bound int) {
		t.Helper()
		objects, most := tally(fetches, from, to)
		t.Logf("%-18s %s", what+":", times(objects))
		if most > bound || len(objects) == 0 {
			t.Errorf("%s: an object was asked for %d times, want at most %d%s", what, most, bound, dwell(fetches, from, to, bound, cut))
		}
	}
	f("with a shield", time.Time{}, cut.Add(-time.Second), 1)
	f("it is cut off", cut.Add(5*time.Second), healed.Add(-time.Second), 3)
	f("it is back", back.Add(2*time.Second), time.Now(), 1)
}
