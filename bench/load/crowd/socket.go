package crowd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A socket is a viewer's end of a TCP connection. It either blocks a thread, which costs the kernel
// nothing beside the socket itself, or is polled by the runtime and knows when its bytes arrived.
type socket struct {
	net.Conn // nil: crypto/tls calls only the methods below

	fd      int
	file    *os.File // nil: the socket blocks
	raw     syscall.RawConn
	arrived time.Time // when the kernel received the last bytes that were read

	// A polled read passes its arguments and results here, so that it allocates nothing.
	receive func(fd uintptr) bool
	into    []byte
	n       int
	err     error
	control [4]uint64 // room for a header and a timespec
}

var errLate = errors.New("no answer in time")

// connect opens the socket. A polled one waits for the connection in its first write.
func (s *socket) connect(from netip.Addr, to netip.AddrPort, polled bool) (err error) {
	kind := unix.SOCK_STREAM | unix.SOCK_CLOEXEC
	if polled {
		kind |= unix.SOCK_NONBLOCK
	}
	if s.fd, err = unix.Socket(unix.AF_INET, kind, 0); err != nil {
		return fmt.Errorf("open a socket: %w", err)
	}
	if polled {
		err = unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)
	}
	if err == nil {
		err = dial(s.fd, from, to, polled)
	}
	if err != nil {
		_ = s.Close()
		return err
	}
	if polled {
		s.file, s.receive = os.NewFile(uintptr(s.fd), "socket"), s.receiveStamped
		s.raw, err = s.file.SyscallConn()
	}
	return err
}

func dial(fd int, from netip.Addr, to netip.AddrPort, polled bool) error {
	limit := unix.NsecToTimeval(int64(patience))
	// Without the first option bind takes a port that no other socket has, whatever its peer: there
	// are as many as that in all. Without the last each connection would leave a trace for a minute.
	if err := errors.Join(
		unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1),
		unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1),
		unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &limit),
		unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &limit),
		unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}),
	); err != nil {
		return err
	}
	if err := unix.Bind(fd, &unix.SockaddrInet4{Addr: from.As4()}); err != nil {
		return fmt.Errorf("use the address %s: %w", from, err)
	}
	for {
		switch err := unix.Connect(fd, &unix.SockaddrInet4{Port: int(to.Port()), Addr: to.Addr().As4()}); err {
		case unix.EINTR:
		case nil, unix.EISCONN:
			return nil
		case unix.EINPROGRESS:
			if polled {
				return nil
			}
			return fmt.Errorf("connect from %s: nobody took the connection within %s", from, patience)
		case unix.EADDRNOTAVAIL:
			return fmt.Errorf("connect from %s: no port is free (net.ipv4.ip_local_port_range)", from)
		default:
			return fmt.Errorf("connect from %s: %w", from, err)
		}
	}
}

// after returns the n-th address behind a.
func after(a netip.Addr, n int) netip.Addr {
	b := a.As4()
	binary.BigEndian.PutUint32(b[:], binary.BigEndian.Uint32(b[:])+uint32(n))
	return netip.AddrFrom4(b)
}

// Read implements [io.Reader].
func (s *socket) Read(p []byte) (int, error) {
	if s.file == nil {
		for s.err = unix.EINTR; s.err == unix.EINTR; {
			s.n, s.err = unix.Read(s.fd, p)
		}
	} else {
		s.into = p
		if err := s.raw.Read(s.receive); err != nil {
			s.err = err
		}
	}
	switch {
	case s.err == unix.EAGAIN || errors.Is(s.err, os.ErrDeadlineExceeded):
		return 0, errLate
	case s.err != nil:
		return 0, s.err
	case s.n == 0:
		return 0, io.EOF
	}
	return s.n, nil
}

// receiveStamped reads, and notes the kernel's time of arrival. That time does not depend on how long
// the process was busy with other viewers, who in real life have machines of their own.
func (s *socket) receiveStamped(fd uintptr) (done bool) {
	control := unsafe.Slice((*byte)(unsafe.Pointer(&s.control)), unsafe.Sizeof(s.control))
	var size int
	s.n, size, _, _, s.err = unix.Recvmsg(int(fd), s.into, control, 0)
	if s.err != nil {
		return s.err != unix.EAGAIN
	}
	if size == 0 { // the kernel begins to stamp a moment after the first socket asks for it
		s.arrived = time.Now()
	} else {
		s.arrived = time.Unix((*unix.Timespec)(unsafe.Pointer(&control[unix.CmsgLen(0)])).Unix())
	}
	return true
}

// Write implements [io.Writer].
func (s *socket) Write(p []byte) (int, error) {
	if s.file != nil {
		return s.file.Write(p)
	}
	n, err := unix.Write(s.fd, p)
	if err == nil && n < len(p) {
		err = io.ErrShortWrite
	}
	return max(n, 0), err
}

// wait bounds what a polled socket does from now on. One that blocks waits for [patience] in each call.
func (s *socket) wait(d time.Duration) {
	if s.file != nil {
		_ = s.file.SetDeadline(time.Now().Add(d))
	}
}

// silent reports whether the server has neither sent anything nor closed the connection.
func (s *socket) silent() bool {
	_, _, err := unix.Recvfrom(s.fd, make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return err == unix.EAGAIN
}

// SetWriteDeadline does nothing: crypto/tls calls it before a last alert.
func (s *socket) SetWriteDeadline(time.Time) error { return nil }

// Close implements [io.Closer]. It may be called again, and on a socket whose fd is -1.
func (s *socket) Close() error {
	fd := s.fd
	s.fd = -1
	switch {
	case fd < 0:
		return nil
	case s.file != nil:
		return s.file.Close()
	}
	return unix.Close(fd)
}
