package hosts

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// How long a ring is in two, and within what it has to be one again.
const (
	splitFor  = 30 * time.Second
	wholeSoon = 10 * time.Second
)

// Two of five edges are cut off from the other three for half a minute; the origin and the
// viewers reach all. Viewers notice nothing: all they ask for is answered, rightly, and no edge
// goes back behind what it served before. The origin is asked once for each object before and
// after, and once by each half in between.
func TestACutRingServesAndHeals(t *testing.T) {
	needHosts(t)
	t.Parallel()
	bestOfThree(t, cutRing)
}

func cutRing(t testing.TB) {
	w := build(t, plan{edges: 5, noRamp: true})
	c := w.encode("cam", 2, 30_000)
	a := newAudience(c)
	var over atomic.Bool
	for _, e := range w.edges {
		a.read(w, e, 250*time.Millisecond, &over)
	}
	time.Sleep(6 * time.Second)

	cut := time.Now()
	w.split(w.edges[:2], w.edges[2:])
	time.Sleep(splitFor)
	healed := time.Now()
	noticed, all := w.noticed(cut, []int{3, 3, 2, 2, 2})
	w.heal()
	whole := eventually(t, 3*wholeSoon, "the ring is whole", func() error {
		var errs []error
		for _, e := range w.edges {
			errs = append(errs, e.sees(len(w.edges)))
		}
		return errors.Join(errs...)
	})
	back := time.Now()
	if whole > wholeSoon {
		t.Errorf("whole %v after the cut was healed, want %v", whole, wholeSoon)
	}
	t.Logf("every edge sees five again %v after the cut was healed", whole.Round(10*time.Millisecond))
	time.Sleep(6 * time.Second)
	over.Store(true)
	a.content(w.edges...)
	c.right()

	fetches := w.fetches()
	f := func(what string, from, to time.Time, bound int) {
		t.Helper()
		objects, most := tally(fetches, from, to)
		t.Logf("%-22s %s", what+":", times(objects))
		if most > bound || len(objects) == 0 {
			t.Errorf("%s: an object was asked for %d times, want at most %d%s", what, most, bound, dwell(fetches, from, to, bound, cut))
		}
	}
	f("before the cut", time.Time{}, cut.Add(-time.Second), 1)
	f("while it is noticed", cut.Add(-time.Second), noticed, len(w.edges))
	if !all || healed.Sub(noticed) < splitFor/3 {
		t.Errorf("the cut was noticed after %v, want %v", noticed.Sub(cut).Round(100*time.Millisecond), 2*splitFor/3)
	}
	f("cut", noticed.Add(time.Second), healed.Add(-time.Second), 2)
	f("while it heals", healed.Add(-time.Second), back.Add(time.Second), len(w.edges))
	f("whole again", back.Add(time.Second), time.Now(), 1)
}

// noticed is when the last edge had declared dead as many others as it was cut off from; all is
// false where one has not.
func (w *world) noticed(cut time.Time, others []int) (last time.Time, all bool) {
	w.Helper()
	all = true
	for i, e := range w.edges {
		at := e.times("cluster member unreachable")
		if len(at) == 0 {
			w.Errorf("%s noticed nothing of being cut off", e.name)
		}
		if len(at) < others[i] {
			w.Logf("%s noticed %d of %d that it was cut off from", e.name, len(at), others[i])
			last, all = time.Now(), false
			continue
		}
		w.Logf("%s had noticed all after %v", e.name, at[len(at)-1].Sub(cut).Round(100*time.Millisecond))
		if at[len(at)-1].After(last) {
			last = at[len(at)-1]
		}
	}
	return last, all
}

// dwell says when, counted from the cut on, objects were asked for too often.
func dwell(all []fetch, from, to time.Time, bound int, cut time.Time) string {
	at, first := map[string][]string{}, map[string]time.Time{}
	for _, f := range all {
		if at[f.path] == nil {
			first[f.path] = f.at
		}
		at[f.path] = append(at[f.path], fmt.Sprintf("%.1fs by %s", f.at.Sub(cut).Seconds(), f.by))
	}
	var b strings.Builder
	for path, times := range at {
		if len(times) > bound && !first[path].Before(from) && first[path].Before(to) {
			fmt.Fprintf(&b, "\n%s at %s", path, strings.Join(times, ", "))
		}
	}
	return b.String()
}

// split has no packet come from one side to the other.
func (w *world) split(sides ...[]*node) {
	w.Helper()
	for i, side := range sides {
		var from []string
		for k, other := range sides {
			for _, e := range other {
				if k != i {
					from = append(from, e.addr)
				}
			}
		}
		for _, e := range side {
			w.must(rules(e.host, "ip saddr { "+strings.Join(from, ", ")+" } drop"))
		}
	}
}

// heal has all packets come.
func (w *world) heal() {
	w.Helper()
	for _, e := range w.edges {
		w.must(rules(e.host))
	}
}

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// times says how many objects the origin was asked for how often.
func times(objects map[int]int) string {
	var parts []string
	for n := 1; len(parts) < len(objects); n++ {
		if objects[n] > 0 {
			parts = append(parts, fmt.Sprintf("%d objects %d×", objects[n], n))
		}
	}
	return strings.Join(parts, ", ")
}
