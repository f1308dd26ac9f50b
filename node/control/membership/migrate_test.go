package membership

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// The firewall of an edge is as it was for 1.0.0. No plain port stays open for it, and the operator learns what to open.
func TestAClosedPortIsNamedUntilAnOriginReachesIt(t *testing.T) {
	m := firstMachine(t, "")
	edge, c := running(t, m, withSecond(t, m, api.PartEdge))
	second, _ := m.registry.named("second")
	second.Tunnel = false
	must(t, m.registry.write(t.Context(), second.change()))
	check := func() error {
		must(t, edge.follower.followOnce(t.Context(), c, edge.store.state.Load()))
		must(t, followRecords(t, m))
		return m.store.state.Load().checkMigrated()
	}
	if err := check(); !strings.Contains(fmt.Sprint(err), "second: open ports.join (8084)") {
		t.Errorf("the warning is %v", err)
	}
	wantOpen(t, m, time.Now().Add(closeAfter), "while its port is closed")
	if route, err := m.store.transport.RouterTo("second")(t.Context(), second.at(second.Ports.Peers)); err != nil || route.IsDirect() {
		t.Errorf("the edge is called without a tunnel: %v", err)
	}
	must(t, edge.store.transport.listen())
	must(t, check())
}

// A CDN that fetched from an origin of 1.0.0 finds its port open after the upgrade.
func TestPlainPortsStayOpenForAWhileAfterTheMigration(t *testing.T) {
	m, now := firstMachine(t, ""), time.Now()
	withSecond(t, m, api.PartEdge)
	must(t, changeState(m, func(s *state) {
		s.Self.Tunnel = false
		s.migrateOpenPorts()
	}))
	wantOpen(t, m, now, "at the start", Media, Peers)
	wantOpen(t, m, now.Add(closeAfter-time.Second), "a little later", Media, Peers)
	wantOpen(t, m, now.Add(closeAfter), "later")
}
