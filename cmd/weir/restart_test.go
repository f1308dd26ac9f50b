package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/node/system/localauth"
)

// An installation is a weir serve whose binary a test can replace.
type installation struct {
	*member
	program string
	process *os.Process
	log     *lines
	addrs   map[string]string // by their names in the log
}

func newInstallation(t *testing.T) *installation {
	t.Helper()
	tier.Long(t)
	x := &installation{member: newMember(t), program: filepath.Join(t.TempDir(), "weir"), addrs: map[string]string{}}
	self, err := os.Executable()
	x.must(err)
	x.must(os.Symlink(self, x.program))
	cmd, log := exec.Command(x.program, x.flags([]string{"serve", "--rtmp=127.0.0.1:0"})...), new(lines)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), asWeir+"=1"), log, log
	x.must(cmd.Start())
	x.process, x.log = cmd.Process, log
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Log(log)
		}
	})
	log.await(t, "msg=ready")
	for _, m := range regexp.MustCompile(` (viewers|ingest|rtmp|admin)=(\S+)`).FindAllStringSubmatch(log.String(), -1) {
		x.addrs[m[1]] = m[2]
	}
	return x
}

// install puts a script in the place of the binary.
func (x *installation) install(script string) {
	x.must(os.Remove(x.program))
	x.must(os.WriteFile(x.program, []byte("#!/bin/sh\n"+script+"\n"), 0o700))
}

func (x *installation) restart() (code int, said string) {
	var out strings.Builder
	code = run(x.Context(), env{out: &out, err: &out}, []string{"restart", "--admin", "http://" + x.addrs["admin"]})
	return code, out.String()
}

func (x *installation) get(listener, path string) (status int, body string, _ error) {
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + x.addrs[listener] + path)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

func (x *installation) connect(listener string) error {
	c, err := net.Dial("tcp", x.addrs[listener])
	if err != nil {
		return err
	}
	return c.Close()
}

// A subscriber's app, a load balancer and two encoders connect all the time, and none of them notices two restarts.
func TestARestartRefusesNobody(t *testing.T) {
	tier.Unraced(t) // reading the subscribers would take longer than a restart waits for them
	x := newInstallation(t)
	token, err := os.ReadFile(filepath.Join(x.state, "keys", "admin.token"))
	x.must(err)
	var list strings.Builder // so long that the next process needs some time to read it
	list.WriteString("name;password;packages\n")
	for i := range 50_000 {
		fmt.Fprintf(&list, "fan%d;secret%[1]d;all\n", i)
	}
	req, err := http.NewRequest(http.MethodPost, "http://"+x.addrs["admin"]+"/api/v1/subscribers-import", strings.NewReader(list.String()))
	x.must(err)
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	resp, err := http.DefaultClient.Do(req)
	x.must(err)
	x.must(resp.Body.Close())
	logsIn := func() (bool, any) {
		status, body, err := x.get("viewers", "/player_api.php?username=fan49999&password=secret49999")
		return strings.Contains(body, "Active"), []any{status, body, err}
	}
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(100 * time.Millisecond) {
		if ok, why := logsIn(); ok {
			break
		} else if time.Now().After(deadline) {
			t.Fatal(why)
		}
	}

	ctx, stop := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop()
	for name, try := range map[string]func() (bool, any){
		"the app": logsIn,
		"the balancer": func() (bool, any) {
			status, body, err := x.get("admin", "/-/ready")
			return status == http.StatusOK, []any{status, body, err}
		},
		"OBS":    func() (bool, any) { err := x.connect("rtmp"); return err == nil, err },
		"FFmpeg": func() (bool, any) { err := x.connect("ingest"); return err == nil, err },
	} {
		clients.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				if ok, why := try(); !ok {
					t.Errorf("%s: %v", name, why)
					return
				}
			}
		})
	}
	for range 2 {
		if code, said := x.restart(); code != exitOK || !strings.Contains(said, "serves again") {
			t.Fatalf("exit code %d: %s", code, said)
		}
	}
	if _, text, _ := x.get("admin", "/metrics"); !regexp.MustCompile(`(?m)^weir_node_restart_wait_seconds [0-9.]*[1-9]`).MatchString(text) {
		t.Error("no metric says how long connections have waited")
	}
}

func TestARestartSaysWhyANewBinaryDoesNotServe(t *testing.T) {
	x := newInstallation(t)
	x.install("echo illegal instruction >&2; exit 132")
	if code, said := x.restart(); code != exitFail || !strings.Contains(said, "runs on as it is") || !strings.Contains(said, "illegal instruction") {
		t.Errorf("exit code %d: %s", code, said)
	}
	x.must(x.connect("viewers"))

	// This one passes its check, and then finds a port taken.
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	x.must(err)
	defer taken.Close()
	self, err := os.Executable()
	x.must(err)
	x.install("exec " + self + ` "$@" --http=` + taken.Addr().String())
	if code, said := x.restart(); code != exitFail || !strings.Contains(said, "did not start") || !strings.Contains(said, "in use") {
		t.Errorf("exit code %d: %s", code, said)
	}
	for deadline := time.Now().Add(time.Minute); x.connect("viewers") == nil; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("viewers hang in the port of a node that has not started")
		}
	}
}

// A shell may have inherited the variable from a session or a container's runtime.
func TestANodeStartsThoughNobodyListensAtNotifySocket(t *testing.T) {
	t.Setenv("NOTIFY_SOCKET", filepath.Join(t.TempDir(), "gone"))
	newInstallation(t).log.await(t, "systemd cannot keep the ports open", "NOTIFY_SOCKET")
}

func TestARestartReportsACrashJustAfterTheStart(t *testing.T) {
	x := newInstallation(t)
	var crashing sync.WaitGroup
	defer crashing.Wait()
	restarting, stop := context.WithCancel(t.Context())
	defer stop()
	crashing.Go(func() {
		for strings.Count(x.log.String(), "msg=ready") < 2 && restarting.Err() == nil {
			time.Sleep(5 * time.Millisecond)
		}
		_ = x.process.Signal(syscall.SIGABRT)
	})
	if code, said := x.restart(); code != exitFail || !strings.Contains(said, "has crashed") || !strings.Contains(said, "SIGABRT") {
		t.Errorf("exit code %d: %s", code, said)
	}
}

func TestARestartBelievesNoSocketWithoutItsPort(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	_ = free.Close()
	impostor, err := localauth.ListenForRestarts(free.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer impostor.Close()
	var out strings.Builder
	code := run(t.Context(), env{out: &out, err: &out}, []string{"restart", "--wait=1s", "--admin", "http://" + free.Addr().String()})
	if code != exitFail || !strings.Contains(out.String(), "but not its port") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
