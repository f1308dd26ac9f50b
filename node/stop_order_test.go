package node

import (
	"strings"
	"testing"

	"weir/node/config"
)

// A viewers.dir that hangs must not shorten the time that hooks and the cluster's ledger have to stop.
func TestTheTotalsOfViewersStopAfterHooksAndCluster(t *testing.T) {
	cfg := edgeConfig("http://127.0.0.1:1")
	cfg.Cluster.Secret, cfg.Hooks.Sessions = "a secret for tests only", true
	log := &record{}
	e, err := NewEdge(Options[config.Edge]{Config: cfg, Log: log.logger()})
	if err != nil {
		t.Fatal(err)
	}
	if err := e.Close(); err != nil {
		t.Fatal(err)
	}
	before, _, found := strings.Cut(log.String(), `step="totals of viewers"`)
	for _, name := range []string{"census", "hooks", "cluster"} {
		if !found || !strings.Contains(before, "step="+name+" ") {
			t.Errorf("%s does not stop before the totals of viewers:\n%s", name, log)
		}
	}
}
