package cluster

import (
	"testing"
	"testing/synctest"
	"time"
)

// All zones ask the same edge of the shield for a key, the one that the shield's own
// edges take for its owner, also while one of them drains. The shield has none itself.
func TestZonesAgreeWhoOwnsAKeyInTheShield(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		zone := map[string]string{"a1": "a", "a2": "a", "a3": "a", "b1": "b", "c1": "c"}
		var names []string
		for _, name := range []string{"a1", "a2", "a3", "b1", "c1"} {
			w.start(name, func(o *Options) { o.Zone, o.Shield = zone[name], "a" })
			names = append(names, name)
		}
		w.within(joinTime, all(5, names...))
		a, b, c := w.nodes["a1"], w.nodes["b1"].Shield(), w.nodes["c1"].Shield()
		if a.Shield() != nil || b == nil || c == nil {
			t.Fatal("who has a shield?")
		}
		agree := func(edges int) {
			t.Helper()
			asked := map[string]bool{}
			for _, k := range keys(200) {
				want := a.Owners(k, 2)
				first, self := b.Owner(k)
				other, _ := c.Owner(k)
				second, _ := b.Second(k)
				if self || first.Name() != want[0].Name || other.Name() != want[0].Name || second.Name() != want[1].Name {
					t.Fatalf("%s: %v and %v, then %v; in the shield it is %v", k, first.Name(), other.Name(), second.Name(), want)
				}
				asked[first.Name()] = true
			}
			if len(asked) != edges {
				t.Errorf("asked were %v", asked)
			}
		}
		agree(3)
		if err := w.nodes["a3"].Drain(2 * time.Second); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		agree(2)
		w.nodes["b1"].Failed("a1")
		w.nodes["b1"].Failed("a2")
		if first, self := b.Owner("k"); first != nil || self {
			t.Errorf("%v owns a key though nobody there can be asked", first)
		}
	})
}

// A zone that cannot be one is refused before anything runs.
func TestAShieldIsAZone(t *testing.T) {
	if _, err := New(Options{Name: "a", Zone: "a", Shield: "b/c"}); err == nil {
		t.Error("a shield that no zone can be called")
	}
}
