package membership

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
)

// A datedLedger knows only when the last secret was made.
type datedLedger struct {
	Ledger
	made time.Time
}

func (l *datedLedger) ReplacedAfter(_ string, t time.Time) bool { return l.made.After(t) }

func (*datedLedger) HasFormer(string) bool        { return false }
func (*datedLedger) InUse(_, text string) string  { return text }
func (*datedLedger) IsSuccessor(_, _ string) bool { return false }

// Two machines are removed one after the other. The second still has its access when the first has lost it.
func TestASecretIsReplacedAfterTheLastRemovedMachineHasLostItsAccess(t *testing.T) {
	m, now := firstMachine(t, ""), time.Now()
	f := func(secondLeft, replaced time.Duration, want bool) {
		t.Helper()
		for name, ago := range map[string]time.Duration{"first": time.Minute, "second": secondLeft} {
			m.registry.byKey[name] = machine{Key: name, Role: api.PartEdge, State: api.MachineLeft, Left: now.Add(-ago), Removed: now.Add(-ago)}
		}
		setLedger(m, &datedLedger{made: now.Add(-replaced)})
		if got := m.Rotation.awaitsNewSecret(api.SecretCluster); got != want {
			t.Errorf("removed %v ago and replaced %v ago: a new secret is due: %v", secondLeft, replaced, got)
		}
	}
	f(-time.Hour, time.Hour, false)
	f(30*time.Second, time.Hour, true)
	f(30*time.Second, 28*time.Second, true)
	f(30*time.Second, 20*time.Second, false)
}

// The machine can still fetch and gossip a month later, so the status must still say so.
func TestASecretThatARemovedMachineHasStaysAProblem(t *testing.T) {
	m, left := firstMachine(t, ""), time.Date(1999, 12, 1, 0, 0, 0, 0, time.UTC) // the fake clock starts in 2000
	withSecond(t, m, api.PartEdge)
	m.Rotation.ledger = &datedLedger{} // the server may still be reading its own
	must(t, m.registry.write(t.Context(), machine{Key: "gone", Name: "gone", Role: api.PartEdge, State: api.MachineLeft, Left: left, Removed: left}.change()))
	s, own := *m.store.state.Load(), machine{Key: "own", State: api.MachineJoined}
	own.OwnCluster = true
	s.Roster.Machines = append(slices.Clone(s.Roster.Machines), own)
	m.store.state.Store(&s)
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithTimeout(t.Context(), 2*interval)
		defer stop()
		m.Rotation.revoke(ctx)
	})
	if all := fmt.Sprint(m.Warnings()); !strings.Contains(all, "a removed machine still has the cluster secret: gone") {
		t.Errorf("the warnings are %s", all)
	}
}

// The state directory of an origin is full, and its records are on another disk.
func TestARemovedMachineIsRefusedAlsoOnAFullDisk(t *testing.T) {
	m := firstMachine(t, "")
	withSecond(t, m, api.PartEdge)
	second, _ := m.registry.named("second")
	second.State = api.MachineLeft
	must(t, m.registry.write(t.Context(), second.change()))
	dir := m.store.dir
	m.store.dir = os.DevNull
	for range 2 {
		if followRecords(t, m) == nil {
			t.Error("the failure to write is not reported")
		}
		if err := m.store.transport.admit(t.Context(), second.Key, Media); err != errRemoved {
			t.Errorf("the machine gets %v", err)
		}
	}
	m.store.dir = dir
	must(t, followRecords(t, m))
	if err := transportOf(t, dir).admit(t.Context(), second.Key, Media); err != errRemoved {
		t.Errorf("after a restart it gets %v", err)
	}
}

func TestAnAutoscalersEdgeNeedsNewSecretsOnlyOnceItsInvitationIsWithdrawn(t *testing.T) {
	m := firstMachine(t, "")
	setLedger(m, &datedLedger{})
	id := invited(t, m, api.InvitationRequest{Role: api.PartEdge, Reusable: true}).Invitation.id()
	left := time.Now().Add(-time.Minute)
	must(t, m.registry.write(t.Context(), machine{Key: "a", Role: api.PartEdge, State: api.MachineLeft, Invitation: id, Seen: left, Left: left}.change()))
	before := m.Rotation.awaitsNewSecret(api.SecretCluster)
	_, err := m.Invitations.Withdraw(t.Context(), id)
	must(t, err)
	if after := m.Rotation.awaitsNewSecret(api.SecretCluster); before || !after {
		t.Errorf("a new secret is due: %v, and then %v", before, after)
	}
}
