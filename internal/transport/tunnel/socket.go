package tunnel

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// infoOf returns what the kernel has measured of a connection; false: it is closed, or no TCP.
func infoOf(socket net.Conn) (out socketInfo, ok bool) {
	control(socket, func(fd int) {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil || info.Rtt == 0 {
			return
		}
		ok = true
		out.roundTrip = time.Duration(min(info.Min_rtt, info.Rtt)) * time.Microsecond
		out.received = int64(info.Bytes_received)
		out.outOfOrder = info.Rcv_ooopack
	})
	return out, ok
}

// useBBR leaves a socket as it is if the kernel lacks BBR, or if the operator has locked the choice for a route.
func useBBR(socket net.Conn) {
	control(socket, func(fd int) {
		_ = unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "bbr") // edges warn of a path that stays too slow
	})
}

func control(socket net.Conn, f func(fd int)) {
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f(int(fd)) }) // it fails for a closed socket, which its user sees
	}
}
