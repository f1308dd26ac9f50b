package disk

import (
	"errors"
	"os"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A ring has the kernel sync one file at a time on a thread of the kernel's (io_submit with
// IOCB_CMD_FDSYNC, since Linux 4.18), while the goroutine waits in the netpoller.
//
// fdatasync blocks a thread for as long as the disk takes, and with it one of the GOMAXPROCS
// that run Go code, until the runtime takes that back, up to 20 ms later. On two processors and a
// disk that is always busy nothing else runs then. Seccomp profiles of containers allow this
// interface, and not io_uring.
type ring struct {
	context uintptr
	over    *os.File // an eventfd: a call is over
	overFD  uint32
	call    call
	calls   [1]*call
	result  result
	count   [8]byte
}

// A call is struct iocb of linux/aio_abi.h. The order of key and flags differs between machines,
// and both are 0.
type call struct {
	_        uint64
	_, _     uint32
	op       uint16
	_        int16
	fd       uint32
	_, _     uint64
	_        int64
	_        uint64
	notify   uint32
	notifyFD uint32
}

// A result is struct io_event.
type result struct {
	_, _ uint64
	res  int64
	_    int64
}

const (
	opDataSync    = 3 // IOCB_CMD_FDSYNC
	notifyEventFD = 1 // IOCB_FLAG_RESFD
)

// errNoRing: the kernel does not do it, or not now.
var errNoRing = errors.New("no asynchronous sync")

// A syncer keeps rings for the next who sync.
type syncer struct {
	idle     chan *ring
	blocking gate // for threads that are blocked for want of rings
}

func newSyncer() syncer { return syncer{make(chan *ring, 64), newGate()} }

func (s syncer) get() (*ring, error) {
	select {
	case r := <-s.idle:
		return r, nil
	default:
		return newRing()
	}
}

func (s syncer) put(r *ring) {
	select {
	case s.idle <- r:
	default: // see newRing
	}
}

func newRing() (*ring, error) {
	r := &ring{}
	r.calls[0] = &r.call
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil, err
	}
	r.over, r.overFD = os.NewFile(uintptr(fd), "eventfd"), uint32(fd)
	if _, _, e := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&r.context)), 0); e != 0 {
		return nil, errors.Join(e, r.over.Close())
	}
	// The garbage collector takes those that nobody needs, as it does with files.
	runtime.AddCleanup(r, func(context uintptr) {
		_, _, _ = unix.Syscall(unix.SYS_IO_DESTROY, context, 0, 0)
	}, r.context)
	return r, nil
}

// begin has a sync of the file begin. The file may be closed from then on.
func (r *ring) begin(fd int) error {
	r.call = call{op: opDataSync, fd: uint32(fd), notify: notifyEventFD, notifyFD: r.overFD}
	n, _, e := unix.Syscall(unix.SYS_IO_SUBMIT, r.context, 1, uintptr(unsafe.Pointer(&r.calls)))
	if e != 0 || n != 1 {
		return errNoRing
	}
	return nil
}

// wait returns how the sync went.
func (r *ring) wait() error {
	// Where the netpoller has no room for another file this returns at once, and the next call waits.
	_, _ = r.over.Read(r.count[:])
	err := again(func() error {
		_, _, e := unix.Syscall6(unix.SYS_IO_GETEVENTS, r.context, 1, 1, uintptr(unsafe.Pointer(&r.result)), 0, 0)
		if e != 0 {
			return e
		}
		return nil
	})
	if err == nil && r.result.res < 0 {
		err = unix.Errno(-r.result.res)
	}
	return err
}
