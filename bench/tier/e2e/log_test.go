package e2e

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// The log goes into a pipe (journald, a container's shim, "| logger"), and its reader hangs or is
// gone: each of a thousand viewers is answered all the same, what is lost is counted, and the node ends
// when it is told to. A reader that goes on gets whole lines, and is told how many are missing.
func TestViewersDoNotNeedTheLogsReader(t *testing.T) {
	story(t, tier.Deploy)
	for _, kind := range []string{"edge", "origin"} {
		t.Run(kind+", stuck for a while", func(t *testing.T) {
			t.Parallel()
			n := logged(t, kind)
			asked := n.audience(t)
			if n.metric("node", "weir_log_lines_lost_total") == 0 {
				t.Error("no line is lost: the test asks too little")
			}
			n.eventually(5*time.Second, "a warning", func() error {
				if page, err := n.get(n.admin["node"] + "/-/ready"); err != nil || !strings.Contains(page, "the log has not been written") {
					return fmt.Errorf("%v %s", err, page)
				}
				return nil
			})
			read := make(chan int, 1)
			go func() { read <- n.lines(t) }()
			n.eventually(5*time.Second, "the log is written again", func() error {
				if behind := n.metric("node", "weir_log_behind_seconds"); behind > 0 {
					return fmt.Errorf("it is %v s behind", behind)
				}
				return nil
			})
			n.ends(t)
			if got := <-read; got < asked || got > asked+asked/100 { // a few are about something else
				t.Errorf("%d requests: the log has or misses %d lines about them", asked, got)
			}
		})
		t.Run(kind+", gone", func(t *testing.T) {
			t.Parallel()
			n := logged(t, kind)
			_ = n.reader.Close()
			n.audience(t)
			n.eventually(5*time.Second, "lost lines are counted", func() error {
				if lost := n.metric("node", "weir_log_lines_lost_total"); lost == 0 {
					return fmt.Errorf("none is")
				}
				return nil
			})
			n.ends(t)
		})
	}
	t.Run("stuck until the end", func(t *testing.T) {
		t.Parallel()
		n := logged(t, "edge")
		n.audience(t)
		n.ends(t)
	})
	t.Run("stuck while the node crashes", func(t *testing.T) { // else nobody would start it again
		t.Parallel()
		n := logged(t, "origin")
		n.audience(t)
		if code := n.endsBy(t, syscall.SIGQUIT); code != 2 {
			t.Errorf("exit code %d", code)
		}
		if text, err := io.ReadAll(n.reader); err != nil || !strings.Contains(string(text), "\nmain.main()\n") {
			t.Errorf("of %d bytes none say why it crashed: %v", len(text), err)
		}
	})
}

// A shell opened the log, and logrotate moves or deletes it: the node cannot open another one, but its
// operator learns where the lines go before they are needed.
func TestALogThatWasMovedIsMissed(t *testing.T) {
	story(t, tier.Deploy)
	file := filepath.Join(t.TempDir(), "weir.log")
	w, err := os.Create(file)
	if err != nil {
		t.Fatal(err)
	}
	n := loggedTo(t, "origin", w)
	says := func(want string) {
		t.Helper()
		if page, err := n.get(n.admin["node"] + "/-/ready"); err != nil || !strings.Contains(page, want) || want == "" && strings.Contains(page, "log") {
			t.Errorf("%v %s, want %q", err, page, want)
		}
	}
	says("")
	if err := os.Rename(file, file+".1"); err != nil {
		t.Fatal(err)
	}
	says("weir.log, is " + file + ".1 now: restart, and have logrotate use copytruncate")
	if err := os.Remove(file + ".1"); err != nil {
		t.Fatal(err)
	}
	says("weir.log, was deleted, and its lines are lost")
	n.ends(t)
}

// A loggedNode writes a line for each request into a pipe that nobody reads.
type loggedNode struct {
	*house
	viewers string
	cmd     *exec.Cmd
	reader  *os.File
}

func logged(t *testing.T, kind string) *loggedNode {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	n := loggedTo(t, kind, w)
	n.reader = r
	return n
}

// loggedTo is logged for another file than a pipe, which it closes.
func loggedTo(t *testing.T, kind string, w *os.File) *loggedNode {
	t.Helper()
	port := testport.Loopback(t, 4)
	viewers, admin := port(), port()
	n := &loggedNode{house: &house{t: t, dir: t.TempDir(), admin: map[string]string{"node": "http://" + admin}}, viewers: viewers}
	more := "ingest: {listen: " + port() + "}"
	if kind == "edge" {
		more = "origins: [http://" + port() + "]" // a closed port
	}
	n.file("node.yaml", fmt.Sprintf("listen: %s\nadmin: {listen: %s}\nlog: {requests: true, format: json, harmless_paths: [/site/]}\ndrain: {delay: 0s}\n%s\n", viewers, admin, more))
	n.cmd = exec.Command(weirBinary, kind, "--config", filepath.Join(n.dir, "node.yaml"))
	n.cmd.Stderr = w
	if err := n.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = w.Close()
	t.Cleanup(func() { _ = n.cmd.Process.Kill(); _ = n.cmd.Wait() })
	n.eventually(10*time.Second, kind+" ready", func() error { _, err := n.get(n.admin["node"] + "/-/ready"); return err })
	return n
}

// audience has a thousand viewers ask at once, three times each, and returns how many requests that is.
func (n *loggedNode) audience(t *testing.T) int {
	t.Helper()
	const viewers, times = 1000, 3
	client := &http.Client{Timeout: patience(10 * time.Second), Transport: &http.Transport{MaxIdleConnsPerHost: viewers}}
	defer client.CloseIdleConnections()
	var all sync.WaitGroup
	failed := make(chan error, viewers)
	for i := range viewers {
		all.Go(func() {
			for range times {
				resp, err := client.Get(fmt.Sprintf("http://%s/site/%d/%s.m3u8", n.viewers, i%10, strings.Repeat("x", 900)))
				if err != nil {
					failed <- err
					return
				}
				_, _ = io.Copy(io.Discard, resp.Body)
				_ = resp.Body.Close()
			}
		})
	}
	all.Wait()
	if len(failed) > 0 {
		t.Errorf("%d of %d viewers were not answered: %v", len(failed), viewers, <-failed)
	}
	return viewers * times
}

// lines reads the log to its end, and returns how many lines it has or misses.
func (n *loggedNode) lines(t *testing.T) (requests int) {
	lines := bufio.NewScanner(n.reader)
	for lines.Scan() {
		var l struct {
			Msg        string
			Suppressed int
		}
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			t.Errorf("no whole line: %q", lines.Text())
		}
		if l.Msg == "request" {
			requests++
		}
		if strings.HasPrefix(l.Msg, "log: ") { // these lines are missing
			requests += l.Suppressed
		}
	}
	return requests
}

// ends tells the node to end, which it does in a few seconds.
func (n *loggedNode) ends(t *testing.T) {
	t.Helper()
	if code := n.endsBy(t, syscall.SIGTERM); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func (n *loggedNode) endsBy(t *testing.T, sig syscall.Signal) (code int) {
	t.Helper()
	began := time.Now()
	_ = n.cmd.Process.Signal(sig)
	kill := time.AfterFunc(patience(10*time.Second), func() { _ = n.cmd.Process.Kill() })
	defer kill.Stop()
	_ = n.cmd.Wait()
	t.Logf("ended within %v", time.Since(began).Round(time.Millisecond))
	return n.cmd.ProcessState.ExitCode()
}
