package manual

import (
	"strings"
	"testing"
)

// A reusable invitation yields the service's keys, and a container runs weir join for as long as it serves.
func TestAJoinedMachineShowsNoInvitationInItsArguments(t *testing.T) {
	On(t, machinesPage, func(m *Machine) {
		m.Start("weir serve --public --state first")
		command := strings.TrimSpace(m.Sh("WEIR_STATE=first weir invite edge --reusable 2>/dev/null"))
		m.Host("edge2").Start("exec weir join " + command + " --state second") // as it is pasted with its command
		m.Get("http://edge2:8090/playlist.m3u", "#EXTM3U")
		all := m.Sh(`cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' ' '`)
		if !strings.Contains(all, "weir join --state second") || strings.Contains(all, "weir1-") {
			m.Errorf("the processes are: %s", all)
		}
	})
}
