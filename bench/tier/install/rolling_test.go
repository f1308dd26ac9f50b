package install

import (
	"slices"
	"strings"
	"testing"

	"weir/bench/tier/manual"
)

// The loop of docs/upgrade.md upgrades an edge, waits until that is healthy, and stops at the first
// host that fails. In place of ssh, a script runs edge1's commands on this machine and finds edge2 down.
func TestTheUpgradeLoopGoesEdgeByEdgeAndStopsAtAFailure(t *testing.T) {
	t.Parallel()
	loop := manual.Use(t, "docs/upgrade.md", "sh", "Edges")
	m := withDeb(t)
	m.Write("/usr/local/bin/ssh", `#!/bin/sh
host=$1; shift
[ "$host" = edge1 ] && "$@"
status=$?
echo "$host $2 $status" >>/tmp/ssh.log
exit $status
`)
	m.Run(`chmod +x /usr/local/bin/ssh
		dpkg-deb --raw-extract weir_*.deb next
		sed -i 's/^Version: .*/&+1/' next/DEBIAN/control
		echo '# next' >>next/etc/weir/edge.yaml
		dpkg-deb -Znone --build next weir.deb
		echo '# mine' >>/etc/weir/edge.yaml
		systemctl start weir-origin weir-edge`)
	old := mainPID(m, "weir-edge")

	m.Run(loop)
	calls := slices.DeleteFunc(strings.Split(strings.TrimSpace(m.Read("/tmp/ssh.log")), "\n"), func(call string) bool { return call == "edge1 weir 1" })
	if want := []string{"edge1 apt-get 0", "edge1 systemctl 0", "edge1 weir 0", "edge2 apt-get 1"}; !slices.Equal(calls, want) {
		t.Errorf("host, command and exit code were %q, want %q", calls, want)
	}
	if now := mainPID(m, "weir-edge"); now == old || now == "0" {
		t.Errorf("the edge was process %s and is %s", old, now)
	}
	says(t, m.Read("/etc/weir/edge.yaml"), "# mine")

	// An edge whose config the new version refuses still serves, and the loop ends with it.
	m.Run("echo 'former_key: true' >>/etc/weir/edge.yaml; rm /tmp/ssh.log; sed -i 's/^Version: .*/&+2/' next/DEBIAN/control; dpkg-deb -Znone --build next weir.deb")
	m.Run(loop)
	if calls := m.Read("/tmp/ssh.log"); calls != "edge1 apt-get 0\nedge1 systemctl 1\n" {
		t.Errorf("after a refused config, host, command and exit code were:\n%s", calls)
	}
}
