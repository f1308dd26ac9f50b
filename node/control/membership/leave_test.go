package membership

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/internal/protocol/api"
	"weir/node/config"
)

func wantError(t *testing.T, err error, words string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), words) {
		t.Errorf("want %q, got %v", words, err)
	}
}

// withSecond lets a machine join under the name second.
func withSecond(t *testing.T, m *Member, role string) JoinOptions {
	t.Helper()
	o := invited(t, m, api.InvitationRequest{Role: role})
	o.Name = "second"
	loaded(t, o)
	return o
}

func stateOf(t *testing.T, o JoinOptions) *state {
	t.Helper()
	s, err := readState(o.Config.State)
	must(t, err)
	return s
}

// A liveFleet has only nodes that are alive.
type liveFleet struct{ Fleet }

func (liveFleet) Alive(string) bool { return true }

func TestAnOriginWithTheOnlyCopyLeavesOnlyByForce(t *testing.T) {
	for name, c := range map[string]struct {
		inFleet, inSync, lacksMedia, lacksHistory bool
		refusal                                   string
	}{
		"a pair in sync":                 {inSync: true},
		"a pair out of sync":             {refusal: "not in sync"},
		"a pair that copies the history": {inSync: true, lacksHistory: true, refusal: "the history of viewers"},
		"a fleet that has copied all":    {inFleet: true, inSync: true},
		"a pair out of sync in a fleet":  {inFleet: true, refusal: "not in sync"},
		"a fleet that is copying":        {inFleet: true, inSync: true, lacksMedia: true, refusal: "the only copy"},
	} {
		t.Run(name, func(t *testing.T) {
			m := firstMachine(t, "")
			withSecond(t, m, api.PartOrigin)
			m.origin.InSync = func() bool { return c.inSync }
			m.origin.LacksMedia = func() bool { return c.lacksMedia }
			m.origin.LacksHistoryOf = func(_ context.Context, edge string) bool { return c.lacksHistory && edge == "second" }
			if c.inFleet {
				must(t, m.Service.SetDatabase(t.Context(), "postgres://db.example/weir"))
				m.origin.Fleet = liveFleet{}
			}
			_, err := m.Removals.Remove(t.Context(), "second", false)
			if c.refusal != "" {
				wantError(t, err, c.refusal)
				_, err = m.Removals.Remove(t.Context(), "second", true)
			}
			must(t, err)
			if others := m.store.state.Load().otherOrigins(); len(others) > 0 {
				t.Errorf("the service still relies on %v", others)
			}
		})
	}
}

func TestAMachineThatWasRemovedWhileDownTakesANewInvitation(t *testing.T) {
	m := firstMachine(t, "")
	o := withSecond(t, m, api.PartEdge)
	_, err := m.Removals.Remove(t.Context(), o.Name, false)
	must(t, err)
	o.Invitation = invited(t, m, api.InvitationRequest{Role: api.PartOrigin}).Invitation
	if role := loaded(t, o).Role(); role != api.PartOrigin {
		t.Errorf("it is an %s", role)
	}
}

func TestAnEdgeThatHasNotFinishedDrainingDoesNotJoin(t *testing.T) {
	m := firstMachine(t, "")
	o := withSecond(t, m, api.PartEdge)
	s := stateOf(t, o)
	s.leave()
	must(t, s.write(o.Config.State))
	again := invited(t, m, api.InvitationRequest{Role: api.PartEdge})
	again.Config = o.Config
	wantError(t, again.CheckRunning(), "still draining")

	_, err := Join(t.Context(), o) // its container was killed, and starts again
	wantError(t, err, "has left")
	if _, err := os.Stat(keyPath(o.Config.State, config.PullKeyFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it has kept the pull key: %v", err)
	}
}

func TestAnOriginDoesNotJoinAgainWithItsFormerStore(t *testing.T) {
	m := firstMachine(t, "")
	o := withSecond(t, m, api.PartOrigin)
	o.Config.Origin.Store.Dir = t.TempDir()
	must(t, writeFile(filepath.Join(o.Config.Origin.Store.Dir, "records.db"), nil))
	_, err := m.Removals.Remove(t.Context(), o.Name, true)
	must(t, err)
	o.Invitation = invited(t, m, api.InvitationRequest{Role: api.PartOrigin}).Invitation
	_, err = Join(t.Context(), o)
	wantError(t, err, "origin.store.dir")
}

func TestAMachineAtTheAddressOfAFormerOriginHasTheServicesPorts(t *testing.T) {
	here, now := location{Address: "192.0.2.1"}, timestamp()
	s := state{Invitation: "1", Self: machine{Key: "new", Role: api.PartOrigin, location: here, Joined: now},
		View:   view{Origins: []machine{{Key: "former", State: api.MachineLeft, location: here, Left: now.Add(-forgetAfter)}}},
		Shared: shared{Keys: config.Layer{"ports.http": "80"}}}
	s.derive(now)
	if s.Layer["ports.http"] != "80" {
		t.Error(s.Layer)
	}
}

// A channel with pair: true has its backup again, and a further origin stands alone.
func TestANewOriginCompletesThePairOfAFleet(t *testing.T) {
	m := firstMachine(t, "")
	withSecond(t, m, api.PartOrigin)
	must(t, m.Service.SetDatabase(t.Context(), "postgres://db.example/weir"))
	m.origin.Fleet = liveFleet{}
	_, err := m.Removals.Remove(t.Context(), "second", true)
	must(t, err)

	origin := api.InvitationRequest{Role: api.PartOrigin}
	edge := loaded(t, invited(t, m, api.InvitationRequest{Role: api.PartEdge}))
	third, fourth := loaded(t, invited(t, m, origin)), loaded(t, invited(t, m, origin))
	if edge.Origin.Peer.On() || third.Origin.Fleet.Pair != pairName || fourth.Origin.Peer.On() {
		t.Errorf("the third origin has the peer %v, and the fourth %v", third.Origin.Peer.Origins, fourth.Origin.Peer.Origins)
	}
	peers := fmt.Sprint(m.store.state.Load().Layer["origin.peer.origins"])
	if want := fmt.Sprint([]string{third.Origin.Peer.Listen}); peers != want {
		t.Errorf("the first origin has the peer %s, want %s", peers, want)
	}
}
