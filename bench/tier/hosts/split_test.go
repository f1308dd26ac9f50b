package hosts

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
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
func TestACutRingServesAndHeals(test *testing.T) {
	tier.In(test, tier.Timing)
	t := story(test)
	needHosts(t)
	w := build(t, plan{edges: 5, noRamp: true, cuts: true})
	c := w.encode("cam", 2, 30_000)
	a := newAudience(c)
	var over atomic.Bool
	for _, e := range w.edges {
		a.read(w, e, 250*time.Millisecond, &over)
	}
	before := a.follows(w, time.Time{}, 8)

	cut := time.Now()
	w.split(w.edges[:2], w.edges[2:])
	noticed := w.noticed(cut, []int{3, 3, 2, 2, 2})
	tier.AtMost(t, "until all edges have noticed the cut", noticed.Sub(cut), 2*splitFor/3)
	time.Sleep(time.Until(cut.Add(splitFor - 8*time.Second)))
	halves := noticed.Add(time.Second)
	apart := a.follows(w, halves, 10) // 8 s
	w.heal()
	tier.AtMost(t, "until the healed ring is whole", eventually(t, "the ring is whole", w.whole), wholeSoon)
	back := time.Now().Add(time.Second)
	a.follows(w, back, 8)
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
	f("before the cut", time.Time{}, before, 1)
	f("while it is noticed", before, halves, len(w.edges))
	f("cut", halves, apart, 2)
	f("while it heals", apart, back, len(w.edges))
	f("whole again", back, time.Now(), 1)
}

// noticed waits until each edge has declared dead as many others as it was cut off from, and
// returns when the last one did. It does not wait for an edge with 0.
func (w *world) noticed(cut time.Time, others []int) (last time.Time) {
	w.Helper()
	for i, e := range w.edges {
		if others[i] == 0 {
			continue
		}
		var at []time.Time
		eventually(w, e.name+" notices the cut", func() error {
			at = e.times("cluster member unreachable")
			if len(at) < others[i] {
				return fmt.Errorf("it has lost %d of the %d that it was cut off from", len(at), others[i])
			}
			return e.sees(len(w.edges) - others[i])
		})
		w.Logf("%s had noticed all after %v", e.name, at[len(at)-1].Sub(cut).Round(100*time.Millisecond))
		if at[len(at)-1].After(last) {
			last = at[len(at)-1]
		}
	}
	return last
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
