package install

import (
	"encoding/json"
	"strings"
	"testing"
)

// The doctor judges the unit and then its process, never root's shell, and its commands fix the limit.
func TestTheDoctorJudgesTheService(t *testing.T) {
	t.Parallel()
	m := withDeb(t)
	// f returns the commands for the one finding about open files.
	f := func(status, found string) string {
		t.Helper()
		var report struct {
			Findings []struct {
				Check, Status, Found string
				Fix                  []string
			}
		}
		out := m.Run("ulimit -n 100; weir doctor --json --viewers 200 || test $? = 1")
		if err := json.Unmarshal([]byte(out), &report); err != nil {
			t.Fatal(err, out)
		}
		for _, f := range report.Findings {
			if f.Check == "open-files" && f.Status == status && strings.HasPrefix(f.Found, found) {
				return strings.Join(f.Fix, "\n")
			}
		}
		t.Fatalf("no %s %q in\n%s", status, found, out)
		return ""
	}
	f("ok", "the unit weir-edge may open")
	m.Write("/etc/systemd/system/weir-edge.service.d/few.conf", "[Service]\nLimitNOFILE=300\n")
	m.Run("systemctl daemon-reload; systemctl start weir-edge")
	process := func() string { return "weir-edge (process " + mainPID(m, "weir-edge") + ") may open " }
	m.Run(f("problem", process()+"300"))
	f("ok", process()+"440")
}
