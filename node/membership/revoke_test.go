package membership

import (
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// A datedLedger knows only when the last secret was made.
type datedLedger struct {
	Ledger
	made time.Time
}

func (l *datedLedger) ReplacedAfter(_ string, t time.Time) bool { return l.made.After(t) }

// Two machines are removed one after the other. The second still has its access when the first has lost it.
func TestASecretIsReplacedAfterTheLastRemovedMachineHasLostItsAccess(t *testing.T) {
	m, now := firstMachine(t, ""), time.Now()
	f := func(secondLeft, replaced time.Duration, want bool) {
		t.Helper()
		for name, ago := range map[string]time.Duration{"first": time.Minute, "second": secondLeft} {
			m.registry.byKey[name] = machine{Key: name, Role: api.PartEdge, State: api.MachineLeft, Left: now.Add(-ago), Removed: now.Add(-ago)}
		}
		m.o.Ledger = &datedLedger{made: now.Add(-replaced)}
		if got := m.awaitsNewSecret(api.SecretCluster); got != want {
			t.Errorf("removed %v ago and replaced %v ago: a new secret is due: %v", secondLeft, replaced, got)
		}
	}
	f(-time.Hour, time.Hour, false)
	f(30*time.Second, time.Hour, true)
	f(30*time.Second, 28*time.Second, true)
	f(30*time.Second, 20*time.Second, false)
}
