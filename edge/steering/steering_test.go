package steering

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func names(edges []*Edge) string {
	var all []string
	for _, e := range edges {
		all = append(all, e.Name)
	}
	return strings.Join(all, " ")
}

// Where a viewer is sent, by what is known of three edges in two zones.
func TestAViewerIsSentWhereThereIsRoom(t *testing.T) {
	f := func(at string, coin float64, want string, why Reason, change func(a, b, far *Edge)) {
		t.Helper()
		edges := []Edge{{Name: "a", Zone: "1", Weight: 10}, {Name: "b", Zone: "1", Weight: 10}, {Name: "far", Zone: "2", Weight: 10}}
		if change != nil {
			change(&edges[0], &edges[1], &edges[2])
		}
		for key := range uint64(200) {
			got, reason := Verdicts(nil).Choose(edges, Viewer{Key: key, At: at, Zone: "1", Coin: coin}, 3)
			if first := names(got[:1]); want != "*" && !strings.Contains(want, first) || reason != why {
				t.Fatalf("viewer %d at %q: %s, %s; want one of %s, %s", key, at, names(got), reason, want, why)
			}
		}
	}
	f("", 0, "a b", Placed, nil)
	f("", 0, "b", Placed, func(a, _, _ *Edge) { a.Used = full })
	f("", 0, "b", Placed, func(a, _, _ *Edge) { a.Closed = true })
	f("", 0, "b", Placed, func(a, _, _ *Edge) { a.Silent = true })
	f("", 0, "far", Placed, func(a, b, _ *Edge) { a.Used, b.Used = 95, 200 })
	f("", 0, "a b", Placed, func(a, b, far *Edge) { a.Used, b.Used, far.Used = 95, 95, 95 })
	f("", 0, "*", Placed, func(a, b, far *Edge) { a.Closed, b.Closed, far.Closed = true, true, true })

	f("a", 0, "a", Stays, nil)
	f("a", 0, "a", Stays, func(a, _, _ *Edge) { a.Used = full - 1 })
	f("a", 0, "a", Stays, func(a, _, _ *Edge) { a.Silent = true }) // other edges cannot reach it: the player perhaps can
	f("a", 0, "a", Stays, func(a, _, _ *Edge) { a.Lacks = 100 })
	f("a", 0, "b", Full, func(a, _, _ *Edge) { a.Used = 100 })
	f("a", 0.19, "b", Full, func(a, _, _ *Edge) { a.Used = 100 })
	f("a", 0.21, "a", Stays, func(a, _, _ *Edge) { a.Used = 100 })
	f("a", 0, "a", Stays, func(a, b, far *Edge) { a.Used, b.Used, far.Used = 100, 90, 90 }) // nobody has room
	f("a", 0.99, "b", Gone, func(a, _, _ *Edge) { a.Closed = true })
	f("a", 0, "a", Stays, func(a, b, far *Edge) { a.Closed, b.Closed, far.Closed = true, true, true })
	f("x", 0.99, "a b", Unknown, nil)

	f("far", 0, "a b", Home, nil)
	f("far", 0.2, "far", Stays, nil)
	f("far", 0, "far", Stays, func(a, b, _ *Edge) { a.Used, b.Used = roomy, roomy })

	if got, why := Verdicts(nil).Choose(nil, Viewer{}, 3); len(got) != 0 || why != Placed {
		t.Errorf("no edges: %v, %s", got, why)
	}
}

// What a player falls back to when its edge dies is no edge that is about to stop,
// and there are no more names than asked for.
func TestTheFirstHasOthersBehindIt(t *testing.T) {
	edges := []Edge{{Name: "a", Weight: 10}, {Name: "b", Weight: 10, Closed: true}, {Name: "c", Weight: 10, Used: 95}, {Name: "d", Weight: 10}, {Name: "e", Weight: 10, Silent: true}}
	for key := range uint64(100) {
		got, _ := Verdicts(nil).Choose(edges, Viewer{Key: key, At: "c", Coin: 1}, 9)
		if n := names(got); n != "c a d e" && n != "c d a e" {
			t.Fatalf("viewer %d: %s", key, n)
		}
		got, _ = Verdicts(nil).Choose(edges, Viewer{Key: key}, 2)
		if len(got) != 2 {
			t.Fatalf("%s, want two", names(got))
		}
	}
}

// Those who begin spread by what each edge has left, and a player that does not
// say where it is gets the same answer each time.
func TestViewersSpreadByCapacity(t *testing.T) {
	edges := []Edge{{Name: "big", Weight: 30}, {Name: "small", Weight: 10}, {Name: "half", Weight: 20, Used: 45}, {Name: "new", Weight: 10, Lacks: 100}}
	got := map[string]float64{}
	const n = 50_000
	dice := rand.New(rand.NewPCG(1, 25))
	for range n {
		v := Viewer{Key: dice.Uint64()}
		first, _ := Verdicts(nil).Choose(edges, v, 1)
		if again, _ := Verdicts(nil).Choose(edges, v, 1); again[0] != first[0] {
			t.Fatal("another answer to the same question")
		}
		got[first[0].Name] += 1. / n
	}
	for name, want := range map[string]float64{"big": 0.6, "small": 0.2, "half": 0.2, "new": 0.002} {
		if math.Abs(got[name]-want) > 0.01 {
			t.Errorf("%s gets %.3f, want %.3f", name, got[name], want)
		}
	}
}

// A load that wavers is told once, one that rises in a few steps.
func TestALoadIsToldInTenths(t *testing.T) {
	var g Gauge
	now := time.Unix(1e9, 0)
	told, last := "", 0
	step := func(load float64) {
		now = now.Add(250 * time.Millisecond)
		if u := g.Tell(now, load); u != last {
			told, last = fmt.Sprint(told, " ", u), u
		}
	}
	for i := range 1000 {
		step(0.65 + 0.06*float64(i%2))
	}
	for i := range 400 {
		step(0.7 + float64(i)/1000)
	}
	now = now.Add(time.Minute)
	step(99)
	if told != " 70 80 90 100 110 200" {
		t.Errorf("told%s", told)
	}
}

// Who plays from an edge that died hears it from another, unless that one alone misses
// most of them.
func TestARollTellsWhoHasGone(t *testing.T) {
	var r Roll
	now := time.Unix(1e9, 0)
	f := func(after time.Duration, present, want string) {
		t.Helper()
		now = now.Add(after)
		var edges []Edge
		for _, name := range strings.Fields(present) {
			edges = append(edges, Edge{Name: name})
		}
		got := map[string]bool{}
		for _, e := range r.Call(now, edges) {
			got[e.Name] = e.Closed
		}
		if s := fmt.Sprint(got); s != "map["+want+"]" {
			t.Errorf("%s are there: %s, want %s", present, s, want)
		}
	}
	f(0, "a", "a:false")
	f(time.Second, "a b c d e", "a:false b:false c:false d:false e:false")
	f(time.Second, "a b d e", "a:false b:false c:true d:false e:false")
	f(time.Second, "a b", "a:false b:false") // of five: it is we who are cut off
	f(time.Second, "a b c e", "a:false b:false c:false d:true e:false")
	f(missedFor-3*time.Second, "a b c e", "a:false b:false c:false d:true e:false")
	f(2*time.Second, "a b c e", "a:false b:false c:false e:false")
	f(2*time.Second, "a b", "a:false b:false c:true e:true")
}
