package steering

import (
	"math"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strconv"
	"testing"
)

// threeZones returns five edges in each of the zones a, b and c.
func threeZones() []Edge {
	var edges []Edge
	for _, zone := range []string{"a", "b", "c"} {
		for i := range 5 {
			edges = append(edges, Edge{Name: zone + strconv.Itoa(i), Zone: zone, Weight: 10})
		}
	}
	return edges
}

// The viewers of a lost zone wait for one dead edge, and those of a lost edge are not sent to a full one.
func TestTheSecondEdgeIsOfAnotherZone(t *testing.T) {
	f := func(at, want string, abroad func(*Edge)) {
		t.Helper()
		edges := threeZones()
		for i := 5; i < len(edges); i++ {
			abroad(&edges[i])
		}
		for key := range uint64(200) {
			chosen, _ := Verdicts(nil).Choose(edges, Viewer{Key: key, At: at, Zone: "a", Coin: 1}, 4)
			got := ""
			for _, e := range chosen {
				got += map[bool]string{true: "a", false: "-"}[e.Zone == "a"]
			}
			if got != want {
				t.Fatalf("viewer %d at %q: %s, want the zones %s", key, at, names(chosen), want)
			}
		}
	}
	f("", "a-a-", func(*Edge) {})
	f("a1", "a-a-", func(*Edge) {})
	f("b1", "-aaa", func(*Edge) {})
	f("a1", "a-aa", func(e *Edge) { e.Closed = e.Name != "c3" })
	f("a1", "aaa-", func(e *Edge) { e.Used = full })
	f("a1", "aaaa", func(e *Edge) { e.Silent = true })
	f("a1", "aaaa", func(e *Edge) { e.Closed = true })
}

// The viewers of a lost edge do not all arrive at one other.
func TestViewersOfOneEdgeFallBackToMany(t *testing.T) {
	edges := threeZones()
	edges[5].Weight = 110
	const viewers = 20_000
	shares := map[string]float64{}
	for key := range uint64(viewers) {
		chosen, _ := Verdicts(nil).Choose(edges, Viewer{Key: key, At: "a0", Zone: "a"}, 4)
		shares[chosen[1].Name] += 1. / viewers
	}
	for _, e := range edges[5:] {
		if want := float64(e.Weight) / 200; math.Abs(shares[e.Name]-want) > 0.01 {
			t.Errorf("%s gets %.3f, want %.3f", e.Name, shares[e.Name], want)
		}
	}
}

// In any cluster, a list names another zone if that has an open edge, and the fallbacks never change where a
// viewer plays.
func TestEveryListNamesAnotherZone(t *testing.T) {
	dice := rand.New(rand.NewPCG(5, 9))
	network := netip.MustParsePrefix("192.0.0.0/16")
	for round := range 20_000 {
		edges := make([]Edge, 1+dice.IntN(20))
		verdicts := Verdicts{network: {}}
		for i := range edges {
			edges[i] = Edge{Name: strconv.Itoa(i), Zone: strconv.Itoa(dice.IntN(1 + round%4)), Weight: 1 + dice.IntN(100),
				Used: 10 * dice.IntN(12), Closed: dice.IntN(6) == 0, Silent: dice.IntN(6) == 0}
			if round%3 == 0 && dice.IntN(3) == 0 {
				verdicts[network][edges[i].Name] = Verdict{Avoid: dice.IntN(100), Worse: true}
			}
		}
		v := Viewer{Key: dice.Uint64(), At: strconv.Itoa(dice.IntN(25)), Zone: edges[0].Zone, Coin: dice.Float64(), Network: network}
		most := 2 + dice.IntN(7)
		chosen, why := verdicts.Choose(edges, v, most)
		alone, whyAlone := verdicts.Choose(edges, v, 1)
		if chosen[0] != alone[0] || why != whyAlone || len(chosen) > most {
			t.Fatalf("round %d: %s (%s), but without fallbacks %s (%s)", round, names(chosen), why, names(alone), whyAlone)
		}
		for i, e := range chosen {
			if slices.Index(chosen, e) != i {
				t.Fatalf("round %d: %s names an edge twice", round, names(chosen))
			}
		}
		abroad := slices.IndexFunc(chosen, func(e *Edge) bool { return e.Zone != chosen[0].Zone })
		for _, e := range edges {
			if e.Zone == chosen[0].Zone || e.Closed || e.Silent {
				continue
			}
			hasRoom := e.Used < full && verdicts[network][e.Name].Avoid == 0
			if abroad < 0 || hasRoom && abroad != 1 {
				t.Fatalf("round %d: %s, though there is %+v", round, names(chosen), e)
			}
		}
	}
}
