package main

import (
	"fmt"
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
