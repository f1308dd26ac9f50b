package membership

import (
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/protocol/api"
	"weir/internal/transport/dns"
	"weir/internal/transport/tunnel"
)

// greet has a machine send "hello" to each caller of its services.
func greet(t *testing.T, m *Member) {
	m.store.transport.news.failing = true // it does not run, and so asks for no news
	for _, s := range []tunnel.Service{Media, Ingest, Pair, Nodes, Peers} {
		ln := m.store.transport.Tunnel(s).Listen()
		t.Cleanup(func() { ln.Close() })
		go func() {
			for c, err := ln.Accept(); err == nil; c, err = ln.Accept() {
				_, _ = io.WriteString(c, "hello")
				c.Close()
			}
		}()
	}
}

// isGreeted reports whether a machine gets a response from a service of another, which it knows by a host.
func isGreeted(t *testing.T, from *Member, to machine, host string, s tunnel.Service) bool {
	t.Helper()
	router := from.store.transport.Router(s)
	if s == Peers {
		router = from.store.transport.RouterTo(to.edge())
	}
	c, err := router.Dial(dns.Dial(time.Minute))(t.Context(), "tcp", location{Address: host}.at(to.portFor(s)))
	must(t, err)
	defer c.Close()
	text, _ := io.ReadAll(c)
	return string(text) == "hello"
}

func refusals(m *Member, reason string) float64 {
	return testutil.ToFloat64(m.store.transport.refused.WithLabelValues(reason))
}

func TestEachRoleCallsOnlyWhatItNeeds(t *testing.T) {
	f := func(role string, want ...tunnel.Service) {
		t.Helper()
		m := firstMachine(t, "")
		m.origin.Publishers = oneKey{}
		greet(t, m)
		other, _ := running(t, m, withSecond(t, m, role))
		first := m.store.state.Load().Self
		all := []tunnel.Service{Media, Ingest, Pair, Nodes, Peers}
		for _, s := range all {
			if got := isGreeted(t, other, first, first.Address, s); got != slices.Contains(want, s) {
				t.Errorf("an %s is served by %s: %v", role, s, got)
			}
		}
		awaitCount(t, m, reasonRole, len(all)-len(want))
	}
	f(api.PartEdge, Media, Peers)
	f(api.PartEncoder, Ingest, Nodes)
	f(api.PartOrigin, Media, Pair, Nodes, Peers)
}

// awaitCount waits for a counter, which moves after the caller has its refusal.
func awaitCount(t *testing.T, m *Member, reason string, want int) {
	t.Helper()
	for end := time.Now().Add(time.Minute); refusals(m, reason) != float64(want); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%v callers are counted as %s, want %d", refusals(m, reason), reason, want)
		}
	}
}

func TestARemovedMachineAndAStrangerAreRefusedAndCounted(t *testing.T) {
	m := firstMachine(t, "")
	greet(t, m)
	edge, _ := running(t, m, withSecond(t, m, api.PartEdge))
	first := m.store.state.Load().Self
	_, err := m.Removals.Remove(t.Context(), "second", false)
	must(t, err)
	if !isGreeted(t, edge, first, first.Address, Media) {
		t.Error("it cannot serve its viewers while it drains")
	}
	must(t, changeState(m, func(s *state) { s.takeRoster(rosterOf(m.registry.machines(), time.Now().Add(5*time.Second), nil)) }))
	if isGreeted(t, edge, first, first.Address, Media) {
		t.Error("it still fetches")
	}
	awaitCount(t, m, reasonRemoved, 1)
	if _, err := m.store.transport.RouterTo("second")(t.Context(), "127.0.0.1:8091"); !strings.Contains(fmt.Sprint(err), "removed") {
		t.Errorf("it still gets requests: %v", err)
	}

	stranger := *edge.store.state.Load()
	stranger.OwnKey = tunnel.NewKey()
	edge.store.transport = transportOf(t, t.TempDir())
	must(t, edge.store.transport.use(&stranger))
	if isGreeted(t, edge, first, first.Address, Media) {
		t.Error("a stranger fetches")
	}
	awaitCount(t, m, reasonStranger, 1)
}

// An operator has written edge.origins into an edge's own file, with a DNS name.
func TestAnOriginIsFoundUnderAnotherName(t *testing.T) {
	m := firstMachine(t, "")
	greet(t, m)
	edge, _ := running(t, m, withSecond(t, m, api.PartEdge))
	if !isGreeted(t, edge, m.store.state.Load().Self, "localhost", Media) {
		t.Error("it gets no media")
	}
	if route, err := edge.store.transport.Router(Media)(t.Context(), net.JoinHostPort("localhost", "1")); err != nil || !route.IsDirect() {
		t.Errorf("the route to another server is %v, %v", route, err)
	}
}

func TestTheCloneOfAnEdgeFindsItsOriginal(t *testing.T) {
	m := firstMachine(t, "")
	edge, _ := running(t, m, withSecond(t, m, api.PartEdge))
	s := edge.store.state.Load()
	if respondsAt(t.Context(), s, s.Self.Address) {
		t.Error("an edge that is off responds")
	}
	greet(t, edge)
	must(t, edge.store.transport.listen())
	if !respondsAt(t.Context(), s, s.Self.Address) {
		t.Error("the running edge is not found")
	}
	awaitCount(t, edge, reasonSelf, 1)
}

// The origins of a pair are cut off from each other, and an edge turns from the one that has removed a machine to the other.
func TestAStaleOriginGivesNoAccessBack(t *testing.T) {
	now := time.Now()
	rented := machine{Key: "a", Role: api.PartEdge, State: api.MachineJoined, version: 1}
	removed := rented
	removed.State, removed.version = api.MachineLeft, 2
	newer := machine{Key: "b", Name: "b", State: api.MachineJoined, version: 3}
	var s state
	s.takeRoster(rosterOf([]machine{removed}, now, nil))
	s.takeRoster(rosterOf([]machine{rented}, now, nil))
	s.takeRoster(rosterOf([]machine{rented, newer}, now, nil))
	if all := s.Roster.Machines; len(all) != 2 || all[0].isAdmitted() || !all[1].isAdmitted() {
		t.Errorf("the roster is %+v", all)
	}
}

// A join has failed, and the operator has emptied the machine and joined it under another name.
func TestAnAbandonedJoinHidesNoMachine(t *testing.T) {
	at := location{Address: "192.0.2.2", Ports: ports{Join: 8084, Origin: 8080}, Tunnel: true}
	s := &state{OwnKey: tunnel.NewKey(), Roster: rosterOf([]machine{
		{Key: "real", Name: "origin2", State: api.MachineJoined, location: at},
		{Key: "gone", Name: "zeta", State: api.MachineJoining, location: at}}, time.Now(), nil)}
	transport := transportOf(t, t.TempDir())
	must(t, transport.use(s))
	if route, err := transport.Router(Media)(t.Context(), "192.0.2.2:8080"); route.Key != "real" {
		t.Errorf("%+v, %v", route, err)
	}
}

func TestAnEdgeKeepsItsAccessForItsDrainDelay(t *testing.T) {
	left := time.Now()
	edge := machine{Role: api.PartEdge, State: api.MachineLeft, Left: left, Drain: 10 * time.Second}
	if !edge.hasAccess(left.Add(12*time.Second), nil) || edge.hasAccess(left.Add(14*time.Second), nil) {
		t.Errorf("its access ends after %v", edge.accessEnds().Sub(left))
	}
}
