package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench"
	"weir/internal/transport/upstream"
)

// A node is a weir whose cost is measured: a process with its addresses and its directory.
type node struct {
	dir                 string
	view, ingest, admin string // HOST:PORT
	cmd                 *exec.Cmd
	done                chan struct{} // closed when the process has ended
	said                bytes.Buffer  // read after done
}

// adminToken is what the admin listener asks for.
const adminToken = "growth-growth-growth"

// newNode returns a node that has not started, for files to be put into its directory.
func newNode() (*node, error) {
	dir, err := os.MkdirTemp("", "weir-growth-")
	if err != nil {
		return nil, err
	}
	n := &node{dir: dir}
	for _, addr := range []*string{&n.view, &n.ingest, &n.admin} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close() // all are held until each has its own
		*addr = l.Addr().String()
	}
	return n, os.WriteFile(n.file("admin.token"), []byte(adminToken), 0o600)
}

func (n *node) file(name string) string { return filepath.Join(n.dir, name) }

// start runs weir in a role and waits until it is ready. In the config $view, $ingest, $admin and
// $dir stand for what the node has.
func (n *node) start(ctx context.Context, weir, role, config string) error {
	if role == "edge" {
		config = bench.NoProcessorLimit(weir) + config
	}
	has := map[string]string{"view": n.view, "ingest": n.ingest, "admin": n.admin, "dir": n.dir}
	text := os.Expand("listen: $view\nadmin: {listen: $admin, token_file: $dir/admin.token}\nlog: {level: warn}\n"+config, func(name string) string { return has[name] })
	if err := os.WriteFile(n.file("weir.yaml"), []byte(text), 0o600); err != nil {
		return err
	}
	if err := n.launch(weir, role, "--config", n.file("weir.yaml")); err != nil {
		return err
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		select {
		case <-n.done:
			return fmt.Errorf("weir %s ended: %s", role, tail(n.said.String()))
		case <-ctx.Done():
			return ctx.Err()
		default:
		}
		if resp, err := http.Get("http://" + n.admin + "/-/ready"); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
	}
	return fmt.Errorf("weir %s is not ready after a minute", role)
}

// launch starts the node's process.
func (n *node) launch(program string, args ...string) error {
	n.cmd = exec.Command(program, args...)
	n.cmd.Stdout, n.cmd.Stderr = &n.said, &n.said
	if err := n.cmd.Start(); err != nil {
		return err
	}
	n.done = make(chan struct{})
	go func() { _ = n.cmd.Wait(); close(n.done) }()
	return nil
}

func tail(s string) string { return s[max(0, len(s)-1000):] }

// stop ends the process and takes its files away.
func (n *node) stop() {
	if n.done != nil {
		_ = n.cmd.Process.Signal(syscall.SIGTERM)
		select {
		case <-n.done:
		case <-time.After(10 * time.Second):
			_ = n.cmd.Process.Kill()
			<-n.done
		}
	}
	_ = os.RemoveAll(n.dir)
}

// uplink is an encoder's way to the node.
func (n *node) uplink() (*upstream.Client, error) {
	return upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: n.ingest}, HeadTimeout: 30 * time.Second})
}

// call sends a request to the admin listener.
func (n *node) call(ctx context.Context, method, path, body string) error {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+n.admin+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+adminToken)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 1000))
	if resp.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, text)
	}
	return nil
}

// cpu is the processor time that the node took so far.
func (n *node) cpu() time.Duration { return cpuOf(n.cmd.Process.Pid) }

// children returns the processes that the node has started.
func (n *node) children() (pids []int) {
	out, _ := exec.Command("pgrep", "-P", strconv.Itoa(n.cmd.Process.Pid)).Output() // it fails where there is none
	for word := range strings.FieldsSeq(string(out)) {
		pid, _ := strconv.Atoi(word)
		pids = append(pids, pid)
	}
	return pids
}

// cpuOf is the processor time that a process took so far.
func cpuOf(pid int) time.Duration {
	var spent unix.Timespec
	clock := int32(^pid<<3 | 2)          // what clock_getcpuclockid(3) returns on Linux
	_ = unix.ClockGettime(clock, &spent) // a process that has ended has none
	return time.Duration(spent.Nano())
}

// memory is what the node has in memory, in MiB.
func (n *node) memory() float64 { return memoryOf(n.cmd.Process.Pid) }

// memoryOf is the resident memory of a process, in MiB.
func memoryOf(pid int) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		return 0
	}
	pages, _ := strconv.Atoi(strings.Fields(string(text))[1])
	return float64(pages*os.Getpagesize()) / (1 << 20)
}
