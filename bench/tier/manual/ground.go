package manual

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"weir/bench/tier"
)

// namespaces gives a process its own network, mounts, processes, host name and, without root, users.
// When the process ends, the kernel kills all that it has started.
func namespaces() *syscall.SysProcAttr {
	a := &syscall.SysProcAttr{
		Pdeathsig:  syscall.SIGKILL,
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC,
	}
	if uid, gid := os.Getuid(), os.Getgid(); uid != 0 {
		a.Cloneflags |= syscall.CLONE_NEWUSER
		a.UidMappings = []syscall.SysProcIDMap{{HostID: uid, Size: 1}}
		a.GidMappings = []syscall.SysProcIDMap{{HostID: gid, Size: 1}}
	}
	return a
}

// layGround makes all files and the kernel's settings read-only, but for those of this network. Then it
// lays memory over the directories that an operator writes to, and puts weir at /run/bin/weir.
func layGround() error {
	if os.Getpid() != 1 {
		return errors.New("this process has no namespaces of its own")
	}
	weir, err := os.Open(os.Getenv(tier.BinaryKey)) // before a mount covers it
	if err != nil {
		return err
	}
	defer weir.Close()
	err = unix.MountSetattr(unix.AT_FDCWD, "/", unix.AT_RECURSIVE, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY, Propagation: unix.MS_PRIVATE})
	if err != nil {
		return fmt.Errorf("make / read-only: %w", err)
	}
	for _, m := range []struct {
		from, to, kind string
		flags          uintptr
	}{
		{"proc", "/proc", "proc", unix.MS_NOSUID | unix.MS_NODEV | unix.MS_NOEXEC},
		{"/proc/sys/net", "/proc/sys/net", "", unix.MS_BIND},
		{"/proc/sys", "/proc/sys", "", unix.MS_BIND | unix.MS_REC},
		{"tmpfs", "/run", "tmpfs", 0},
		{"tmpfs", "/dev/shm", "tmpfs", 0},
	} {
		if err := unix.Mount(m.from, m.to, m.kind, m.flags, ""); err != nil {
			return fmt.Errorf("mount %s: %w", m.to, err)
		}
	}
	if err := unix.MountSetattr(unix.AT_FDCWD, "/proc/sys", 0, &unix.MountAttr{Attr_set: unix.MOUNT_ATTR_RDONLY}); err != nil {
		return fmt.Errorf("make /proc/sys read-only: %w", err)
	}
	// Other users could not follow a link into a closed directory.
	const program = "/run/bin/weir"
	if err := errors.Join(os.Mkdir("/run/bin", 0o755), os.WriteFile(program, nil, 0o755), unix.Mount(fmt.Sprint("/proc/self/fd/", weir.Fd()), program, "", unix.MS_BIND, "")); err != nil {
		return fmt.Errorf("mount %s: %w", program, err)
	}
	for _, dir := range []string{"/etc", "/tmp"} {
		if err := overlay(dir); err != nil {
			return err
		}
	}
	checkout, err := os.Open(Root())
	if err != nil {
		return err
	}
	defer checkout.Close()
	if err := unix.Mount("tmpfs", "/var", "tmpfs", 0, "mode=755"); err != nil {
		return fmt.Errorf("mount /var: %w", err)
	}
	if strings.HasPrefix(Root(), "/var/") { // the new /var has covered it
		if err := errors.Join(os.MkdirAll(Root(), 0o755), unix.Mount(fmt.Sprint("/proc/self/fd/", checkout.Fd()), Root(), "", unix.MS_BIND|unix.MS_REC, "")); err != nil {
			return fmt.Errorf("mount %s again: %w", Root(), err)
		}
	}
	for _, dir := range []string{"/var/lib", "/var/log", "/var/cache", "/var/spool", "/var/tmp", "/var/www", "/run/netns"} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return err
		}
	}
	return errors.Join(os.Symlink("/run", "/var/run"), unix.Sethostname([]byte("edge1")))
}

// overlay makes a directory writable. What is written stays in memory.
func overlay(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	layer, err := os.MkdirTemp("/run", "layer-")
	if err != nil {
		return err
	}
	upper, work := layer+"/upper", layer+"/work"
	if err := errors.Join(os.Mkdir(upper, 0o755), os.Chmod(upper, info.Mode()), os.Mkdir(work, 0o755)); err != nil {
		return err
	}
	if err := unix.Mount("overlay", dir, "overlay", 0, "lowerdir="+dir+",upperdir="+upper+",workdir="+work); err != nil {
		return fmt.Errorf("lay memory over %s: %w", dir, err)
	}
	return nil
}

// wasRead reports whether a file has been read since its time of access was set to 1970.
func wasRead(info os.FileInfo) bool { return info.Sys().(*syscall.Stat_t).Atim.Sec > 1 }
