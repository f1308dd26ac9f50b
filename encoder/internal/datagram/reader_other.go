//go:build !linux

package datagram

import (
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// batch is how many datagrams one system call reads.
const batch = 1

// prepare lets other programs share a group, for which SO_REUSEADDR is not enough everywhere.
func (e *endpoint) prepare(fd int) {
	if e.reuse && e.addr.IsMulticast() {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) // bind reports a port that is taken
	}
}

// A reader reads the datagrams of a socket one by one, as they arrive.
type reader struct {
	fd   int
	data []byte
	from netip.Addr
}

func newReader(fd int) (*reader, error) { return &reader{fd: fd, data: make([]byte, maxDatagram)}, nil }

func (r *reader) close() {}

// queue knows nothing of the socket's buffer, so no datagrams gather in it.
func (r *reader) queue() (used, size int, dropped int64) { return 0, 0, 0 }

func (r *reader) read() (int, error) {
	n, from, err := unix.Recvfrom(r.fd, r.data[:maxDatagram], unix.MSG_DONTWAIT)
	if err != nil {
		return 0, err
	}
	switch from := from.(type) {
	case *unix.SockaddrInet4:
		r.from = netip.AddrFrom4(from.Addr)
	case *unix.SockaddrInet6:
		r.from = netip.AddrFrom16(from.Addr).Unmap()
	}
	r.data = r.data[:n]
	return 1, nil
}

func (r *reader) datagram(_ int, now time.Time) (b []byte, from netip.Addr, arrived time.Time) {
	return r.data, r.from, now
}
