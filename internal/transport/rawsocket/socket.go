package rawsocket

import (
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"
)

type rawSocket struct {
	net.Conn
	raw syscall.RawConn
}

// Wrap returns a TCP connection that bypasses the scheduler, and any other as it is.
func Wrap(c net.Conn) net.Conn {
	if tcp, ok := c.(*net.TCPConn); ok {
		if raw, err := tcp.SyscallConn(); err == nil { // else it is closed, which its first use reports
			return &rawSocket{c, raw}
		}
	}
	return c
}

// Read implements [net.Conn].
func (s *rawSocket) Read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	var errno syscall.Errno
	err = s.raw.Read(func(fd uintptr) bool {
		n, errno = transfer(syscall.SYS_READ, fd, p)
		return errno != syscall.EAGAIN
	})
	if err = s.failure("read", errno, err); err == nil && n == 0 {
		return 0, io.EOF
	}
	return n, err
}

// Write implements [net.Conn].
func (s *rawSocket) Write(p []byte) (n int, err error) {
	var errno syscall.Errno
	err = s.raw.Write(func(fd uintptr) bool {
		for errno = 0; n < len(p) && errno == 0; {
			var sent int
			sent, errno = transfer(syscall.SYS_WRITE, fd, p[n:])
			n += sent
		}
		return errno != syscall.EAGAIN
	})
	return n, s.failure("write", errno, err)
}

// transfer reads or writes p, which is not empty.
func transfer(call, fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
		if errno == 0 {
			return int(n), 0
		}
		if errno != syscall.EINTR {
			return 0, errno
		}
	}
}

// failure returns the error that a [net.TCPConn] would, for net/http looks into it. waiting is that of the poller.
func (s *rawSocket) failure(op string, errno syscall.Errno, waiting error) error {
	if e, ok := waiting.(*net.OpError); ok {
		e.Op = op
	}
	if waiting != nil || errno == 0 {
		return waiting
	}
	return &net.OpError{Op: op, Net: "tcp", Source: s.LocalAddr(), Addr: s.RemoteAddr(), Err: os.NewSyscallError(op, errno)}
}
