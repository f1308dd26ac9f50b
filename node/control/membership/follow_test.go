package membership

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"weir/bench/fixture/testport"
	"weir/internal/protocol/api"
	"weir/node/config"
)

func TestAnEdgeFollowsAnOriginThatWasRestoredAtAnotherAddress(t *testing.T) {
	m := firstMachine(t, "")
	o := withSecond(t, m, api.PartEdge)
	_, err := m.Invitations.Invite(t.Context(), "token admin", api.InvitationRequest{Role: api.PartEdge, Address: "localhost"})
	wantError(t, err, "leave the address out")

	must(t, changeState(m, func(s *state) { s.Self.Address = lostAddress }))
	must(t, followRecords(t, m))
	s := stateOf(t, o)
	s.View, s.Via = m.registry.view(), nil
	must(t, s.write(o.Config.State))

	o.Invitation = invited(t, m, api.InvitationRequest{Role: api.PartEdge}).Invitation
	must(t, followRecords(t, m)) // as it does each second
	if origins := fmt.Sprint(loaded(t, o).Edge.Origins); !strings.Contains(origins, "127.0.0.1") {
		t.Errorf("the edge fetches from %s", origins)
	}
}

// oneKey gives all publishers the same key.
type oneKey struct{}

func (oneKey) Add(context.Context, api.PublisherRequest) (api.Publisher, error) {
	return api.Publisher{Secret: strings.Repeat("4f1c2b9a", 4)}, nil
}

func (oneKey) Withdraw(context.Context, string) (api.Publisher, error) { return api.Publisher{}, nil }

// The URL names the origin's loopback, or a firewall is in the way.
func TestAnEncoderThatDoesNotReachTheNewDatabaseKeepsItsConfig(t *testing.T) {
	m := firstMachine(t, "")
	m.origin.Publishers = oneKey{}
	o := withSecond(t, m, api.PartEncoder)
	must(t, m.Service.SetDatabase(t.Context(), "postgres://weir@"+testport.Loopback(t, 1)()+"/weir"))
	must(t, Resume(t.Context(), o.Config))
	encoder, err := New(Options{Dir: o.Config.State, Transport: transportOf(t, o.Config.State), Log: m.faults.log, Apply: m.store.applyLayer})
	must(t, err)
	c, err := newClient(encoder.store.state.Load())
	must(t, err)
	defer c.close()
	must(t, encoder.follower.followOnce(t.Context(), c, encoder.store.state.Load()))
	if l := stateOf(t, o).Layer; l["origin.database_file"] != nil || len(encoder.Warnings()) != 1 {
		t.Errorf("it has %v, and warns of %q", l, encoder.Warnings())
	}
}

// A running node connects with the former password, and would lose its database at the next connection.
func TestANewPasswordOfTheDatabaseIsApplied(t *testing.T) {
	m := firstMachine(t, "")
	withSecond(t, m, api.PartEdge)
	var applied string
	m.store.applyLayer = func() ([]string, error) {
		cfg, _, err := config.CheckServe("", inState(m.store.dir))
		must(t, err)
		applied = cfg.Origin.DatabaseURL()
		return nil, nil
	}
	for _, password := range []string{"former", "next"} {
		url := "postgres://weir:" + password + "@db.example/weir"
		must(t, m.Service.SetDatabase(t.Context(), url))
		if applied != url || len(m.Warnings()) > 0 {
			t.Errorf("with the %s password it uses %s, and warns of %q", password, applied, m.Warnings())
		}
	}
}

// A script replaces the only origin within a second, so the edge has not heard of the new one.
func TestAnOriginThatLeavesNamesItsSuccessor(t *testing.T) {
	m := firstMachine(t, "")
	o := invited(t, m, api.InvitationRequest{Role: api.PartEdge})
	loaded(t, o)
	withSecond(t, m, api.PartOrigin)
	must(t, changeState(m, (*state).leave))

	edge, err := New(Options{Dir: o.Config.State, Transport: transportOf(t, o.Config.State), Log: m.faults.log, Apply: m.store.applyLayer})
	must(t, err)
	c, err := newClient(edge.store.state.Load())
	must(t, err)
	defer c.close()
	must(t, edge.follower.followOnce(t.Context(), c, edge.store.state.Load()))
	if known := namesOf(edge.store.state.Load().otherOrigins()); !strings.Contains(known, "second") {
		t.Errorf("the edge knows only %s", known)
	}
	_, err = edge.Removals.Remove(t.Context(), edge.Service.MachineName(), false)
	wantError(t, err, "this origin is leaving")
}
