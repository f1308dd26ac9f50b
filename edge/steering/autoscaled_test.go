package steering

import "testing"

// A player that is steered to an autoscaled edge may end with it, so that is for those who have no other.
func TestPlayersAreSteeredToAnAutoscaledEdgeOnlyWithoutALastingOne(t *testing.T) {
	f := func(lasting Edge, at, want string) {
		t.Helper()
		lasting.Name, lasting.Weight = "lasting", 1
		edges := []Edge{lasting, {Name: "autoscaled", Weight: 1000, Autoscaled: true}}
		if chosen, why := Verdicts(nil).Choose(edges, Viewer{At: at}, 4); chosen[0].Name != want {
			t.Errorf("with %+v, a player at %q goes to %s (%s)", lasting, at, chosen[0].Name, why)
		}
	}
	f(Edge{}, "", "lasting")
	f(Edge{Used: 100}, "", "lasting")
	f(Edge{Used: 100}, "lasting", "lasting")
	f(Edge{Zone: "far"}, "", "lasting")
	f(Edge{Closed: true}, "lasting", "autoscaled")
	f(Edge{Used: 80}, "autoscaled", "autoscaled")
	f(Edge{Used: 70}, "autoscaled", "lasting")
	f(Edge{Used: 100, Autoscaled: true}, "lasting", "autoscaled")
}
