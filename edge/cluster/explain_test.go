package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/cluster/auth"
)

// An operator drains an edge for an hour and takes it back: meanwhile it owns
// nothing and knows whom to ask, afterwards each key is where it was. Viewers
// notice nothing, since it never stopped.
func TestADrainedNodeComesBack(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		names := []string{"a", "b", "c"}
		for _, n := range names {
			w.start(n, nil)
		}
		w.within(joinTime, all(3, names...))
		a, b := w.nodes["a"], w.nodes["b"]
		before, hash := map[string]string{}, a.Hash()
		for _, k := range keys(100) {
			before[k] = mustOwner(a, k)
		}
		if got := b.share(); got < 0.33 || got > 0.34 {
			t.Errorf("b says that it owns %v", got)
		}
		if err := b.Drain(2 * time.Second); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, k := range keys(100) {
			if _, self := b.Owner(k); self || mustOwner(a, k) == "b" || mustOwner(b, k) != mustOwner(a, k) {
				t.Fatalf("%s: a says %s, b says %s", k, mustOwner(a, k), mustOwner(b, k))
			}
		}
		if m := stateOf(a, "b"); m.State != Draining || m.Share != 0 || !strings.Contains(m.Why, "drained it") || b.Alive() != 3 {
			t.Errorf("%+v", m)
		}
		if got := b.share(); got != 0 {
			t.Errorf("drained, it says that it owns %v", got)
		}
		time.Sleep(time.Hour)
		if err := b.Undrain(2 * time.Second); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		for _, k := range keys(100) {
			if mustOwner(a, k) != before[k] || mustOwner(b, k) != before[k] {
				t.Fatalf("%s: owned by %s, says a, and by %s, says b; it was %s", k, mustOwner(a, k), mustOwner(b, k), before[k])
			}
		}
		if a.Hash() != hash || b.Hash() != hash {
			t.Error("the ring is not what it was")
		}
		if a.saw(Left, "b") || a.saw(Died, "b") {
			t.Error("it was taken for gone")
		}
		if err := b.Leave(2 * time.Second); err != nil {
			t.Fatal(err)
		}
		if err := b.Undrain(2 * time.Second); err == nil || !b.meta().draining {
			t.Error("it came back after it had left")
		}
	})
}

// A node alone can be drained and taken back too: there is nobody to tell, and
// it knows by itself at once.
func TestANodeAloneIsDrainedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		a := w.start("a", nil)
		for _, want := range []State{Draining, Alive} {
			do := a.Drain
			if want == Alive {
				do = a.Undrain
			}
			began := time.Now()
			if err := do(2 * time.Second); err != nil || time.Since(began) > time.Second {
				t.Error(err, time.Since(began))
			}
			if m := stateOf(a, "a"); m.State != want {
				t.Errorf("%+v, want %s", m, want)
			}
		}
	})
}

// What the operator is told of a key's owners is what requests go by: the same
// order, and those who may not own it behind, each with why.
func TestClaimsAreWhatOwnersGoBy(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		names := []string{"a", "b", "c", "d", "e", "far"}
		for _, n := range names {
			w.start(n, func(o *Options) {
				switch n {
				case "c":
					o.Weight = 40
				case "far":
					o.Zone = "us"
				}
			})
		}
		w.within(joinTime, all(6, names...))
		a := w.nodes["a"]
		if err := w.nodes["d"].Drain(time.Second); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		a.Failed("e")
		for _, k := range keys(300) {
			rankings, owners := a.Rankings(k), a.Owners(k, 8)
			if len(rankings) != 6 || len(owners) != 3 {
				t.Fatalf("%s: %+v, %+v", k, rankings, owners)
			}
			for i, o := range owners {
				if c := rankings[i]; c.Member.Name != o.Name || c.Rank != i+1 || c.Score <= 0 || c.Member.Why != "" || i > 0 && c.Score > rankings[i-1].Score {
					t.Fatalf("%s: %+v at %d, want %s", k, c, i, o.Name)
				}
			}
			for i, want := range map[int][2]string{3: {"d", "owns nothing"}, 4: {"e", "left alone for 1s more"}, 5: {"far", `zone "us"`}} {
				if c := rankings[i]; c.Rank != 0 || c.Member.Name != want[0] || !strings.Contains(c.Member.Why, want[1]) || (c.Score > 0) != (i == 4) {
					t.Fatalf("%s: %+v, want %s", k, c, want)
				}
			}
		}
		if r := (&member{meta: meta{lacks: 40}}).reason(Alive); !strings.Contains(r, "40 % of its weight") {
			t.Error(r)
		}
		w.nodes["b"].kill()
		w.within(30*time.Second, all(5, "a"))
		if c := a.Rankings("/x"); len(c) != 5 {
			t.Errorf("a member that is lost has a ranking: %+v", c)
		}
		time.Sleep(time.Minute)
		if m := stateOf(a, "b"); m.State != Lost || m.Why == "" || m.Gone < time.Minute || m.Gone > 90*time.Second {
			t.Errorf("%+v", m)
		}
		if m := stateOf(a, "d"); m.State != Draining || m.Gone < time.Minute+5*time.Second || stateOf(a, "a").Gone != 0 {
			t.Errorf("%+v", m)
		}
	})
}

// Which keys each member tells of can be seen, and not the keys.
func TestKeyMarksAreShown(t *testing.T) {
	v := newView("", "", map[string]*member{
		"a": {name: "a", self: true, meta: meta{keys: [auth.MaxKeys]auth.Fingerprint{0x1a2b, 0xfffffff0}}},
		"b": {name: "b"},
	})
	c := &Cluster{}
	c.view.Store(v)
	got := c.KeyMarks()
	if len(got) != 2 || strings.Join(got["a"], " ") != "00001a2b fffffff0" || got["b"] == nil || len(got["b"]) != 0 {
		t.Errorf("%q", got)
	}
}

// Members can be asked by name, but no node can ask itself or a stranger.
func TestOnlyOthersCanBeAskedByName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		a := w.start("a", nil)
		w.start("b", nil)
		w.within(joinTime, all(2, "a", "b"))
		if p := a.Peer("b"); p == nil || p.Name() != "b" {
			t.Error(p)
		}
		if a.Peer("a") != nil || a.Named("z") != nil {
			t.Error("a peer that is none")
		}
	})
}

func stateOf(n *node, name string) Member {
	for _, m := range n.Members() {
		if m.Name == name {
			return m
		}
	}
	return Member{}
}
