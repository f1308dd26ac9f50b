package upstream

import "golang.org/x/sys/unix"

// hasData reports whether there is something to read from fd: data, its end or an error. It reads nothing and
// never blocks.
func hasData(fd int) bool {
	for {
		p := [1]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		// Unlike a peek of recvfrom this allocates nothing: it is done for each request.
		n, err := unix.Poll(p[:], 0)
		if err != unix.EINTR {
			return n != 0 || err != nil
		}
	}
}
