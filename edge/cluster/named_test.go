package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
)

// An edge that has shown more of a playlist is asked by its name, and an owner that
// has too much to do sends others to the next: what both are is the same on all nodes.
func TestNodesAreFoundByNameAndAsSecondOwners(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		names := []string{"a", "b", "c"}
		for _, n := range names {
			w.start(n, nil)
		}
		w.within(joinTime, all(3, names...))
		a := w.nodes["a"]
		if p := a.Named("b"); p == nil || p.Name() != "b" {
			t.Errorf("b is %v", p)
		}
		for _, name := range []string{"a", "", "nobody"} {
			if p := a.Named(name); p != nil {
				t.Errorf("%q is %v", name, p)
			}
		}
		seconds := map[string]int{}
		for i := range 60 {
			key := fmt.Sprint("/k", i)
			want := a.Owners(key, 2)[1].Name
			for _, n := range names {
				p, self := w.nodes[n].Second(key)
				got := n
				if !self {
					got = p.Name()
				}
				if got != want || self != (p == nil) {
					t.Errorf("%s: on %s %s comes second, want %s", key, n, got, want)
				}
			}
			seconds[want]++
		}
		if len(seconds) != 3 {
			t.Errorf("second owners: %v", seconds)
		}
		a.Failed("b")
		if p := a.Named("b"); p != nil {
			t.Error("b is asked although it fails")
		}
		a.Failed("c")
		for i := range 10 {
			if p, self := a.Second(fmt.Sprint("/k", i)); p != nil || self {
				t.Errorf("alone, and second is %v %v", p, self)
			}
		}
		if n := testing.AllocsPerRun(100, func() { a.Second("/k1"); a.Named("c") }); n != 0 {
			t.Errorf("%v allocations", n)
		}
	})
}
