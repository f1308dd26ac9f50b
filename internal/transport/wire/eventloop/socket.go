package eventloop

import (
	"errors"
	"net"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A socket is the descriptor of a connection that is read and written without waiting.
//
// Its frequent calls of the kernel go past Go's scheduler. If that knew of them, it would give the processor
// to others whenever one takes some microseconds, and take it back again. What a socket takes at once is sent
// within some hundred microseconds.
type socket int32

// adopt takes the socket of c and closes c, unless the new descriptor is scarce: c itself may have the low
// number of a connection that was adopted before.
func adopt(c net.Conn, scarce func(fd int) bool) (socket, error) {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return 0, errors.ErrUnsupported
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return 0, err
	}
	var fd int
	var dup error
	if err = raw.Control(func(from uintptr) { fd, dup = unix.FcntlInt(from, unix.F_DUPFD_CLOEXEC, 0) }); err != nil || dup != nil {
		return 0, errors.Join(err, dup)
	}
	if scarce(fd) {
		_ = unix.Close(fd)
		return 0, ErrScarce
	}
	_ = c.Close()
	return socket(fd), nil
}

// release closes s and returns its connection, for a goroutine to use.
func (s socket) release() (net.Conn, error) {
	file := os.NewFile(uintptr(s), "connection")
	defer file.Close()
	return net.FileConn(file)
}

func (s socket) close() { _ = unix.Close(int(s)) }

// discard has close reset the connection, and drop what the client has not taken yet.
func (s socket) discard() {
	_ = unix.SetsockoptLinger(int(s), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
}

// closeWrite tells the client that nothing follows what was sent.
func (s socket) closeWrite() { _ = unix.Shutdown(int(s), unix.SHUT_WR) }

// receive reads what there is into b.
func (s socket) receive(b []byte) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(s), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_DONTWAIT, 0, 0)
	if racing {
		_, _ = syscall.Read(int(s), nil)
	}
	return int(n), errno
}

const sendFlags = unix.MSG_DONTWAIT | unix.MSG_NOSIGNAL

// transmit sends as much of head and then of body as the socket takes now.
func (s socket) transmit(head, body []byte) (int, syscall.Errno) {
	if racing {
		_, _ = syscall.Write(int(s), nil)
	}
	if len(head) == 0 || len(body) == 0 {
		if len(head) == 0 {
			head = body
		}
		return taken(syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(s), uintptr(unsafe.Pointer(&head[0])), uintptr(len(head)), sendFlags, 0, 0))
	}
	parts := [2]unix.Iovec{{Base: &head[0]}, {Base: &body[0]}}
	parts[0].SetLen(len(head))
	parts[1].SetLen(len(body))
	msg := unix.Msghdr{Iov: &parts[0]}
	msg.SetIovlen(len(parts))
	return taken(syscall.RawSyscall(unix.SYS_SENDMSG, uintptr(s), uintptr(unsafe.Pointer(&msg)), sendFlags))
}

// transmitHead is transmit for what more follows at once.
func (s socket) transmitHead(head []byte) (int, syscall.Errno) {
	return taken(syscall.RawSyscall6(unix.SYS_SENDTO, uintptr(s), uintptr(unsafe.Pointer(&head[0])), uintptr(len(head)), sendFlags|unix.MSG_MORE, 0, 0))
}

// transmitFile is transmit for n bytes at pos of a file, which the kernel does not copy.
func (s socket) transmitFile(file int, pos int64, n int) (int, syscall.Errno) {
	return taken(syscall.RawSyscall6(unix.SYS_SENDFILE, uintptr(s), uintptr(file), uintptr(unsafe.Pointer(&pos)), uintptr(n), 0, 0))
}

// taken reads the result of a call that sends. A full socket takes nothing, which is no error. No signal
// interrupts a call that does not wait.
func taken(n, _ uintptr, errno syscall.Errno) (int, syscall.Errno) {
	switch errno {
	case 0:
		return int(n), 0
	case syscall.EAGAIN:
		return 0, 0
	}
	return 0, errno
}

// queued returns how many bytes that were sent the client has not yet taken.
func (s socket) queued() int64 { return int64(s.ioctl(unix.SIOCOUTQ)) }

// backlog returns how many bytes that were sent are not on their way yet.
func (s socket) backlog() int { return s.ioctl(unix.SIOCOUTQNSD) }

// ioctl returns a number that the kernel has of the socket, or 0.
func (s socket) ioctl(request uintptr) int {
	var n int32
	_, _, _ = syscall.RawSyscall(unix.SYS_IOCTL, uintptr(s), request, uintptr(unsafe.Pointer(&n)))
	return int(n)
}

// limitBacklog has the socket count as full when n bytes are not on their way yet.
func (s socket) limitBacklog(n int) { s.set(unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, int32(n)) }

// tellFrom has the kernel tell of what the client sends only once that is n bytes, or the client has closed its half.
func (s socket) tellFrom(n int) { s.set(unix.SOL_SOCKET, unix.SO_RCVLOWAT, int32(n)) }

// set sets an option. An ordinary call would wake the scheduler's monitor thread, which costs more than the call.
func (s socket) set(level, option uintptr, value int32) {
	_, _, _ = syscall.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(s), level, option, uintptr(unsafe.Pointer(&value)), unsafe.Sizeof(value), 0)
}

// writable reports whether the socket has room and its backlog is below half of the limit. If not, the kernel sends
// an event once that is so.
func (s socket) writable() bool {
	p, none := unix.PollFd{Fd: int32(s), Events: unix.POLLOUT}, unix.Timespec{}
	n, _, errno := syscall.RawSyscall6(unix.SYS_PPOLL, uintptr(unsafe.Pointer(&p)), 1, uintptr(unsafe.Pointer(&none)), 0, 0, 0)
	return n > 0 || errno != 0
}

// room returns about how many more bytes fit into the socket's buffer.
func (s socket) room() int {
	var info [unix.SK_MEMINFO_WMEM_QUEUED + 1]uint32
	size := uint32(unsafe.Sizeof(info))
	_, _, errno := syscall.RawSyscall6(unix.SYS_GETSOCKOPT, uintptr(s), unix.SOL_SOCKET, unix.SO_MEMINFO,
		uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	if errno != 0 { // before Linux 4.12, and in some sandboxes
		return 4 * maxRecord
	}
	return int(info[unix.SK_MEMINFO_SNDBUF]) - int(info[unix.SK_MEMINFO_WMEM_QUEUED])
}
