package listen

import (
	"errors"

	"golang.org/x/sys/unix"
)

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
