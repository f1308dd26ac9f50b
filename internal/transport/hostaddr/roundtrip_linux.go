package hostaddr

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

func kernelRoundTrip(conn *net.TCPConn) (took time.Duration, ok bool) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, false
	}
	err = raw.Control(func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			took = time.Duration(info.Rtt) * time.Microsecond
		}
	})
	return took, err == nil && took > 0
}
