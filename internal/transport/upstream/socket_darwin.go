package upstream

import "golang.org/x/sys/unix"

// hasData reports whether there is something to read from fd: data, its end or an error. It reads nothing and
// never blocks.
func hasData(fd int) bool {
	var b [1]byte
	for {
		_, _, err := unix.Recvfrom(fd, b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
		if err != unix.EINTR {
			return err != unix.EAGAIN
		}
	}
}
