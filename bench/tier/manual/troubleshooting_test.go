package manual

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
)

type doctorFinding struct {
	Check, Status, Found string
	Fix                  []string
}

// doctorProblems returns the problems of these checks; others, as the clock's, are not this machine's to fix.
func doctorProblems(m *Machine, flags, checks string) (problems []doctorFinding) {
	out, code := m.Try("weir doctor --json " + flags)
	var report struct{ Findings []doctorFinding }
	m.Must(json.Unmarshal([]byte(out), &report))
	want := 0
	for _, f := range report.Findings {
		if f.Status == "problem" {
			want = 1
			if strings.Contains(checks, f.Check) {
				problems = append(problems, f)
			}
		}
	}
	if code != want {
		m.Errorf("exit code %d with\n%s", code, out)
	}
	return problems
}

// The commands that the doctor prints fix what it found, also the limit of an edge that runs.
func TestDoctor(t *testing.T) {
	On(t, "docs/troubleshooting.md", func(m *Machine) {
		m.Write("/etc/weir/edge.yaml", "public: true\norigins: [http://origin1:8080]\ncache: {disk: {dir: /var/cache/weir, max: 256MiB, keep_free: 0B}}\n")
		m.Sh(`sysctl -w net.core.somaxconn=128 net.ipv4.tcp_syncookies=0 net.ipv4.tcp_max_syn_backlog=128 \
			net.ipv4.ip_local_port_range='60000 60999' net.ipv4.tcp_wmem='4096 16384 65536'`)
		edge := m.Start("weir edge --config /etc/weir/edge.yaml")
		m.Sh(fmt.Sprintf("prlimit --pid %d --nofile=300:", edge.PID))

		out := m.Run(m.Block("sh", "--viewers"))
		m.Contains(out, "for 5000 viewers, with /etc/weir/edge.yaml", "fix the problems", "origin1 is 10.0.0.1", "/var/cache/weir has",
			fmt.Sprintf("(process %d) may open 300", edge.PID))
		ofAMachine, _, _ := strings.Cut(Read(m, "docs/reference/doctor.md").Text, "## Checks of the service")
		for _, row := range regexp.MustCompile("(?m)^\\| `([a-z-]+)` \\|").FindAllStringSubmatch(ofAMachine, -1) {
			m.Contains(out, " "+row[1]+": ")
		}
		m.Contains(m.Run(m.Block("sh", "--json")), "net.core.somaxconn is 128")

		const flags, checks = "--viewers 1000", "open-files backlog ports buffers dns disk"
		found := doctorProblems(m, flags, checks)
		if len(found) != 5 {
			m.Errorf("want open files, two backlogs, ports and a buffer: %+v", found)
		}
		for _, f := range found {
			m.Sh(strings.Join(f.Fix, "\n"))
		}
		if left := doctorProblems(m, flags, checks); len(left) > 0 {
			m.Errorf("not fixed: %+v", left)
		}

		m.Write("far.yaml", "origins: [http://nowhere.invalid]\ncache: {disk: {dir: /var/cache/far, max: 16TiB}}\n")
		if found := doctorProblems(m, "--config far.yaml", "dns disk"); len(found) != 2 {
			m.Errorf("want a name and a disk: %+v", found)
		}
		m.Sh("test ! -e /var/cache/far")
		if out, _ := m.Try("weir doctor --no-config"); strings.Contains(out, "origin1") {
			m.Errorf("a config was read:\n%s", out)
		}
	})
}
