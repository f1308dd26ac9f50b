package membership

import (
	"context"
	"testing"

	"weir/internal/protocol/api"
	"weir/node/control/secrets"
)

// A fixedLedger has only a digest, and takes that of the other end.
type fixedLedger struct {
	Ledger
	digest string
}

func (l *fixedLedger) Digest() string { return l.digest }

func (l *fixedLedger) Exchange(context.Context, secrets.Message) secrets.Response {
	return secrets.Response{Digest: l.digest}
}

func (l *fixedLedger) Reconcile(ctx context.Context, send secrets.Neighbour) error {
	var response secrets.Response
	err := send(ctx, secrets.Message{Digest: l.digest}, &response)
	l.digest = response.Digest
	return err
}

func setLedger(m *Member, l Ledger) {
	m.Rotation.ledger, m.adminToken.ledger, m.server.admissions.ledger, m.server.informer.ledger = l, l, l, l
}

// running returns the member of a machine that has joined m, and its client.
func running(t *testing.T, m *Member, o JoinOptions) (*Member, *client) {
	t.Helper()
	other, err := New(Options{Dir: o.Config.State, Transport: transportOf(t, o.Config.State), Log: m.faults.log, Apply: m.store.applyLayer})
	must(t, err)
	c, err := newClient(other.store.state.Load())
	must(t, err)
	t.Cleanup(c.close)
	return other, c
}

func TestOnlyMembersThatHaveSecretsLearnWhatHasReplacedThem(t *testing.T) {
	f := func(role string, removed bool, want string) {
		t.Helper()
		m := firstMachine(t, "")
		m.origin.Publishers = oneKey{}
		setLedger(m, &fixedLedger{digest: "current"})
		other, c := running(t, m, withSecond(t, m, role))
		setLedger(other, &fixedLedger{digest: "former"})
		if removed {
			_, err := m.Removals.Remove(t.Context(), "second", true)
			must(t, err)
		}
		must(t, other.follower.followOnce(t.Context(), c, other.store.state.Load()))
		if got := other.Rotation.ledger.Digest(); got != want {
			t.Errorf("the %s has the %s ledger", role, got)
		}
		err := other.Rotation.followLedger(t.Context(), c, "unasked")
		if (err == nil) != (want == "current") {
			t.Errorf("the %s requests the ledger: %v", role, err)
		}
	}
	f(api.PartEdge, false, "current")
	f(api.PartEdge, true, "former")
	f(api.PartEncoder, false, "former")
}
