package ffmpeg

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// The control groups that weir makes.
const (
	ownGroup      = "weir-main" // of weir itself
	processPrefix = "ffmpeg-"   // of a process: then weir's process ID, and a number
)

// A delegation is a control group that is weir's alone.
type delegation struct {
	dir string
	pid int // of weir
}

// findDelegation returns the control group that weir was started in, if weir may make others in it.
func findDelegation(root string, pid int) (*delegation, error) {
	mount := filepath.Join(root, "sys/fs/cgroup")
	if _, err := os.Stat(filepath.Join(mount, "cgroup.controllers")); err != nil {
		return nil, errors.New("they need version 2 of Linux's cgroups, at /sys/fs/cgroup")
	}
	list, err := os.ReadFile(filepath.Join(root, "proc/self/cgroup"))
	if err != nil {
		return nil, err
	}
	_, name, _ := strings.Cut("\n"+string(list), "\n0::")
	name, _, _ = strings.Cut(name, "\n")
	if !filepath.IsAbs(name) || strings.HasPrefix(name, "/..") {
		return nil, fmt.Errorf("weir's control group %q is not below /sys/fs/cgroup", name)
	}
	if filepath.Base(name) == ownGroup { // weir or its parent process has moved there already
		name = filepath.Dir(name)
	}
	d := &delegation{filepath.Join(mount, name), pid}
	if err := d.check(root); err != nil {
		return nil, fmt.Errorf("weir's control group %s %w", name, err)
	}
	return d, nil
}

// check returns an error if weir must not change the group.
func (d *delegation) check(root string) error {
	if _, err := os.Stat(filepath.Join(d.dir, "cgroup.type")); err != nil { // "exists on non-root cgroups" (cgroup-v2.rst)
		return errors.New("is that of the whole machine: start weir by systemd, with Delegate=yes in its unit, or in a container")
	}
	if ext := filepath.Ext(d.dir); os.Geteuid() == 0 && (ext == ".service" || ext == ".scope") && !d.marked() {
		return errors.New("is systemd's: set Delegate=yes in the unit")
	}
	for _, dir := range []string{d.dir, filepath.Join(d.dir, ownGroup)} {
		for _, pid := range processes(dir) {
			if pid != d.pid && pid != 1 && !d.started(root, pid, dir) { // 1: the container's init process
				return fmt.Errorf("has other processes (%d): start weir by systemd, with Delegate=yes in its unit, or in a container of its own", pid)
			}
		}
	}
	return nil
}

// started reports whether a process of a group is a child of weir's, or has ended since the group listed it.
func (d *delegation) started(root string, pid int, dir string) bool {
	status, err := os.ReadFile(filepath.Join(root, "proc", strconv.Itoa(pid), "status"))
	if err != nil {
		return !slices.Contains(processes(dir), pid)
	}
	return strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", d.pid))
}

// marked reports whether systemd delegated the group. Permissions do not show that to root, who may write to all
// groups.
func (d *delegation) marked() bool {
	value := make([]byte, 1)
	for _, name := range []string{"trusted.delegate", "user.delegate"} {
		if n, err := unix.Getxattr(d.dir, name, value); err == nil && n == 1 && value[0] == '1' {
			return true
		}
	}
	return false
}

// enable lets the groups in this one have limits: weir moves into one of them, as only leaves may have
// processes then ("no internal process constraint", cgroup-v2.rst).
func (d *delegation) enable(controllers []string) error {
	has, err := os.ReadFile(filepath.Join(d.dir, "cgroup.controllers"))
	if err != nil {
		return err
	}
	for _, c := range controllers {
		if !slices.Contains(strings.Fields(string(has)), c) {
			return fmt.Errorf("weir's control group has no controller %s: systemd or the container runtime has not delegated it", c)
		}
	}
	// A call without arguments is invalid, unless a seccomp filter blocks clone3.
	if _, _, errno := unix.Syscall(unix.SYS_CLONE3, 0, 0, 0); errno != unix.EINVAL {
		return fmt.Errorf("weir may not start processes in control groups (clone3: %w): a seccomp filter forbids it, as with RestrictNamespaces= in a systemd unit", errno)
	}
	own := filepath.Join(d.dir, ownGroup)
	if err := os.Mkdir(own, 0o755); err != nil && !errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%w: set Delegate=yes in weir's systemd unit, or give its container a writable /sys/fs/cgroup", err)
	}
	d.sweep()
	moved := processes(d.dir)
	err = move(moved, own)
	if err == nil {
		err = set(d.dir, "cgroup.subtree_control", "+"+strings.Join(controllers, " +"))
	}
	if err != nil {
		_ = move(moved, d.dir)
		_ = os.Remove(own)
	}
	return err
}

// sweep removes the groups that a killed weir left behind.
func (d *delegation) sweep() {
	groups, _ := filepath.Glob(filepath.Join(d.dir, processPrefix+"*-*"))
	for _, dir := range groups {
		owner, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), processPrefix), "-")
		if pid, err := strconv.Atoi(owner); err == nil && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			removeGroup(dir)
		}
	}
}

// processes returns the IDs of the processes in a control group.
func processes(dir string) (pids []int) {
	list, _ := os.ReadFile(filepath.Join(dir, "cgroup.procs"))
	for _, f := range strings.Fields(string(list)) {
		if pid, err := strconv.Atoi(f); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

func move(pids []int, dir string) error {
	for _, pid := range pids {
		if err := set(dir, "cgroup.procs", strconv.Itoa(pid)); err != nil && !errors.Is(err, syscall.ESRCH) {
			return err
		}
	}
	return nil
}
