package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"weir/bench/tier"
)

// stop ends the machine as a shutdown does.
func (m *member) stop() {
	m.must(m.cmd.Process.Signal(syscall.SIGTERM))
	<-m.ended
}

// An edge for events is off while the secrets are replaced, and takes viewers when it returns.
func TestAnEdgeThatWasOffGetsTheCurrentSecrets(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	edge := newMember(t).start("join", first.invite("edge"))
	edge.serves(first.subscribe("ann"), loggedIn)
	edge.stop()
	for _, secret := range []string{"cluster", "pull"} {
		first.do("secret", "replace", secret, "--grace", "1s", "--yes", "--force")
	}
	first.until("false", func() string { return fmt.Sprint(strings.Contains(first.do("secret", "list", "--json"), `"others"`)) })

	edge.start("serve").serves(first.subscribe("bob"), loggedIn)
	edge.until(`"members":2`, func() string { return strings.ReplaceAll(edge.get("admin", "/-/ready"), " ", "") })
}

// An employee leaves. Their token stops working on both origins, wherever it is replaced, and also on one that was off.
func TestTheAdminTokenIsReplacedOnAllOrigins(t *testing.T) {
	tier.Long(t)
	first := newMember(t).start("serve")
	second := newMember(t).start("join", first.invite("origin"))
	second.until("in_sync", func() string { return second.get("admin", "/-/ready") })
	replace := func(on *member) (former string) {
		on.until("token_digest", func() string {
			text, _ := os.ReadFile(filepath.Join(on.state, "keys", "membership.json"))
			return string(text)
		})
		former = on.secret("admin.token")
		on.kill()
		on.must(os.Remove(filepath.Join(on.state, "keys", "admin.token")))
		on.start("serve")
		return former
	}
	responds := func(m *member, token, want string) {
		t.Helper()
		m.until(want, func() string {
			status, _ := m.ask("/api/v1/subscribers", token)
			return status
		})
	}
	responds(second, replace(first), "401")
	responds(second, first.secret("admin.token"), "200")

	first.kill()
	former := replace(second)
	responds(first.start("serve"), former, "401")
	responds(first, second.secret("admin.token"), "200")
}
