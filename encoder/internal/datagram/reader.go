package datagram

import (
	"net/netip"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// batch is how many datagrams one system call reads.
const batch = 32

// prepare sets the options for timestamps and groups. A kernel that lacks one still delivers the datagrams.
func (e *endpoint) prepare(fd int) {
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)
	// By default a group also arrives from the interfaces at which other sockets have joined it.
	switch {
	case !e.addr.IsMulticast():
	case e.addr.Is4():
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_MULTICAST_ALL, 0)
	case e.via != nil:
		_ = unix.BindToDevice(fd, e.via.Name)
	}
}

// A reader reads the datagrams of a socket by recvmmsg(2). Its calls never block, so they bypass Go's scheduler.
type reader struct {
	fd      int
	data    []byte // has room for the largest datagrams, but only the pages that they reach take memory
	drops   uint32
	headers [batch]struct {
		unix.Msghdr
		length uint32
	}
	slots [batch]struct {
		vector  unix.Iovec
		from    unix.RawSockaddrInet6
		control struct {
			unix.Cmsghdr
			arrived unix.Timespec
		}
	}
}

func newReader(fd int) (*reader, error) {
	data, err := unix.Mmap(-1, 0, batch*maxDatagram, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON)
	if err != nil {
		return nil, err
	}
	_ = unix.Madvise(data, unix.MADV_NOHUGEPAGE) // fails where there are no huge pages
	r := &reader{fd: fd, data: data}
	for i := range batch {
		h, s := &r.headers[i], &r.slots[i]
		s.vector = unix.Iovec{Base: &data[i*maxDatagram], Len: maxDatagram}
		h.Iov, h.Iovlen = &s.vector, 1
		h.Name, h.Control = (*byte)(unsafe.Pointer(&s.from)), (*byte)(unsafe.Pointer(&s.control))
	}
	return r, nil
}

func (r *reader) close() { _ = unix.Munmap(r.data) }

// queue returns how much of the socket's buffer is used, the size that the kernel granted, and how many datagrams the
// kernel has dropped since the last call. That is the counter of SO_RXQ_OVFL, without the wait for a later datagram.
func (r *reader) queue() (used, size int, dropped int64) {
	var info [unix.SK_MEMINFO_VARS]uint32
	length := uint32(unsafe.Sizeof(info))
	if _, _, errno := unix.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(r.fd), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&length)), 0); errno != 0 {
		return 0, 0, 0
	}
	dropped, r.drops = int64(info[unix.SK_MEMINFO_DROPS]-r.drops), info[unix.SK_MEMINFO_DROPS]
	return int(info[unix.SK_MEMINFO_RMEM_ALLOC]), int(info[unix.SK_MEMINFO_RCVBUF]), dropped
}

// read reads up to a batch of the datagrams that are waiting.
func (r *reader) read() (int, error) {
	for i := range r.headers {
		r.headers[i].Namelen = unix.SizeofSockaddrInet6
		r.headers[i].SetControllen(int(unsafe.Sizeof(r.slots[i].control)))
	}
	n, _, errno := unix.RawSyscall6(unix.SYS_RECVMMSG, uintptr(r.fd), uintptr(unsafe.Pointer(&r.headers)), batch, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}

// datagram returns one of those that were read. Its time of arrival is derived from now, to be on the monotonic clock.
func (r *reader) datagram(i int, now time.Time) (b []byte, from netip.Addr, arrived time.Time) {
	h, s := &r.headers[i], &r.slots[i]
	if s.from.Family == unix.AF_INET {
		from = netip.AddrFrom4((*unix.RawSockaddrInet4)(unsafe.Pointer(&s.from)).Addr)
	} else {
		from = netip.AddrFrom16(s.from.Addr).Unmap()
	}
	arrived = now
	if h.Controllen > 0 && s.control.Type == unix.SCM_TIMESTAMPNS {
		arrived = now.Add(time.Duration(s.control.arrived.Nano() - now.UnixNano()))
	}
	return r.data[i*maxDatagram:][:h.length:h.length], from, arrived
}
