package hostaddr

import (
	"context"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// RoundTrip opens a TCP connection, and returns how long its handshake took. It sends nothing. The kernel has
// measured that, so neither DNS nor a busy CPU adds to it.
func RoundTrip(ctx context.Context, d *net.Dialer, address string) (time.Duration, error) {
	began := time.Now()
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	took := time.Since(began)
	if measured, ok := kernelRoundTrip(conn.(*net.TCPConn)); ok {
		return measured, nil
	}
	return took, nil
}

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
