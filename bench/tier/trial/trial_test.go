// Package trial puts whole origins on trial: killed at any moment, for hours,
// under the load of fifty channels, and as a pair before real players.
//
// It promises nothing to importers: it holds tests only, which run the binary as
// processes on loopback and end what they started. Flags say how long and how much. Their
// defaults are those of `make test-origin`; `make chaos`, `make soak`, `make redundancy`,
// `make outage`, `make bench-ingest` and `make bench-pair` set others.
package trial

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/commandauth"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// binary is the weir under trial.
var binary string

func TestMain(m *testing.M) {
	if addr := os.Getenv(sinkAddr); addr != "" {
		os.Exit(sink(addr))
	}
	os.Exit(tier.WithBinary(func(weir string) int {
		binary = weir
		flag.Parse()
		if testing.Short() {
			return tier.WithFFmpegsAnswers(m.Run)
		}
		return m.Run()
	}))
}

// story begins a test that starts processes. It mostly waits, so it runs beside the others.
func story(t *testing.T) {
	t.Helper()
	tier.Long(t)
	t.Parallel()
}

// readyBar is within what an origin is ready after its start, on a quiet machine.
const readyBar = 10 * time.Second

// A node is an origin as a process, in one life after the other: its addresses
// and its directory stay.
type node struct {
	testing.TB
	dir                 string
	args                []string
	view, ingest, admin string // base URLs
	client              *http.Client

	slowestStart time.Duration // from a start until ready returned

	life atomic.Int64 // counts lives; odd while the process runs
	mu   sync.Mutex   // guards what follows
	cmd  *exec.Cmd
	done chan struct{}
	born time.Time

	said sync.Mutex // guards out
	out  bytes.Buffer
}

// newNode prepares an origin with a config file of the given text; it keeps
// media on disk where persist is set.
func newNode(t testing.TB, persist bool, config string) *node {
	t.Helper()
	port := testport.Loopback(t, 3)
	n := &node{TB: t, dir: t.TempDir(), client: &http.Client{Timeout: 30 * time.Second,
		Transport: &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}}}
	view, ingest, admin := port(), port(), port()
	n.view, n.ingest, n.admin = "http://"+view, "http://"+ingest, "http://"+admin
	file := filepath.Join(n.dir, "origin.yaml")
	config = fmt.Sprintf("listen: %s\ningest: {listen: %s}\nadmin: {listen: %s}\ndrain: {delay: 0s, timeout: 2s}\nlog: {level: warn}\n%s", view, ingest, admin, config)
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	n.args = []string{"origin", "--config", file}
	if persist {
		n.args = append(n.args, "--data", n.data())
	}
	t.Cleanup(func() {
		n.end(syscall.SIGKILL)
		if t.Failed() {
			n.said.Lock()
			defer n.said.Unlock()
			b := n.out.Bytes()
			t.Logf("---- the origin said last:\n%s", b[max(0, len(b)-6000):])
		}
	})
	return n
}

func (n *node) data() string { return filepath.Join(n.dir, "data") }

// start begins a life.
func (n *node) start() {
	n.Helper()
	n.startAs(binary)
}

// startAs begins a life as another weir.
func (n *node) startAs(program string) {
	n.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	cmd := exec.Command(program, n.args...)
	cmd.Stdout, cmd.Stderr = n, n
	cmd.SysProcAttr = tier.Leash()
	if err := cmd.Start(); err != nil {
		n.Fatal(err)
	}
	done := make(chan struct{})
	go func() { _ = cmd.Wait(); close(done) }()
	n.cmd, n.done, n.born = cmd, done, time.Now()
	n.life.Add(1)
}

// end ends the life that there is by a signal.
func (n *node) end(sig syscall.Signal) { n.endAfter(func(int) {}, sig) }

// endAfter is end that calls prepare before the signal, when the life already counts as over.
func (n *node) endAfter(prepare func(pid int), sig syscall.Signal) {
	n.mu.Lock()
	cmd, done := n.cmd, n.done
	n.cmd = nil
	n.mu.Unlock()
	if cmd == nil {
		return
	}
	n.life.Add(1)
	prepare(cmd.Process.Pid)
	_ = cmd.Process.Signal(sig)
	select {
	case <-done:
	case <-time.After(time.Minute):
		n.Errorf("the origin did not end within a minute of signal %v", sig)
		_ = cmd.Process.Kill()
		<-done
	}
}

// pid is that of the present life.
func (n *node) pid() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd == nil {
		return 0
	}
	return n.cmd.Process.Pid
}

// age is the time since the last start.
func (n *node) age() time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return time.Since(n.born)
}

// gone reports whether the process ended though nobody ended it.
func (n *node) gone() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cmd == nil {
		return false
	}
	select {
	case <-n.done:
		return true
	default:
		return false
	}
}

// ready waits until the origin says that it is.
func (n *node) ready() {
	n.Helper()
	const bound = 10 * readyBar
	var last string
	for end := time.Now().Add(bound); time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
		if n.gone() {
			n.Fatal("the origin ended by itself")
		}
		resp, err := n.client.Get(n.admin + "/-/ready")
		if err != nil {
			last = err.Error()
			continue
		}
		b, _ := io.ReadAll(io.LimitReader(resp.Body, 4096))
		resp.Body.Close()
		if resp.StatusCode == http.StatusOK {
			n.slowestStart = max(n.slowestStart, n.age())
			return
		}
		last = resp.Status + " " + strings.TrimSpace(string(b))
	}
	n.Fatalf("the origin is not ready after %v: %s", bound, last)
}

// Write implements io.Writer: what the processes say.
func (n *node) Write(b []byte) (int, error) {
	n.said.Lock()
	defer n.said.Unlock()
	if n.out.Len() > 4<<20 {
		n.out.Reset()
	}
	n.out.Write(b)
	return len(b), nil
}

// get returns an answer with its whole body.
func (n *node) get(target string) (status int, header http.Header, body []byte, err error) {
	resp, err := commandauth.Get(n.client, target)
	if err != nil {
		return 0, nil, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, 64<<20))
	return resp.StatusCode, resp.Header, body, err
}

// feed returns an encoder that pushes to a channel of the node, over connections of its own
// unless it is told which.
func (n *node) feed(o bench.FeedOptions) *bench.Feed {
	n.Helper()
	if o.Ingest == nil {
		o.Ingest = n.uplink()
	}
	f, err := bench.NewFeed(o)
	if err != nil {
		n.Fatal(err)
	}
	return f
}

// uplink is an encoder's way to the node.
func (n *node) uplink() web.Handler {
	n.Helper()
	u, err := url.Parse(n.ingest)
	if err != nil {
		n.Fatal(err)
	}
	c, err := upstream.New(upstream.Options{Base: u, HeadTimeout: time.Minute})
	if err != nil {
		n.Fatal(err)
	}
	n.Cleanup(c.Close)
	return c
}
