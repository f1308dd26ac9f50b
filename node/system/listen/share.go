package listen

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// errNotShared is returned by a kernel without SO_REUSEPORT.
var errNotShared = errors.New("this kernel does not distribute the connections to one port among processes: delete share_port")

// socketConfig returns how to open a listening socket. With share other processes may listen on the
// same port.
func socketConfig(share bool) *net.ListenConfig {
	if !share {
		return &net.ListenConfig{}
	}
	return &net.ListenConfig{Control: func(_, _ string, c syscall.RawConn) error {
		var err error
		return errors.Join(c.Control(func(fd uintptr) { err = sharePort(int(fd)) }), err)
	}}
}

// sharePort lets other processes bind the port of a socket that is not bound yet. "For TCP sockets, this
// option allows accept(2) load distribution in a multi-threaded server to be improved by using a
// distinct listener socket for each thread" (socket(7), SO_REUSEPORT).
func sharePort(fd int) error {
	err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	if errors.Is(err, unix.ENOPROTOOPT) { // before Linux 3.9, and in sandboxes that emulate it
		return errNotShared
	}
	return err
}
