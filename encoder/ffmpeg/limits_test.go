package ffmpeg

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
)

// machine is a root directory with plain files in the place of those of cgroups.
type machine struct {
	t    *testing.T
	root string
	name string // of weir's control group
}

// newMachine has weir alone in a control group with all controllers.
func newMachine(t *testing.T, name string) machine {
	m := machine{t, t.TempDir(), name}
	m.write("proc/self/cgroup", "1:name=systemd:/x\n0::"+name+"\n")
	m.write("sys/fs/cgroup/cgroup.controllers", "cpu memory pids\n")
	m.write(m.own("cgroup.type"), "domain\n")
	m.write(m.own("cgroup.controllers"), "cpuset cpu memory pids\n")
	m.write(m.own("cgroup.procs"), fmt.Sprintln(os.Getpid()))
	return m
}

// own returns a file of weir's control group, by its path below the root.
func (m machine) own(file string) string { return filepath.Join("sys/fs/cgroup", m.name, file) }

func (m machine) write(file, text string) {
	m.t.Helper()
	path := filepath.Join(m.root, file)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
}

func (m machine) read(file string) string {
	text, _ := os.ReadFile(filepath.Join(m.root, file))
	return strings.TrimSpace(string(text))
}

// groups returns the control groups below weir's.
func (m machine) groups() (names []string) {
	list, err := os.ReadDir(filepath.Join(m.root, m.own("")))
	if err != nil {
		m.t.Fatal(err)
	}
	for _, e := range list {
		if e.IsDir() {
			names = append(names, e.Name())
		}
	}
	return names
}

func TestEachProcessGetsAControlGroupWithTheLimits(t *testing.T) {
	m := newMachine(t, "/")
	l, err := newLimits(m.root, 1.5, 512<<20)
	if err != nil {
		t.Fatal(err)
	}
	if pid := m.read("sys/fs/cgroup/weir-main/cgroup.procs"); pid != fmt.Sprint(os.Getpid()) {
		t.Errorf("%q moved into weir's own group", pid)
	}
	if on := m.read("sys/fs/cgroup/cgroup.subtree_control"); on != "+cpu +memory" {
		t.Errorf("controllers: %q", on)
	}
	var releases []func() error
	for i := range 2 {
		cmd := exec.Command("true")
		release, err := l.apply(cmd, 19)
		if err != nil {
			t.Fatal(err)
		}
		releases = append(releases, release)
		name := fmt.Sprintf("ffmpeg-%d-%d", os.Getpid(), i+1)
		dir, err := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", cmd.SysProcAttr.CgroupFD))
		if err != nil || !cmd.SysProcAttr.UseCgroupFD || filepath.Base(dir) != name {
			t.Errorf("process %d starts in %s: %v", i, dir, err)
		}
		for file, want := range map[string]string{"cpu.max": "150000 100000", "cpu.weight.nice": "19", "memory.max": "536870912", "memory.swap.max": "0", "memory.oom.group": "1"} {
			if got := m.read(filepath.Join("sys/fs/cgroup", name, file)); got != want {
				t.Errorf("%s: %q", file, got)
			}
		}
	}
	for _, release := range releases {
		if err := release(); err != nil {
			t.Error(err)
		}
	}
	if left := m.groups(); !slices.Equal(left, []string{"weir-main"}) {
		t.Errorf("groups left: %v", left)
	}
}

func TestLimitsOfOneKindNeedOneController(t *testing.T) {
	m := newMachine(t, "/")
	m.write(m.own("cgroup.controllers"), "memory\n")
	if _, err := newLimits(m.root, 0, 1<<20); err != nil {
		t.Error(err)
	}
	if _, err := newLimits(m.root, 2, 0); err == nil || !strings.Contains(err.Error(), "no controller cpu") {
		t.Error(err)
	}
	if l, err := newLimits(t.TempDir(), 0, 0); l != nil || err != nil {
		t.Errorf("no limits: %v, %v", l, err)
	}
}

// After a reload of the config weir is in its own group already, and processes run below the old limits.
func TestNewLimitsLeaveRunningProcessesAlone(t *testing.T) {
	m := newMachine(t, "/")
	before, err := newLimits(m.root, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	release, err := before.apply(exec.Command("true"), 0)
	if err != nil {
		t.Fatal(err)
	}
	m.write("proc/self/cgroup", "0::/weir-main\n")
	after, err := newLimits(m.root, 2, 0)
	if err != nil {
		t.Fatal(err)
	}
	again, err := after.apply(exec.Command("true"), 0)
	if err != nil {
		t.Fatal(err)
	}
	first, second := fmt.Sprintf("ffmpeg-%d-1", os.Getpid()), fmt.Sprintf("ffmpeg-%d-2", os.Getpid())
	if got := m.groups(); !slices.Equal(got, []string{first, second, "weir-main"}) {
		t.Errorf("groups: %v", got)
	}
	_, _ = release(), again()
}

func TestGroupsOfAKilledWeirAreRemoved(t *testing.T) {
	gone := exec.Command("true")
	if err := gone.Run(); err != nil {
		t.Fatal(err)
	}
	m := newMachine(t, "/")
	alive := fmt.Sprintf("ffmpeg-%d-7", os.Getppid())
	for _, name := range []string{fmt.Sprintf("ffmpeg-%d-1", gone.Process.Pid), alive, "else"} {
		m.write(m.own(name+"/cgroup.procs"), "")
	}
	if _, err := newLimits(m.root, 1, 0); err != nil {
		t.Fatal(err)
	}
	if got := m.groups(); !slices.Equal(got, []string{"else", alive, "weir-main"}) {
		t.Errorf("groups: %v", got)
	}
}

// If limits are unavailable, the error says what to change, and the control groups stay as they were.
func TestNewLimitsExplainsWhyLimitsAreUnavailable(t *testing.T) {
	f := func(m machine, want string) {
		t.Helper()
		l, err := newLimits(m.root, 1, 1<<30)
		if l != nil || err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "encoder.memory") {
			t.Errorf("%v, not %s", err, want)
		}
		if on := m.read(m.own("cgroup.subtree_control")); on != "" {
			t.Errorf("%s: controllers %s", want, on)
		}
	}
	f(machine{t, t.TempDir(), "/"}, "version 2")

	m := newMachine(t, "/")
	m.write("proc/self/cgroup", "0::/../other\n")
	f(m, "not below")

	m = newMachine(t, "/")
	_ = os.Remove(filepath.Join(m.root, m.own("cgroup.type")))
	f(m, "whole machine")

	m = newMachine(t, "/user.slice/session")
	m.write(m.own("cgroup.procs"), fmt.Sprintf("%d\n%d\n", os.Getpid(), os.Getpid()+1))
	f(m, "other processes")

	m = newMachine(t, "/")
	m.write(m.own("weir-main"), "") // a group that nothing can move to
	f(m, "not a directory")
}

// Root may write to the control groups of systemd, which undoes what it did not allow.
func TestRootNeedsDelegationBySystemd(t *testing.T) {
	m := newMachine(t, "/system.slice/weir.service")
	_, err := newLimits(m.root, 1, 0)
	if refused := err != nil && strings.Contains(err.Error(), "Delegate=yes"); refused != (os.Geteuid() == 0) {
		t.Error(err)
	}
	if err := unix.Setxattr(filepath.Join(m.root, m.own("")), "user.delegate", []byte("1"), 0); err != nil {
		tier.Unsupported(t, "this file system keeps no attributes:", err)
	}
	if _, err := newLimits(m.root, 1, 0); err != nil {
		t.Error(err)
	}
}

func TestReleaseReportsOOMKill(t *testing.T) {
	f := func(events, want string) {
		t.Helper()
		g, err := newGroup(filepath.Join(t.TempDir(), "ffmpeg"), 0, 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		if err := set(g.dir.Name(), "memory.events", events); err != nil {
			t.Fatal(err)
		}
		switch err := g.release(); {
		case want == "" && err != nil, want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%q: %v", events, err)
		}
	}
	f("low 0\nhigh 0\nmax 812\noom 0\noom_kill 0\n", "")
	f("low 0\nhigh 0\nmax 31\noom 1\noom_kill 1\n", "more than 1048576 bytes of memory: raise encoder.memory")
	f("low 0\nhigh 0\nmax 0\noom 0\noom_kill 1\n", "the machine")
}

// It runs where the tests have a control group to themselves, as in
//
//	go test -c -o ffmpeg.test ./encoder/ffmpeg && systemd-run --wait --pipe -p Delegate=yes $PWD/ffmpeg.test -test.v -test.run Kernel
func TestTheKernelKeepsProcessesToTheirLimits(t *testing.T) {
	tier.Long(t)
	l, err := NewLimits(0.2, 32<<20)
	if err != nil {
		tier.Unsupported(t, "this system gives the test no control group of its own:", err)
	}
	eats := start(t, Options{Program: script(t, "echo '[error] about to eat' >&2; tail /dev/zero; true"), Limits: l})
	if err := wait(t, eats); err == nil || !strings.Contains(err.Error(), "FFmpeg was killed by the kernel because it had more than 33554432 bytes") {
		t.Errorf("a process that eats memory: %v", err)
	}
	fails := start(t, Options{Program: "false", Limits: l})
	if err := wait(t, fails); err == nil || err.Error() != "FFmpeg: exit status 1" {
		t.Errorf("one that fails: %v", err)
	}
	if _, err := Start(Options{Program: "missing", Limits: l}); err == nil {
		t.Error("a missing program starts")
	}

	began := time.Now()
	busy := start(t, Options{Program: script(t, "while :; do :; done"), Limits: l})
	dir := filepath.Join(l.groups.dir, fmt.Sprintf("ffmpeg-%d-4", os.Getpid()))
	if got := processes(dir); !slices.Equal(got, []int{busy.PID()}) {
		t.Errorf("%s has processes %v", dir, got)
	}
	var used time.Duration
	for time.Sleep(2 * time.Second); used < 200*time.Millisecond; time.Sleep(10 * time.Millisecond) {
		stat, err := os.ReadFile(filepath.Join(dir, "cpu.stat"))
		if err != nil || time.Since(began) > time.Minute {
			t.Fatalf("the process has run for %v: %v", used, err)
		}
		used = time.Duration(counters(string(stat))["usage_usec"]) * time.Microsecond
	}
	if passed := time.Since(began); used > passed*3/10 {
		t.Errorf("a fifth of a processor for %v: %v", passed, used)
	}
	busy.Kill()
	_ = wait(t, busy)

	if _, err := NewLimits(1, 0); err != nil { // after a reload of the config
		t.Error(err)
	}
	if left, _ := filepath.Glob(filepath.Join(l.groups.dir, processPrefix+"*")); len(left) > 0 {
		t.Errorf("groups left: %v", left)
	}
}

// Channels and films each request limits, while the other's FFmpeg may run.
func TestLimitsIgnoreWeirsOwnChildren(t *testing.T) {
	m := newMachine(t, "/")
	child := os.Getpid() + 1
	m.write(m.own("cgroup.procs"), fmt.Sprintf("%d\n%d\n", os.Getpid(), child))
	for parent, wanted := range map[int]bool{os.Getpid(): true, 1: false} {
		m.write(fmt.Sprintf("proc/%d/status", child), fmt.Sprintf("Name:\tffmpeg\nPPid:\t%d\n", parent))
		if _, err := findDelegation(m.root, os.Getpid()); (err == nil) != wanted {
			t.Errorf("beside a child of %d: %v", parent, err)
		}
	}
}
