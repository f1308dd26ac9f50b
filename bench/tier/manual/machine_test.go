package manual

import (
	"os"
	"strings"
	"syscall"
	"testing"
)

// What a page has its reader type changes nothing outside the page's machine.
func TestAMachineKeepsToItself(t *testing.T) {
	On(t, "README.md", func(m *Machine) {
		m.Sh("sudo mkdir -p /etc/weir /var/lib/weir; sudo sysctl -w net.core.somaxconn=1234")
		for _, name := range []string{"/usr", "/proc/sys/vm/swappiness", "/sys/kernel"} {
			if err := syscall.Access(name, 2); err == nil {
				m.Errorf("%s can be written", name)
			}
		}
		if routes := m.Sh("ip route"); strings.Contains(routes, "default") || os.Getpid() != 1 {
			m.Errorf("process %d, routes:\n%s", os.Getpid(), routes)
		}
	})
}

func TestAShellKeepsItsStateAndLeavesNodesRunning(t *testing.T) {
	On(t, "README.md", func(m *Machine) {
		m.Cluster()
		m.Get("http://edge2:8090/live/news/180p/index.m3u8", "#EXTINF")
		m.Run(Block{Text: "PORT=8000 # a comment\ncat >x <<END\n$PORT\n\nEND\nweir edge --public --origin http://origin:8080 \\\n  --listen :$PORT --admin 127.0.0.1:9000 # runs\n"})
		m.Contains(m.Sh("curl -sf localhost:$(cat x)/live/news/index.m3u8; echo $PORT"), "#EXTM3U", "8000")
		if code := m.Processes[len(m.Processes)-1].Stop(syscall.SIGTERM); code != 0 {
			m.Errorf("exit code %d", code)
		}
		if out, code := m.Try("echo no >&2; exit 3"); out != "no\n" || code != 3 {
			m.Errorf("%q, exit code %d", out, code)
		}
		m.Contains(m.Check("edge", "origins: [http://o:1]"), "http://o:1")
		m.Film("film.mp4", 1)
		m.Save(Block{Text: "read"}, "/etc/weir/saved")
		m.Contains(m.Sh("cat /etc/weir/saved"), "read")
	})
}
