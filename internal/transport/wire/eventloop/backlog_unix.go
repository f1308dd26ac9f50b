//go:build darwin || (linux && portable)

package eventloop

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// limitBacklog has a write to c wait when n bytes are not on their way yet.
func limitBacklog(c net.Conn, n int) {
	if sc, ok := c.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, n) })
		}
	}
}
