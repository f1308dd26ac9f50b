package eventloop

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A pipe hands the pages of a body to a socket for less than sendfile does. A body's file is shared
// memory, which consists of single pages unless root has switched larger ones on, and sendfile looks up
// and locks each of them in the file. vmsplice takes them from the page table instead.
//
// The socket keeps the pages themselves, as with sendfile. So the bytes must be those of the file's
// mapping, which are never written again, and not a copy in the heap.
//
// A pipe belongs to one loop, and is empty between calls.
type pipe struct {
	works   bool
	in, out int
	null    int // /dev/null, for what a socket does not take
}

// How many bytes go through a pipe at once. For fewer its calls of the kernel cost more than they save.
const leastPiped, mostPiped = 128 << 10, 512 << 10

// open makes the pipe. Where the system refuses it, all is sent by sendfile.
func (p *pipe) open() {
	var ends [2]int
	if unix.Pipe2(ends[:], unix.O_CLOEXEC|unix.O_NONBLOCK) != nil {
		return
	}
	null, err := unix.Open("/dev/null", unix.O_WRONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		_, _ = unix.Close(ends[0]), unix.Close(ends[1])
		return
	}
	*p = pipe{works: true, out: ends[0], in: ends[1], null: null}
	if _, err = unix.FcntlInt(uintptr(p.in), unix.F_SETPIPE_SZ, mostPiped); err != nil {
		p.close()
	}
}

func (p *pipe) close() {
	if p.works {
		_, _, _ = unix.Close(p.in), unix.Close(p.out), unix.Close(p.null)
	}
	*p = pipe{}
}

// transmit sends as much of the start of b as the socket has room for, in large pieces. The rest is left to
// sendfile, which also reports errors and makes the kernel tell when there is room again.
//
// It reports whether the socket took less than it had room for, as with net.ipv4.tcp_notsent_lowat:
// then pages were fetched in vain, and would be again.
func (p *pipe) transmit(s socket, b []byte) (sent int, refused bool) {
	for p.works && len(b)-sent >= leastPiped {
		n := min(len(b)-sent, s.room(), mostPiped)
		if n < leastPiped {
			break
		}
		piece := unix.Iovec{Base: &b[sent]}
		piece.SetLen(n)
		held, _, errno := syscall.RawSyscall6(unix.SYS_VMSPLICE, uintptr(p.in), uintptr(unsafe.Pointer(&piece)), 1, unix.SPLICE_F_NONBLOCK, 0, 0)
		if errno == syscall.EPERM || errno == syscall.ENOSYS { // a filter of system calls
			p.close()
		}
		if errno != 0 {
			return sent, true
		}
		took := p.pour(int(s), int(held))
		sent += took
		if left := int(held) - took; left > 0 {
			if p.pour(p.null, left) != left { // the next client would get these bytes
				p.close()
			}
			return sent, true
		}
	}
	return sent, false
}

// pour moves up to n bytes from the pipe to a descriptor, and returns how many.
func (p *pipe) pour(to, n int) int {
	moved, _, errno := syscall.RawSyscall6(unix.SYS_SPLICE, uintptr(p.out), 0, uintptr(to), 0, uintptr(n), unix.SPLICE_F_NONBLOCK)
	if errno != 0 {
		return 0
	}
	return int(moved)
}
