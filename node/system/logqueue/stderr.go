package logqueue

import (
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

// Untied returns what to write the log to, where it is w, and has descriptor 2 never block. What Go
// says of a crash goes there directly, while the process is frozen: with a reader
// that hangs a dead node would else never end, and nobody would start it again.
func Untied(w io.Writer) io.Writer {
	var is unix.Stat_t
	if w != os.Stderr || unix.Fstat(2, &is) != nil {
		return w
	}
	own, err := -1, error(nil)
	var room int
	var waiting uint
	switch is.Mode & unix.S_IFMT {
	case unix.S_IFIFO: // others may write to it too: only what is opened anew is non-blocking for weir alone
		if own, err = unix.Open("/proc/self/fd/2", unix.O_WRONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0); err != nil {
			return w // it is another user's, or nobody reads it
		}
		_, _ = unix.FcntlInt(uintptr(own), unix.F_SETPIPE_SZ, 1<<20) // for the stacks of many goroutines
		room, _ = unix.FcntlInt(uintptr(own), unix.F_GETPIPE_SZ, 0)
		waiting = unix.TIOCINQ
		err = unix.Dup3(own, 2, 0)
	case unix.S_IFSOCK: // journald's, which each service has for itself
		if own, err = unix.FcntlInt(2, unix.F_DUPFD_CLOEXEC, 3); err == nil {
			room, _ = unix.GetsockoptInt(own, unix.SOL_SOCKET, unix.SO_SNDBUF)
			waiting = unix.TIOCOUTQ
			err = unix.SetNonblock(2, true)
		}
	default:
		return w
	}
	if err != nil {
		_ = unix.Close(own)
		return w
	}
	return &sparing{to: os.NewFile(uintptr(own), "standard error"), fd: own, most: room / 4, waiting: waiting}
}

// sparing writes to a pipe or socket while little in it waits for its reader: the rest is for what is
// said of a crash, which does not wait and would else be lost with a reader that hangs.
type sparing struct {
	to      io.Writer
	fd      int
	most    int  // bytes that may wait: a pipe's pages may be half empty
	waiting uint // the ioctl that tells how many do
}

// Write implements [io.Writer].
func (s *sparing) Write(p []byte) (int, error) {
	if n, err := unix.IoctlGetInt(s.fd, s.waiting); err == nil && n > s.most {
		reader := []unix.PollFd{{Fd: int32(s.fd)}}
		if gone, _ := unix.Poll(reader, 0); gone == 0 {
			return 0, unix.EAGAIN
		}
	}
	return s.to.Write(p)
}

// File returns the file that standard error is, and "" where it is none. One that was deleted has
// lost its name.
func File() (name string, deleted bool) {
	var is unix.Stat_t
	if unix.Fstat(2, &is) != nil || is.Mode&unix.S_IFMT != unix.S_IFREG {
		return "", false
	}
	name, err := os.Readlink("/proc/self/fd/2")
	if err != nil {
		return "", false
	}
	return strings.TrimSuffix(name, " (deleted)"), is.Nlink == 0
}
