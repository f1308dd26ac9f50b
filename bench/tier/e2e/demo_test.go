package e2e

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
)

// `weir demo` on a machine with FFmpeg is playable within six seconds and refuses no viewer. It stops with
// exit code 0, by a signal or by itself, and leaves no encoder behind.
func TestDemoIsPlayableWithinSixSeconds(t *testing.T) {
	story(t, tier.Deploy, tier.Timing)
	tier.Need(t, "ffmpeg")
	stopped := func(p *process, code int) {
		t.Helper()
		if said := p.tail(1 << 20); code != 0 || !strings.Contains(said, "stopped") {
			t.Errorf("%s: exit code %d, said:\n%s", p.name, code, maskedText(said))
		}
		if left := groupOf(t, p.cmd.Process.Pid); len(left) > 0 {
			t.Errorf("%s left behind: %q", p.name, left)
		}
	}
	p := startDemo(t, exec.Command(weirBinary, "demo", "--viewers", "50"))
	said := p.tail(1 << 20)
	m := regexp.MustCompile(`(?s)FFmpeg, testsrc2.*playable\s+([0-9.]+) s after the start.*(http://\S+)/ edge1`).FindStringSubmatch(said)
	if m == nil {
		t.Fatalf("the demo said:\n%s", maskedText(said))
	}
	eventually(t, 30*time.Second, "viewers play through two edges", func() error {
		var all struct{ Edges []struct{ Viewers int } }
		text, err := get(t.Context(), m[2]+"/api/v1/viewers")
		if err == nil {
			err = json.Unmarshal([]byte(text), &all)
		}
		if err == nil && (len(all.Edges) != 2 || all.Edges[0].Viewers == 0 || all.Edges[1].Viewers == 0) {
			err = errors.New(text)
		}
		return err
	})
	seconds, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		t.Fatal(err)
	}
	tier.AtMost(t, "seconds until the demo is playable", seconds, 5.9) // it prints tenths
	if during := groupOf(t, p.cmd.Process.Pid); len(during) == 0 {
		t.Error("its own processes are not seen: this test could not fail")
	}
	stopped(p, p.end(20*time.Second))
	if said := p.tail(1 << 20); !strings.Contains(said, ", and 0 of their requests failed\n") {
		t.Errorf("requests of viewers failed:\n%s", maskedText(said))
	}

	p = startDemo(t, exec.Command(weirBinary, "demo", "--duration", lasting(5*time.Second, 15*time.Second).String(), "--viewers", "50"))
	stopped(p, p.wait(40*time.Second))
}

// demoPorts is held while a demo chooses its ports: two at once would find the same ones free.
var demoPorts sync.Mutex

// startDemo returns once the demo has printed its addresses, or has ended.
func startDemo(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	demoPorts.Lock()
	defer demoPorts.Unlock()
	p := launch(t, "demo", cmd)
	eventually(t, 2*time.Minute, "the demo starts", func() error {
		select {
		case <-p.done:
		default:
			if !strings.Contains(p.tail(1<<20), "\nffplay ") {
				return errNotYet
			}
		}
		return nil
	})
	return p
}

// groupOf returns the processes that are of the group pid leads, or led.
func groupOf(t *testing.T, pid int) (processes []string) {
	t.Helper()
	stats, err := filepath.Glob("/proc/[0-9]*/stat")
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range stats {
		b, err := os.ReadFile(f)
		if err != nil {
			continue // it has just ended
		}
		name, rest, _ := strings.Cut(string(b), ") ")
		if fields := strings.Fields(rest); len(fields) > 3 && fields[2] == strconv.Itoa(pid) {
			processes = append(processes, name+")")
		}
	}
	return processes
}
