package ffmpeg

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"

	"golang.org/x/sys/unix"
)

// Stdin is the address at which FFmpeg opens Options.Stdin as a file in which it can seek.
const Stdin = "file:/proc/self/fd/0"

// spawn starts a process in the sandbox. The kernel kills it and its children when weir ends, or release is called.
func (s Sandbox) spawn(cmd *exec.Cmd, a Access) (release func(), err error) {
	ruleset, err := s.ruleset(cmd, a)
	if err != nil {
		return nil, fmt.Errorf("confine it (encoder.confine): %w", err)
	}
	if ruleset >= 0 {
		defer unix.Close(ruleset)
	}
	theirs, ours, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer theirs.Close()
	release = func() { _ = ours.Close() }
	cmd.ExtraFiles = append(cmd.ExtraFiles, theirs)
	cmd.SysProcAttr = cmp.Or(cmd.SysProcAttr, &syscall.SysProcAttr{})
	cmd.SysProcAttr.Setpgid = true // Ctrl-C is for weir, which ends FFmpeg in good order
	err = onOwnThread(func() error {
		if err := restrictThread(ruleset); err != nil {
			return fmt.Errorf("confine it (encoder.confine): %w", err)
		}
		return cmd.Start()
	})
	if err != nil {
		release()
		return nil, err
	}
	if err := killAtClose(theirs, cmd.Process.Pid); err != nil {
		release()
		return nil, errors.Join(err, cmd.Process.Kill(), cmd.Wait())
	}
	return release, nil
}

// onOwnThread calls f on a thread that ends afterwards. A thread that stayed in a process's sandbox could be traced by
// that process, with all of weir's memory.
func onOwnThread(f func() error) error {
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		if unix.Gettid() != os.Getpid() {
			result <- f()
			return
		}
		defer runtime.UnlockOSThread() // Go never ends the main thread, so this goroutine keeps the next one off it
		result <- onOwnThread(f)
	}()
	return <-result
}

// killAtClose has the kernel kill a process group when the other end of a pipe closes (fcntl(2), F_SETSIG).
// PR_SET_PDEATHSIG would kill it as soon as the thread ends that has started it.
func killAtClose(pipe *os.File, group int) error {
	for _, call := range [][2]int{{unix.F_SETOWN, -group}, {unix.F_SETSIG, int(unix.SIGKILL)}, {unix.F_SETFL, unix.O_ASYNC}} {
		if _, err := unix.FcntlInt(pipe.Fd(), call[0], call[1]); err != nil {
			return fmt.Errorf("tie it to weir's life: %w", err)
		}
	}
	return nil
}

// grow gives a pipe room for a chunk of media, so that writer and reader wake each other less often. All pipes of a user
// share 64 MiB (fs.pipe-user-pages-soft), beyond which new ones get two pages.
func grow(pipe *os.File) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, 256<<10) }) // more than a user may: it stays as it is
}
