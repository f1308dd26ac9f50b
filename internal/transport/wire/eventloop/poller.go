package eventloop

import (
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A poller tells which connections have something to say. It waits within Go's own scheduler,
// which a thread that sleeps in the kernel would keep from giving its processor to others.
type poller struct {
	fd     int
	file   *os.File // of fd
	raw    syscall.RawConn
	bell   int // eventfd: somebody wants the loop to look around
	events [maxEvents]event
	found  int
	poll   func(uintptr) bool // p.ask, made once
	breath time.Time          // when others could run last
	now    time.Time          // when it waited last
	yields bool               // they are to now
	sleeps func() bool
}

// An event says what has changed for a connection.
type event unix.EpollEvent

func (e *event) place() int32     { return e.Fd }
func (e *event) age() int32       { return e.Pad }
func (e *event) readable() bool   { return e.Events&unix.EPOLLIN != 0 }
func (e *event) writable() bool   { return e.Events&unix.EPOLLOUT != 0 }
func (e *event) halfClosed() bool { return e.Events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0 }
func (e *event) broken() bool     { return e.Events&(unix.EPOLLHUP|unix.EPOLLERR) != 0 }

// ringing is the place of the bell, which no connection has.
const ringing = -1

// heeded is what is asked of a connection, once: changes are told as they come (edge-triggered).
const heeded = unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP | unix.EPOLLET&0xffffffff

func (p *poller) open() (err error) {
	if p.fd, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return os.NewSyscallError("epoll_create1", err)
	}
	if err = unix.SetNonblock(p.fd, true); err != nil { // or Go would not wait for it as for a socket
		_ = unix.Close(p.fd)
		return os.NewSyscallError("fcntl", err)
	}
	p.file = os.NewFile(uintptr(p.fd), "epoll")
	if p.bell, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		_ = p.file.Close()
		return os.NewSyscallError("eventfd", err)
	}
	p.poll = p.ask
	if p.raw, err = p.file.SyscallConn(); err == nil {
		err = p.add(socket(p.bell), ringing, 0)
	}
	if err != nil {
		p.close()
	}
	return err
}

func (p *poller) close() {
	_ = p.file.Close()
	_ = unix.Close(p.bell)
}

// add has the poller tell of s, by a place and an age that are its caller's.
func (p *poller) add(s socket, place, age int32) error {
	return os.NewSyscallError("epoll_ctl", unix.EpollCtl(p.fd, unix.EPOLL_CTL_ADD, int(s), &unix.EpollEvent{Events: heeded, Fd: place, Pad: age}))
}

// remove is for a socket that lives on: one that is closed is forgotten by itself.
func (p *poller) remove(s socket) { _ = unix.EpollCtl(p.fd, unix.EPOLL_CTL_DEL, int(s), nil) }

// rouse ends a wait. Any goroutine may call it.
func (p *poller) rouse() {
	one := [8]byte{1}
	p.ring(unix.SYS_WRITE, &one)
}

// ring writes or reads the bell, past the scheduler: an ordinary call would wake its monitor thread.
func (p *poller) ring(call uintptr, count *[8]byte) {
	_, _, _ = syscall.RawSyscall(call, uintptr(p.bell), uintptr(unsafe.Pointer(count)), uintptr(len(count)))
}

// breathing is how long a busy loop keeps its processor. Go looks for what has come from the
// network for others only when nobody wants to run, and else every 10 ms.
const breathing = time.Millisecond / 2

// wait returns what happened, and waits for something to happen if sleeps allows it.
func (p *poller) wait(sleeps func() bool) []event {
	p.now = time.Now()
	p.yields = p.now.Sub(p.breath) > breathing
	p.sleeps = nil
	if p.yields || !p.ask(0) {
		p.sleeps = sleeps
		_ = p.raw.Read(p.poll)
		p.now = time.Now()
		p.breath = p.now
	}
	happened := p.events[:p.found]
	for i := range happened {
		if happened[i].Fd == ringing {
			var count [8]byte
			p.ring(unix.SYS_READ, &count)
			happened[i] = happened[len(happened)-1]
			return happened[:len(happened)-1]
		}
	}
	return happened
}

// breathe lets other goroutines run, also those that wait for the network, and leaves the events for the next wait.
func (p *poller) breathe() {
	if time.Since(p.breath) <= breathing {
		return
	}
	p.yields = true
	_ = p.raw.Read(func(uintptr) bool { return !p.yield() })
	p.breath = time.Now()
}

// yield reports whether the loop is to wait for others now, and then sees to it that the wait ends.
func (p *poller) yield() bool {
	if !p.yields {
		return false
	}
	p.yields = false
	p.rouse()
	return true
}

// ask asks the kernel without waiting. It reports whether there is something to do.
func (p *poller) ask(uintptr) bool {
	if p.yield() {
		return false
	}
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.fd), uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), 0, 0, 0)
	p.found = int(n)
	if errno != 0 {
		p.found = 0
	}
	return p.found > 0 || p.sleeps != nil && !p.sleeps()
}
