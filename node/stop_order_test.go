package node

import (
	"slices"
	"testing"

	"weir/node/config"
)

// A viewers.dir that hangs must not shorten the time that hooks and the cluster's ledger have to stop.
func TestTheTotalsOfViewersStopAfterHooksAndCluster(t *testing.T) {
	cfg := edgeConfig("http://127.0.0.1:1")
	cfg.Cluster.Secret, cfg.Hooks.Sessions = "a secret for tests only", true
	e, err := newEdge(Options[config.Edge]{Config: cfg})
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	place := func(name string) int {
		return slices.IndexFunc(e.life.stops, func(s stopStep) bool { return s.name == name })
	}
	for _, name := range []string{"census", "hooks", "cluster"} {
		if totals := place("totals of viewers"); totals < 0 || place(name) < totals { // the last stops first
			t.Errorf("%s does not stop before the totals of viewers", name)
		}
	}
}
