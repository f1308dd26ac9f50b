package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
)

// A Machine is a Debian that ends with its test.
type Machine struct {
	t   testing.TB
	pid int // of its first process, as the host sees it
}

// Boot starts a machine with systemd, FFmpeg and the tools that .ci/rootfs lists, and without weir.
func Boot(t testing.TB) *Machine {
	t.Helper()
	m := boot(t)
	m.Await("systemctl is-active multi-user.target")
	t.Cleanup(func() {
		if t.Failed() {
			log, _ := m.Try("systemctl --failed; journalctl --no-pager --lines 60")
			t.Logf("the machine's journal:\n%s", log)
		}
	})
	return m
}

// Bare starts a machine with the least that Debian installs: no systemd and no FFmpeg. It needs
// only namespaces, and no control group.
func Bare(t testing.TB) *Machine {
	t.Helper()
	cmd := exec.Command("sh", "-c", overlay+chroot, "sh", rootFS(t, "bare"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWUTS | unix.CLONE_NEWIPC}
	m := start(t, cmd, func() int {
		if name, _ := os.ReadFile(fmt.Sprintf("/proc/%d/comm", cmd.Process.Pid)); string(name) == "sleep\n" {
			return cmd.Process.Pid
		}
		return 0
	})
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // process 1 takes all others with it
	return m
}

// overlay begins both ways to start. It runs in a mount namespace of its own, which takes the
// overlay with it when it ends. Its argument is the root file system.
const overlay = `set -eu
mount --make-rprivate /
mount -t tmpfs -o size=8g,mode=755 tmpfs /run
mkdir /run/upper /run/work /run/root
mount -t overlay -o "lowerdir=$1,upperdir=/run/upper,workdir=/run/work" overlay /run/root
cd /run/root
: >etc/machine-id
: >etc/resolv.conf
echo tv1 >etc/hostname
printf '127.0.0.1 localhost tv1\n::1 localhost\n' >etc/hosts
echo 'APT::Get::Assume-Yes "true";' >etc/apt/apt.conf.d/yes
rm -f etc/systemd/system/timers.target.wants/*
`

const chroot = `ip link set lo up
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
for device in null zero random urandom; do
	[ -e dev/$device ] || : >dev/$device
	mount --bind /dev/$device dev/$device
done
exec chroot . sleep infinity`

// nspawn has the mount of cgroup2 as a second argument.
const nspawn = `[ "$2" = /sys/fs/cgroup ] || mount --bind "$2" /sys/fs/cgroup
export SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1
exec systemd-nspawn --quiet --directory /run/root --machine tv1 --register=no --keep-unit --private-network \
	--system-call-filter='landlock_create_ruleset landlock_add_rule landlock_restrict_self' \
	--link-journal=no --resolv-conf=off --timezone=off --console=pipe --boot systemd.unified_cgroup_hierarchy=1`

func boot(t testing.TB) *Machine {
	t.Helper()
	lower := rootFS(t, "server")
	tier.Need(t, "systemd-nspawn")
	mount, group := newGroup(t)
	cmd := exec.Command("sh", "-c", overlay+nspawn, "sh", lower, mount)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS, UseCgroupFD: true, CgroupFD: int(group.Fd())}
	return start(t, cmd, func() int { return firstProcess(group.Name()) })
}

// start runs the command of a machine, and waits until first returns the machine's process 1.
func start(t testing.TB, cmd *exec.Cmd, first func() int) *Machine {
	t.Helper()
	output, err := os.Create(filepath.Join(t.TempDir(), "console"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd.Env, cmd.Stdout, cmd.Stderr = []string{searchPath}, output, output
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	started, ended := make(chan error), make(chan error, 1)
	go func() {
		runtime.LockOSThread() // Pdeathsig follows the thread
		started <- cmd.Start()
		ended <- cmd.Wait()
	}()
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); {
		if pid := first(); pid != 0 {
			return &Machine{t, pid}
		}
		select {
		case err := <-ended:
			text, _ := os.ReadFile(output.Name())
			t.Fatalf("the machine ended: %v\n%s", err, text)
		case <-time.After(20 * time.Millisecond):
		}
	}
	t.Fatal("the machine did not start")
	return nil
}

// watcher kills all in a control group and removes it when its input ends, which also happens if
// the test is interrupted.
const watcher = `cat
echo 1 >"$0/cgroup.kill"
for try in $(seq 600); do
	find "$0" -depth -type d -exec rmdir {} + 2>/dev/null
	[ -d "$0" ] || exit 0
	sleep 0.1
done
exit 1`

// newGroup makes a control group below the test's own, which ends with the test.
func newGroup(t testing.TB) (mount string, group *os.File) {
	t.Helper()
	for _, dir := range []string{"/sys/fs/cgroup/unified", "/sys/fs/cgroup"} {
		if unix.Access(dir+"/cgroup.controllers", unix.F_OK) == nil && unix.Access(dir, unix.W_OK) == nil {
			mount = dir
		}
	}
	if mount == "" {
		t.Fatal("this test needs a writable cgroup2 at /sys/fs/cgroup, to boot systemd")
	}
	list, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	_, own, _ := strings.Cut("\n"+string(list), "\n0::")
	own, _, _ = strings.Cut(own, "\n")
	dir, err := os.MkdirTemp(mount+own, "weir-install-")
	if err != nil {
		t.Fatal(err)
	}
	if unix.Access(dir+"/cgroup.kill", unix.F_OK) != nil {
		_ = os.Remove(dir)
		t.Fatal("this test needs Linux 5.14 or later, to end a booted systemd")
	}
	watch := exec.Command("sh", "-c", watcher, dir)
	watch.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // out of reach of Ctrl-C
	alive, err := watch.StdinPipe()
	if err == nil {
		err = watch.Start()
	}
	if err == nil {
		group, err = os.Open(dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(group.Close(), alive.Close(), watch.Wait()); err != nil {
			t.Errorf("end the machine in %s: %v", dir, err)
		}
	})
	return mount, group
}

// groupsBelow returns a control group and all below it, parents first.
func groupsBelow(dir string) (groups []string) {
	_ = filepath.WalkDir(dir, func(p string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() { // else it has just been removed
			groups = append(groups, p)
		}
		return nil
	})
	return groups
}

// firstProcess returns the host's ID of the machine's process 1, or 0 while that is still systemd-nspawn.
func firstProcess(group string) int {
	for _, g := range groupsBelow(group) {
		list, _ := os.ReadFile(g + "/cgroup.procs")
		for id := range strings.FieldsSeq(string(list)) {
			status, _ := os.ReadFile("/proc/" + id + "/status")
			_, ids, _ := strings.Cut(string(status), "\nNSpid:")
			ids, _, _ = strings.Cut(ids, "\n")
			name, _, _ := strings.Cut(string(status), "\n")
			if strings.HasSuffix(ids, "\t1") && name == "Name:\tsystemd" {
				pid, _ := strconv.Atoi(id)
				return pid
			}
		}
	}
	return 0
}

const (
	searchPath = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	patience   = 6 * time.Minute // for anything on a machine; it only catches a hang
)

// Command returns a command that runs a script of bash as root in /root, and stops at its first error.
func (m *Machine) Command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", "--target", strconv.Itoa(m.pid), "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup",
		"--root", "--wd", "bash", "-euo", "pipefail", "-c", "cd /root\n"+script)
	cmd.Env = []string{searchPath, "HOME=/root", "USER=root", "LANG=C.UTF-8", "DEBIAN_FRONTEND=noninteractive"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second // what the script left in the background keeps its output open
	return cmd
}

// Try runs a script, and returns all that it printed.
func (m *Machine) Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	out, err := m.Command(ctx, script).CombinedOutput()
	if errors.Is(err, exec.ErrWaitDelay) {
		err = nil
	}
	return string(out), err
}

// Run is Try for a script that must succeed.
func (m *Machine) Run(script string) string {
	m.t.Helper()
	out, err := m.Try(script)
	if err != nil {
		m.t.Fatalf("%s\n%v:\n%s", script, err, out)
	}
	return out
}

// Await repeats a script until it succeeds.
func (m *Machine) Await(script string) string {
	m.t.Helper()
	for deadline := time.Now().Add(patience / 2); ; time.Sleep(200 * time.Millisecond) {
		out, err := m.Try(script)
		if err == nil {
			return out
		}
		if time.Now().After(deadline) {
			m.t.Fatalf("%s\nnever succeeded: %v:\n%s", script, err, out)
		}
	}
}

// Start runs a script until the test ends, and logs what it printed if the test fails.
func (m *Machine) Start(script string) {
	done := make(chan []byte, 1)
	go func() {
		out, _ := m.Command(m.t.Context(), script).CombinedOutput()
		done <- out
	}()
	m.t.Cleanup(func() {
		if out := <-done; m.t.Failed() {
			m.t.Logf("%s\nprinted:\n%s", script, out[max(0, len(out)-4000):])
		}
	})
}

// Path returns the name by which the host reaches a file of the machine. An absolute symbolic
// link in it leads to the host's file.
func (m *Machine) Path(name string) string { return fmt.Sprintf("/proc/%d/root%s", m.pid, name) }

// Copy copies a file of the host to the machine: into a directory if to ends with a slash.
func (m *Machine) Copy(file, to string) {
	m.t.Helper()
	if out, err := exec.Command("cp", file, m.Path(to)).CombinedOutput(); err != nil {
		m.t.Fatalf("copy %s: %v: %s", file, err, out)
	}
}

// Write writes a file.
func (m *Machine) Write(name, text string) {
	m.t.Helper()
	cmd := m.Command(m.t.Context(), fmt.Sprintf("mkdir -p %q; cat >%q", filepath.Dir(name), name))
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		m.t.Fatalf("write %s: %v: %s", name, err, out)
	}
}

// Read returns a file.
func (m *Machine) Read(name string) string {
	m.t.Helper()
	return m.Run(fmt.Sprintf("cat %q", name))
}

// Dial connects from within the machine's network. The address has no host name.
func (m *Machine) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = m.inNetwork(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// Listen listens for TCP in the machine's network, until the test ends.
func (m *Machine) Listen(address string) (ln net.Listener) {
	m.t.Helper()
	if err := m.inNetwork(func() (err error) { ln, err = net.Listen("tcp", address); return err }); err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = ln.Close() })
	return ln
}

// inNetwork calls f on a thread in the machine's network.
func (m *Machine) inNetwork(f func() error) error {
	network, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", m.pid))
	if err != nil {
		return err
	}
	defer network.Close()
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: the thread ends with the goroutine
		if err := unix.Setns(int(network.Fd()), unix.CLONE_NEWNET); err != nil {
			result <- fmt.Errorf("enter the machine's network: %w", err)
			return
		}
		result <- f()
	}()
	return <-result
}
