package steering

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestWhenAStartingViewerIsRedirected(t *testing.T) {
	f := func(want Reason, self, other Edge, moved bool) {
		t.Helper()
		other.Name, other.Weight = "other", 10
		to, why := Verdicts(nil).Redirect(&self, []Edge{other}, Viewer{}, moved)
		if why != want || (to == nil) != (want == Stays) || self.Keeps("") && to != nil {
			t.Errorf("got %v to %v, want %v", why, to, want)
		}
	}
	f(Stays, Edge{Used: 49}, Edge{}, false)
	f(Placed, Edge{Used: 50}, Edge{}, false)
	f(Stays, Edge{Used: 75}, Edge{Used: 70}, false)
	f(Stays, Edge{Used: 85}, Edge{}, true)
	f(Full, Edge{Used: full}, Edge{}, true)
	f(Stays, Edge{Used: full}, Edge{Used: full}, false)
	f(Full, Edge{Used: Refusing}, Edge{Used: full}, false)
	f(Stays, Edge{Used: Refusing}, Edge{Used: Refusing}, false)
	f(Stays, Edge{Used: Refusing}, Edge{Closed: true}, false)
	f(Full, Edge{Used: Refusing}, Edge{Silent: true}, false)
	f(Stays, Edge{Used: full}, Edge{Silent: true}, false)
	f(Gone, Edge{Closed: true}, Edge{Used: 80}, true)
	f(Stays, Edge{Closed: true}, Edge{Silent: true}, false)

	// The viewer's zone has no name.
	f(Home, Edge{Zone: "far"}, Edge{Used: 80}, false)
	f(Stays, Edge{Zone: "far"}, Edge{Used: full}, false)
	f(Stays, Edge{Zone: "far"}, Edge{}, true)
	f(Stays, Edge{Used: 80}, Edge{Zone: "far"}, false)
	f(Full, Edge{Used: full}, Edge{Zone: "far"}, false)
}

// An autoscaler adds one edge to twenty busy ones, whose gossip says for seconds that it is empty.
func TestOneEmptyEdgeDoesNotGetTheWholeSurge(t *testing.T) {
	others := []Edge{{Name: "new", Weight: 10}}
	for i := range 20 {
		others = append(others, Edge{Name: string(rune('a' + i)), Weight: 10, Used: 70})
	}
	sent := 0
	for key := range uint64(1000) {
		if to, _ := Verdicts(nil).Redirect(&Edge{Used: 70}, slices.Clone(others), Viewer{Key: key}, false); to != nil {
			sent++
		}
	}
	if sent < 140 || sent > 230 { // it has 18 % of the free capacity
		t.Errorf("it gets %d of 1000 viewers", sent)
	}
}

func TestARisingLoadIsAnnouncedQuickly(t *testing.T) {
	var g Gauge
	for second, c := range []struct{ load, said int }{{20, 20}, {40, 20}, {60, 60}, {80, 80}, {30, 80}} {
		if got := g.Tell(time.Unix(int64(second), 0), float64(c.load)/100); got != c.said {
			t.Errorf("at %d %% it announces %d, want %d", c.load, got, c.said)
		}
	}
}

func TestTheNarrowestNetworkDecidesTheZone(t *testing.T) {
	p := netip.MustParsePrefix
	countries := map[string]string{"10.1.2.3": "DE", "192.0.2.1": "DE", "192.0.2.2": "FR"}
	z := NewZones([]Area{
		{Zone: "ams", Networks: []netip.Prefix{p("10.1.9.9/16"), p("2001:db8::/48")}},
		{Zone: "fra", Networks: []netip.Prefix{p("10.0.0.0/8")}, Countries: []string{"de"}},
	}, func(a netip.Addr) string { return countries[a.String()] })
	for client, want := range map[string]string{
		"10.1.2.3": "ams", "::ffff:10.1.2.3": "ams", "2001:db8::1": "ams", "10.2.0.1": "fra", "192.0.2.1": "fra", "192.0.2.2": "",
	} {
		if got := z.Of(netip.MustParseAddr(client)); got != want {
			t.Errorf("%s is in zone %q, want %q", client, got, want)
		}
	}
}
