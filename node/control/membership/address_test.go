package membership

import (
	"fmt"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

// lostAddress is on loopback, where nothing listens at it, and no interface lists it.
const lostAddress = "127.0.0.2"

func TestAnOriginTakesOnlyAnAddressThatLeadsToIt(t *testing.T) {
	m := firstMachine(t, "")
	edge, c := running(t, m, withSecond(t, m, api.PartEdge))
	_, err := m.Service.SetAddress(t.Context(), api.AddressRequest{Address: lostAddress})
	wantError(t, err, "does not reach itself")
	_, err = edge.Service.SetAddress(t.Context(), api.AddressRequest{Address: "localhost"})
	wantError(t, err, "weir join")

	_, err = m.Service.SetAddress(t.Context(), api.AddressRequest{Address: " LocalHost "})
	must(t, err)
	must(t, followRecords(t, m)) // as it does each second
	must(t, edge.follower.followOnce(t.Context(), c, edge.store.state.Load()))
	if origins := fmt.Sprint(edge.store.state.Load().Layer["edge.origins"]); !strings.Contains(origins, "//localhost:") {
		t.Errorf("the edge fetches from %s", origins)
	}
}

// The only origin has rebooted with another address, and its edge has found the others by gossip.
func TestAnEdgeFindsAnOriginThatHasMoved(t *testing.T) {
	m := firstMachine(t, "")
	m.recorder.edge = "first-8090"
	edge, c := running(t, m, withSecond(t, m, api.PartEdge))
	must(t, changeState(edge, func(s *state) {
		moved := s.View.Origins[0]
		moved.Address = lostAddress
		s.View.Origins, s.Via = []machine{moved}, nil
	}))
	edge.follower.edges = func() []Edge { return []Edge{{Name: "another", Gossip: "127.0.0.1:7946"}} }
	wantError(t, edge.follower.followOnce(t.Context(), c, edge.store.state.Load()), lostAddress)

	edge.follower.edges = func() []Edge { return []Edge{{Name: "first-8090", Gossip: "127.0.0.1:7946"}} }
	must(t, edge.follower.followOnce(t.Context(), c, edge.store.state.Load()))
	if origins := fmt.Sprint(edge.store.state.Load().Layer["edge.origins"]); !strings.Contains(origins, "127.0.0.1") {
		t.Errorf("the edge fetches from %s", origins)
	}
}

func TestAnOriginRecordsThatItsPeerHasMovedOnlyOnceThatIsGone(t *testing.T) {
	m := firstMachine(t, "")
	second := stateOf(t, withSecond(t, m, api.PartOrigin))
	q := second.inquiry()
	q.Address = lostAddress
	listedAt := func() string {
		_, err := m.server.informer.inform(t.Context(), second.Self.Key, q)
		must(t, err)
		listed, _ := m.registry.machine(second.Self.Key)
		return listed.Address
	}
	var original heldPorts
	must(t, original.hold(second.Self.location, []socket{{Network: "tcp", Port: second.Self.Ports.Join}}))
	whileItRuns := listedAt()
	original.release()
	if afterwards := listedAt(); whileItRuns != "127.0.0.1" || afterwards != lostAddress {
		t.Errorf("it is listed at %s, and then at %s", whileItRuns, afterwards)
	}
}

// An operator tries a backup on a spare machine. It starts only once the original has stopped.
func TestACopyOfARunningOriginDoesNotStart(t *testing.T) {
	m := firstMachine(t, "")
	withSecond(t, m, api.PartEdge)
	copied := *m.store.state.Load()
	copied.Self.Address = "localhost" // which is no address of an interface
	cfg := emptyMachine(t)
	must(t, copied.write(cfg.State))
	wantError(t, Resume(t.Context(), cfg), "clone or a restored copy")
	m.server.closePorts()
	must(t, Resume(t.Context(), cfg))
}

func TestAnInvitationIsStrandedOnceItsOriginsAreGone(t *testing.T) {
	made := timestamp()
	origin := func(address, state string, joined int) machine {
		return machine{State: state, location: location{Address: address, Ports: ports{Join: 8084}}, Joined: made.AddDate(0, 0, joined)}
	}
	v := view{Origins: []machine{origin("192.0.2.1", api.MachineLeft, -1), origin("192.0.2.2", api.MachineJoined, 1)}}
	f := func(want bool, v view, via ...string) {
		t.Helper()
		if got := (issued{Invitation: api.Invitation{Made: made}, Via: via}).isStranded(v); got != want {
			t.Errorf("via %v: %v", via, got)
		}
	}
	f(true, v, "192.0.2.1:8084")
	f(false, v, "192.0.2.1:8084", "192.0.2.2:8084")
	f(false, v, "origin.example.com:8084")
	f(true, v)
	f(false, view{Origins: []machine{origin("192.0.2.1", api.MachineJoined, -1)}})
}
