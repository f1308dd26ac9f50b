package wire

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// queued returns how many bytes written to c its peer has not yet taken.
func queued(c net.Conn) (n int64) {
	control(c, func(fd int) {
		if q, err := unix.IoctlGetInt(fd, unix.SIOCOUTQ); err == nil {
			n = int64(q)
		}
	})
	return n
}

// hungUp reports whether the peer of fd closed, even if unread bytes of it are
// still there.
func hungUp(fd int) bool {
	p := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(p, 0)
	return n > 0 && err == nil && p[0].Revents&(unix.POLLRDHUP|unix.POLLHUP|unix.POLLERR) != 0
}

// clientLeft reports whether the peer of c has closed its side or reset the
// connection. It reads nothing and never blocks. A peer that closes only its
// sending half counts as gone, as it does with net/http.
func clientLeft(c net.Conn) (left bool) {
	control(c, func(fd int) {
		var b [1]byte
		n, _, err := unix.Recvfrom(fd, b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
		switch {
		case err == unix.EAGAIN || err == unix.EINTR:
		case err != nil:
			left = true
		case n == 0:
			left = true
		default:
			left = hungUp(fd) // a pipelined request waits before the end
		}
	})
	return left
}

// A tunnelled connection is encrypted by its listener.
type tunnelled interface{ Socket() net.Conn }

// control calls f with c's descriptor, if it has one. It uses Control and not
// Read: that would wait for a read of c that is under way.
func control(c net.Conn, f func(fd int)) {
	c = socketOf(c)
	if t, ok := c.(tunnelled); ok {
		c = t.Socket()
	}
	sc, ok := c.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := sc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) })
	}
}

// openFilesLimit returns how many files the process may open; 0: nobody knows.
func openFilesLimit() int {
	var r unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_NOFILE, &r) != nil {
		return 0
	}
	return int(min(r.Cur, 1<<30))
}
