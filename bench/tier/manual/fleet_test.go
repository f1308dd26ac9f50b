package manual

import "testing"

// The stories of a fleet, which need PostgreSQL, are in bench/tier/trial.
func TestTheConfigsOfAFleetAreValid(t *testing.T) {
	On(t, "docs/fleet.md", func(m *Machine) {
		m.Contains(m.Check("origin", m.Block("yaml", "database:")), "name: origin2", "lease: 4s")
		m.Contains(m.Check("edge", m.Block("yaml", "http://origin3")), "http://origin3:8080")
	})
}
