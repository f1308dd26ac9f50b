package node

import (
	"slices"
	"testing"

	"weir/node/config"
)

// A reload puts the secrets of the cluster in force, which one is used and which
// are accepted; without any of them it leaves what there is.
func TestReloadChangesClusterSecrets(t *testing.T) {
	cfg := edgeConfig("http://127.0.0.1:1")
	cfg.Cluster.Secret = "a secret for tests only"
	b, err := NewEdge(Options[config.Edge]{Config: cfg})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	apply := func(secret string, accept ...string) []string {
		t.Helper()
		next := *cfg
		next.Cluster.Secret, next.Cluster.Accept = secret, accept
		b.core.Settings.Layers.(*layered[config.Edge]).reread = func() (*config.Edge, error) { return &next, nil }
		if _, err := b.Reload(); err != nil {
			t.Fatal(err)
		}
		return b.core.Seat.Cluster().Keys().Keys
	}
	first := b.core.Seat.Cluster().Keys().Keys
	both := apply("a secret for tests only", "another secret for tests")
	turned := apply("another secret for tests", "a secret for tests only")
	last := apply("another secret for tests")
	if len(first) != 1 || !slices.Equal(both[:1], first) || len(both) != 2 || !slices.Equal(turned, []string{both[1], both[0]}) || !slices.Equal(last, both[1:]) {
		t.Errorf("%v, %v, %v, %v", first, both, turned, last)
	}
	if after := apply(""); !slices.Equal(after, last) {
		t.Errorf("without a secret: %v", after)
	}
}
