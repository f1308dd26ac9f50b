package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/tier"
)

// trusted returns the fingerprint of the one key that the machine accepts of an origin.
func (m *member) trusted() string {
	var state struct{ Service string }
	text, err := os.ReadFile(filepath.Join(m.state, "keys", "membership.json"))
	m.must(err)
	m.must(json.Unmarshal(text, &state))
	return state.Service
}

// An origin's disk was stolen. The service goes on with other secrets, also on an edge that was off meanwhile.
func TestTheSecretsOfOriginsAreReplacedOnJoinedMachines(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	invitation := first.invite("edge")
	edge := newMember(t).start("join", invitation)
	alone := first.secret("peer.key")
	first.do("secret", "replace", "pair", "--grace", "0s")
	second := newMember(t).start("join", first.invite("origin"))
	second.until("in_sync", func() string { return second.get("admin", "/-/ready") })
	pair, token, service := first.secret("peer.key"), first.secret("admin.token"), first.trusted()
	edge.stop()

	first.do("secret", "replace", "service", "--force")
	second.do("secret", "replace", "pair", "--grace", "0s", "--force")
	first.do("secret", "replace", "admin", "--yes", "--force")
	if pair == alone || first.secret("peer.key") == pair || first.secret("peer.key") != second.secret("peer.key") {
		t.Error("the origins keep the pair's key, or have different ones")
	}
	for _, m := range []*member{first, second} {
		former, _ := m.ask("/api/v1/subscribers", token)
		current, _ := m.ask("/api/v1/subscribers", first.secret("admin.token"))
		if !strings.Contains(former, "401") || !strings.Contains(current, "200") {
			t.Errorf("the former admin token gets %s, and the new one %s", former, current)
		}
	}
	first.until("true", func() string { return fmt.Sprint(first.trusted() != service) })
	edge.start("join", invitation) // as a container does
	late := newMember(t).start("join", second.invite("edge"))
	for _, m := range []*member{second, edge, late} {
		m.until(first.trusted(), m.trusted)
	}
	second.stop()
	second.start("serve").until("in_sync", func() string { return second.get("admin", "/-/ready") })
	edge.serves(second.subscribe("ann"), loggedIn)
	if out := first.do("store", "conflicts"); strings.Contains(out, "membership") {
		t.Error(out)
	}
}

func TestAnEncodersAdminTokenIsReplaced(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	encoder := newMember(t).start("join", first.invite("encoder"))
	token := encoder.secret("admin.token")
	encoder.do("secret", "replace", "admin", "--yes")
	isReplaced := func() {
		t.Helper()
		former, _ := encoder.ask("/api/v1/secrets", token)
		current, _ := encoder.ask("/api/v1/secrets", encoder.secret("admin.token"))
		if !strings.Contains(former, "401") || !strings.Contains(current, "200") {
			t.Errorf("the former admin token gets %s, and the new one %s", former, current)
		}
	}
	isReplaced()
	encoder.stop()
	encoder.start("serve")
	isReplaced()
}
