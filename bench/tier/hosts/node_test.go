package hosts

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
)

// A node is a weir as a process, in one life after the other: its host, its addresses and its
// config stay.
type node struct {
	testing.TB
	name, host, addr    string // host "": a loopback address
	args                []string
	view, peers, gossip string // host:port
	admin               string // base URL
	seed                string // where others reach its gossip

	cmd  *exec.Cmd
	done chan struct{} // closed when it has ended

	mu  sync.Mutex // guards out
	out bytes.Buffer
}

// adminClient asks what must be answered soon.
var adminClient = &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 4}}

func (n *node) start() {
	n.Helper()
	argv := append([]string{binary}, n.args...)
	cmd := exec.Command(argv[0], argv[1:]...)
	if n.host != "" {
		cmd = onHost(n.host, argv...)
	}
	n.launch(cmd)
}

func (n *node) launch(cmd *exec.Cmd) {
	n.Helper()
	n.cmd = cmd
	n.cmd.Stdout, n.cmd.Stderr = n, n
	n.cmd.SysProcAttr = tier.Leash()
	if err := n.cmd.Start(); err != nil {
		n.Fatalf("start %s: %v", n.name, err)
	}
	done := make(chan struct{})
	n.done = done
	go func() { _ = cmd.Wait(); close(done) }()
}

// kill ends the process as a power cut would, and waits for its end.
func (n *node) kill() {
	if n.cmd == nil {
		return
	}
	_ = syscall.Kill(-n.cmd.Process.Pid, syscall.SIGKILL)
	<-n.done
}

// gone reports whether the process has ended.
func (n *node) gone() bool {
	select {
	case <-n.done:
		return true
	default:
		return false
	}
}

// Write implements io.Writer: what the process says.
func (n *node) Write(b []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.out.Len() < 32<<20 {
		n.out.Write(b)
	}
	return len(b), nil
}

func (n *node) said() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.out.String()
}

// lines is how many lines it has said that contain text.
func (n *node) lines(text string) (count int) {
	for line := range strings.Lines(n.said()) {
		if strings.Contains(line, text) {
			count++
		}
	}
	return count
}

// times is when it said lines that contain text.
func (n *node) times(text string) (all []time.Time) {
	n.Helper()
	for line := range strings.Lines(n.said()) {
		if !strings.Contains(line, text) {
			continue
		}
		stamp, _, _ := strings.Cut(strings.TrimPrefix(line, "time="), " ")
		at, err := time.Parse(time.RFC3339, stamp)
		if err != nil {
			n.Fatalf("%s said when in a way that this test does not read: %s", n.name, line)
		}
		all = append(all, at)
	}
	return all
}

// metric is the sum of the series whose name and labels begin with prefix, up to a closing brace
// if it has one.
func (n *node) metric(prefix string) (sum float64, err error) {
	page, err := n.page("/metrics")
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(page) {
		if rest, ok := strings.CutPrefix(line, prefix); ok {
			fields := strings.Fields(rest)
			v, err := strconv.ParseFloat(fields[len(fields)-1], 64)
			if err != nil {
				return 0, fmt.Errorf("metric %q: %w", line, err)
			}
			sum += v
		}
	}
	return sum, nil
}

// count is metric of a node that must answer.
func (n *node) count(prefix string) int {
	n.Helper()
	v, err := n.metric(prefix)
	if err != nil {
		n.Errorf("metrics of %s: %v", n.name, err)
	}
	return int(v)
}

// page is one of the admin listener's.
func (n *node) page(path string) (string, error) {
	req, err := http.NewRequest(http.MethodGet, n.admin+path, nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("Authorization", "Bearer "+adminToken)
	resp, err := adminClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, 16<<20))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %.200s", path, resp.Status, b)
	}
	return string(b), err
}

func (n *node) ready() error {
	if n.gone() {
		n.Fatalf("%s has ended", n.name)
	}
	_, err := n.page("/-/ready")
	return err
}

// sees says nothing when the edge counts so many members that live, in whatever zone, and that it
// asks.
func (n *node) sees(members int) error {
	m, err := n.metric(`weir_cluster_members{state="alive"}`)
	if err == nil {
		var elsewhere float64
		elsewhere, err = n.metric(`weir_cluster_members{state="other_zone"}`)
		m += elsewhere
	}
	if err == nil && int(m) != members {
		err = fmt.Errorf("%s sees %v of %d", n.name, m, members)
	}
	return err
}
