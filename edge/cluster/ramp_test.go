package cluster

import (
	"math"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
)

// lacking returns what each node sees each node lack of its weight.
func (w *world) lacking(t *testing.T, names ...string) map[string]int {
	t.Helper()
	seen := map[string]int{}
	for i, by := range names {
		for _, m := range w.nodes[by].Members() {
			if had, ok := seen[m.Name]; i > 0 && (!ok || had != m.Lacks) {
				t.Errorf("%s sees %s lack %d, others %d", by, m.Name, m.Lacks, had)
			}
			seen[m.Name] = m.Lacks
		}
	}
	return seen
}

// owning returns which node owns each key, as all of the named see it alike.
func (w *world) owning(t *testing.T, ks []string, by ...string) []string {
	t.Helper()
	var owners []string
	for i, name := range by {
		for j, k := range ks {
			switch o := mustOwner(w.nodes[name], k); {
			case i == 0:
				owners = append(owners, o)
			case owners[j] != o:
				t.Fatalf("%s takes %s for the owner of %s, %s takes %s", by[0], owners[j], k, name, o)
			}
		}
	}
	return owners
}

// A node that joins is not asked for its whole share before it has any of it: its
// share grows step by step, all see it alike, and at each step a part of a tenth of
// what it will own moves, all of it to it.
func TestAJoiningNodesShareGrows(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		for _, name := range []string{"a", "b", "c"} {
			w.start(name, nil)
		}
		w.within(joinTime, all(3, "a", "b", "c"))
		const count = 4000
		ks := keys(count)
		before := w.owning(t, ks, "a", "b", "c")
		var ready atomic.Bool
		w.start("d", func(o *Options) { o.Ramp, o.Ready = 30*time.Second, ready.Load })
		w.within(joinTime, all(4, "a", "b", "c", "d"))
		time.Sleep(10 * time.Second)
		if now := w.owning(t, ks, "a", "b", "c", "d"); moved(now, before) != 0 {
			t.Errorf("%d keys went to a node that is not ready", moved(now, before))
		}
		ready.Store(true)
		time.Sleep(readyLook + 500*time.Millisecond) // and what gossip takes
		start := time.Now()
		for step := 1; step <= rampSteps; step++ {
			time.Sleep(time.Until(start.Add(time.Duration(step) * 3 * time.Second)))
			if lacks := w.lacking(t, "a", "b", "c", "d")["d"]; lacks != 100-10*step {
				t.Fatalf("after step %d it lacks %d %%", step, lacks)
			}
			now := w.owning(t, ks, "a", "b", "c", "d")
			w := 0.1 * float64(step)
			was := 0.1 * float64(step-1)
			want := w/(3+w) - was/(3+was)
			got := float64(moved(now, before)) / count
			if sigma := math.Sqrt(want * (1 - want) / count); math.Abs(got-want) > 5*sigma {
				t.Errorf("at step %d %.4f of the keys moved, want %.4f", step, got, want)
			}
			for i := range now {
				if now[i] != before[i] && now[i] != "d" {
					t.Fatalf("%s moved from %s to %s", ks[i], before[i], now[i])
				}
			}
			before = now
		}
	})
}

// A step that comes while the node tells something else, as that its secrets changed,
// is told after that: were it the last one, nobody would ever hear it.
func TestAStepIsToldThoughSomethingElseIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		w.start("a", nil)
		n := w.start("b", func(o *Options) { o.Ramp = 10 * time.Second })
		w.within(joinTime, all(2, "a", "b"))
		time.Sleep(9500*time.Millisecond - w.age(n))
		n.life.Lock()
		time.Sleep(time.Second)
		n.life.Unlock()
		time.Sleep(2 * time.Second)
		if lacks := w.lacking(t, "a", "b")["b"]; lacks != 0 {
			t.Errorf("it lacks %d %%", lacks)
		}
	})
}

// age is for how long a node has been there.
func (w *world) age(n *node) time.Duration { return time.Since(time.UnixMilli(n.started)) }

func moved(a, b []string) (n int) {
	for i := range a {
		if a[i] != b[i] {
			n++
		}
	}
	return n
}

// A cluster that is new as a whole has owners from its first moment on: where
// nobody has all of its share, all count in full.
func TestAClusterOfNewNodesHasOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		ramp := func(o *Options) { o.Ramp = 30 * time.Second }
		for _, name := range []string{"a", "b", "c"} {
			w.start(name, ramp)
		}
		w.within(joinTime, all(3, "a", "b", "c"))
		for i := range 40 {
			for _, m := range w.nodes["b"].Members() {
				if i < 15 && (m.Lacks == 0 || m.Why != "") {
					t.Fatalf("%s counts in full, though it lacks %d %%: %q", m.Name, m.Lacks, m.Why)
				}
				if m.Share < 0.25 || m.Share > 0.45 {
					t.Fatalf("%s has a share of %.2f while it lacks %d %%", m.Name, m.Share, m.Lacks)
				}
			}
			time.Sleep(time.Second)
		}
		for name, lacks := range w.lacking(t, "a", "b", "c") {
			if lacks != 0 {
				t.Errorf("%s still lacks %d %%", name, lacks)
			}
		}
	})
}

// A node that is to leave hands its keys on bit by bit while it still serves, and
// no key moves but from it.
func TestALeavingNodesShareShrinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		ramp := func(o *Options) { o.Ramp = 10 * time.Second }
		for _, name := range []string{"a", "b", "c"} {
			w.start(name, ramp)
		}
		w.within(joinTime, all(3, "a", "b", "c"))
		time.Sleep(15 * time.Second)
		ks := keys(2000)
		before := w.owning(t, ks, "a", "b", "c")
		w.nodes["c"].Wane(time.Second) // shorter than two steps: what Drain does at once
		time.Sleep(2 * time.Second)
		if now := w.owning(t, ks, "a", "b", "c"); moved(now, before) != 0 {
			t.Error("keys moved")
		}
		w.nodes["c"].Wane(time.Minute)     // no longer than a ramp is
		time.Sleep(500 * time.Millisecond) // for gossip
		steps := 0
		for range 10 {
			time.Sleep(time.Second)
			now := w.owning(t, ks, "a", "b", "c")
			if moved(now, before) > 0 {
				steps++
			}
			for i := range now {
				if now[i] != before[i] && before[i] != "c" {
					t.Fatalf("%s moved from %s to %s", ks[i], before[i], now[i])
				}
			}
			before = now
		}
		if steps != rampSteps || w.lacking(t, "a", "b", "c")["c"] != allWithheld {
			t.Errorf("%d steps, and at last %v", steps, w.lacking(t, "a"))
		}
		for _, o := range before {
			if o == "c" {
				t.Fatal("it still owns something")
			}
		}
		w.nodes["c"].rise()
		time.Sleep(11 * time.Second)
		if w.lacking(t, "a", "b", "c")["c"] != 0 {
			t.Error("it does not come back")
		}
		w.nodes["c"].Wane(time.Minute)
		if err := w.nodes["c"].Leave(2 * time.Second); err != nil { // in the middle of it
			t.Error(err)
		}
		w.within(2*time.Second, all(2, "a", "b"))
	})
}

// A node that is taken back from draining begins with no share, as one that joins.
func TestAShareGrowsAfterADrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		for _, name := range []string{"a", "b", "c"} {
			w.start(name, func(o *Options) { o.Ramp = 10 * time.Second })
		}
		w.within(joinTime, all(3, "a", "b", "c"))
		time.Sleep(15 * time.Second)
		ks := keys(1000)
		before := w.owning(t, ks, "a", "b", "c")
		if err := w.nodes["c"].Drain(time.Second); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Second)
		if err := w.nodes["c"].Undrain(500 * time.Millisecond); err != nil {
			t.Error(err)
		}
		time.Sleep(1800 * time.Millisecond) // a step, and gossip
		some := w.owning(t, ks, "a", "b", "c")
		if n, all := count(some, "c"), count(before, "c"); n > all/2 {
			t.Errorf("soon after it came back it owns %d keys, of %d that it had", n, all)
		}
		time.Sleep(11 * time.Second)
		if n := moved(w.owning(t, ks, "a", "b", "c"), before); n != 0 {
			t.Errorf("%d keys have not come back", n)
		}
	})
}

func count(owners []string, name string) (n int) {
	for _, o := range owners {
		if o == name {
			n++
		}
	}
	return n
}

// Who owned a key before this node did is known for a minute, at each step of a
// ramp, and only as long as it lives: it is asked for what it has.
func TestTheFormerOwnerIsKnownForAWhile(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		for _, name := range []string{"a", "b", "c"} {
			w.start(name, nil)
		}
		w.within(joinTime, all(3, "a", "b", "c"))
		time.Sleep(2 * time.Minute)
		ks := keys(1000)
		before := w.owning(t, ks, "a")
		former := func(by string) (known, wrong, none int) {
			for i, k := range ks {
				if mustOwner(w.nodes[by], k) != by {
					continue
				}
				switch p := w.nodes[by].Former(k); {
				case p == nil:
					none++
				case p.Name() == before[i]:
					known++
				default:
					wrong++
				}
			}
			return known, wrong, none
		}
		if known, wrong, _ := former("a"); known+wrong != 0 {
			t.Errorf("nothing changed, and %d keys had other owners", known+wrong)
		}
		w.start("d", func(o *Options) { o.Ramp = 10 * time.Second })
		w.within(joinTime, all(4, "a", "b", "c", "d"))
		for range 5 {
			time.Sleep(3 * time.Second)
			if known, wrong, none := former("d"); wrong > 0 || none > 0 {
				t.Errorf("of its keys %d are where they were, %d elsewhere, %d nowhere", known, wrong, none)
			}
		}
		if known, wrong, _ := former("a"); known+wrong != 0 {
			t.Errorf("d took keys, and a thinks that it got %d", known+wrong)
		}
		w.nodes["b"].kill()
		time.Sleep(20 * time.Second)
		for _, k := range ks {
			if p := w.nodes["d"].Former(k); p != nil && p.Name() == "b" {
				t.Fatal("a dead node is taken for one that can be asked")
			}
		}
		time.Sleep(2 * time.Minute)
		if known, wrong, _ := former("d"); known+wrong != 0 {
			t.Errorf("%d keys' former owners are known two minutes later", known+wrong)
		}
	})
}

// The origins are for the owner of a key and for who owns it next, whatever
// requests found out about the peers.
func TestHeirsAreTheFirstTwo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		names := []string{"a", "b", "c", "d"}
		for _, name := range names {
			w.start(name, nil)
		}
		w.within(joinTime, all(4, names...))
		for _, k := range keys(100) {
			owners := w.nodes["a"].Owners(k, 2)
			for _, name := range names {
				want := owners[0].Name == name || owners[1].Name == name
				for _, other := range names {
					if other != name {
						w.nodes[name].Failed(other)
					}
				}
				if _, self := w.nodes[name].Owner(k); !self {
					t.Fatal("a node without peers does not ask by itself")
				}
				if got := w.nodes[name].Heir(k); got != want {
					t.Fatalf("%s is heir of %s: %v, of %v", name, k, got, owners)
				}
				for _, other := range names {
					if p := w.nodes[name].peer(other); p != nil {
						w.nodes[name].succeeded(p)
					}
				}
			}
		}
	})
}

// A node that is on its own, and drains, is nobody's stand-in: its viewers are its own.
func TestALastNodeThatDrainsIsHeir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		n := w.start("a", nil)
		if err := n.Drain(time.Second); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		for _, k := range keys(10) {
			if _, self := n.Owner(k); !self || !n.Heir(k) {
				t.Fatalf("%s: owns %v, heir %v", k, self, n.Heir(k))
			}
		}
	})
}

// Twenty members that come within a second are one change: what was before them is
// still known.
func TestManyChangesAtOnceAreOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		seen := map[string]*member{}
		view := func(n int) *view {
			for _, m := range nodes(n, same) {
				m.peer = &peer{name: m.name}
				seen[m.name] = m
			}
			return newView("", "", seen)
		}
		v := view(3)
		before := v.hash
		time.Sleep(time.Hour)
		for n := 4; n < 24; n++ {
			next := view(n)
			next.rememberOwners(v, pastFor)
			v = next
			time.Sleep(10 * time.Millisecond)
		}
		if len(v.past) != 1 || v.past[0].hash != before {
			t.Errorf("%d changes are remembered", len(v.past))
		}
	})
}
