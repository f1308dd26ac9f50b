package steering

import (
	"math/rand/v2"
	"net/netip"
	"testing"
	"time"
)

// Which of 1,000 viewers go where, by the verdict on a and what else is known of three edges.
func TestVerdictsMoveAShareOfOneNetwork(t *testing.T) {
	f := func(v Viewer, verdicts map[string]Verdict, change func(a, b, far *Edge), to string, why Reason, low, high int) {
		t.Helper()
		edges := []Edge{{Name: "a", Zone: "1", Weight: 10}, {Name: "b", Zone: "1", Weight: 10}, {Name: "far", Zone: "2", Weight: 10}}
		if change != nil {
			change(&edges[0], &edges[1], &edges[2])
		}
		v.Zone = "1"
		if !v.Network.IsValid() {
			v.Network = provider
		}
		n := 0
		for v.Key = range uint64(1000) {
			got, reason := Verdicts{provider: verdicts}.Choose(edges, v, 3)
			if got[0].Name == to && reason == why {
				n++
			} else if v.At != "" && (got[0].Name != v.At || reason != Stays) {
				t.Fatalf("viewer %d is sent to %s: %s", v.Key, names(got), reason)
			}
		}
		if n < low || n > high {
			t.Errorf("%d are sent to %s as %s, want %d to %d", n, to, why, low, high)
		}
	}
	worse := Verdict{Avoid: 30, Back: 30, Worse: true}
	bad := map[string]Verdict{"a": worse}
	f(Viewer{At: "a"}, bad, nil, "b", Stalls, 250, 350)
	f(Viewer{}, bad, nil, "a", Placed, 300, 400)
	f(Viewer{At: "a", Network: netip.MustParsePrefix("198.51.0.0/16")}, bad, nil, "a", Stays, 1000, 1000)
	f(Viewer{At: "a"}, map[string]Verdict{"a": {Avoid: 30, Back: 30}}, nil, "a", Stays, 1000, 1000)

	// Only to an edge that has room and is good.
	f(Viewer{At: "a"}, bad, func(_, b, _ *Edge) { b.Used = ample }, "far", Stalls, 250, 350)
	f(Viewer{At: "a"}, map[string]Verdict{"a": worse, "b": worse}, nil, "far", Stalls, 250, 350)
	f(Viewer{At: "a"}, bad, func(_, b, far *Edge) { b.Used, far.Used = ample, full }, "a", Stays, 1000, 1000)
	f(Viewer{At: "a"}, bad, func(_, b, far *Edge) { b.Closed, far.Silent = true, true }, "a", Stays, 1000, 1000)
	f(Viewer{}, bad, func(_, b, far *Edge) { b.Used, far.Used = full, full }, "a", Placed, 1000, 1000)
	f(Viewer{At: "b"}, bad, func(_, b, far *Edge) { b.Closed, far.Closed = true, true }, "a", Gone, 1000, 1000)

	// Not home to the bad path, and back only when it has healed, in turns, if there is room.
	f(Viewer{At: "far"}, bad, func(_, b, _ *Edge) { b.Closed = true }, "far", Stays, 1000, 1000)
	well := map[string]Verdict{"a": {Avoid: 20, Back: 20, Well: true}}
	f(Viewer{At: "b", Left: "a"}, well, nil, "a", Healed, 250, 350)
	f(Viewer{At: "b", Left: "a"}, map[string]Verdict{"a": {Back: 20}}, nil, "b", Stays, 1000, 1000)
	f(Viewer{At: "b", Left: "a"}, nil, nil, "b", Stays, 1000, 1000)
	f(Viewer{At: "b"}, well, nil, "b", Stays, 1000, 1000)
	f(Viewer{At: "b", Left: "a"}, well, func(a, _, _ *Edge) { a.Used = ample }, "b", Stays, 1000, 1000)
}

// The good edge has room for only some of the bad one's viewers: it takes those, does not get full, and
// passes none back.
func TestABadPathDoesNotFillTheGoodEdge(t *testing.T) {
	const capacity = 1000
	c, dice := newCourt(), rand.New(rand.NewPCG(1, 2))
	edges, gauges := []Edge{{Name: "a", Weight: 10}, {Name: "b", Weight: 10}}, make([]Gauge, 2)
	count := map[string]int{"a": 600, "b": 600}
	var viewers []Viewer
	for i := range 1200 {
		viewers = append(viewers, Viewer{Key: dice.Uint64(), At: edges[i%2].Name, Network: provider})
	}
	for second := range 600 {
		c.now = c.now.Add(time.Second)
		if second%3 == 0 {
			c.review(map[string][]Tally{"a": {{provider, count["a"], count["a"]}}, "b": {{provider, count["b"], 0}}})
		}
		for i := range edges {
			edges[i].Used = gauges[i].Tell(c.now, float64(count[edges[i].Name])/capacity)
		}
		for i := second % 10; i < len(viewers); i += 10 {
			v := &viewers[i]
			v.Coin = dice.Float64()
			first, why := c.verdicts["b"].Choose(edges, *v, 1)
			if why != Stays && why != Stalls {
				t.Fatalf("after %d s a viewer is moved as %s: %v", second, why, count)
			}
			count[v.At]--
			v.At = first[0].Name
			count[v.At]++
		}
	}
	if count["b"] < 750 || count["b"] >= 10*full {
		t.Errorf("%v: want b at about 80 %% of %d", count, capacity)
	}
}
