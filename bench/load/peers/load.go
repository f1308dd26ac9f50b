package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"os"
	"runtime"
	"slices"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// A load is what a client does: each of its connections asks for a path again and again, as
// soon as the answer before is there.
type load struct {
	addr  string
	paths []string // one after the other
	conns int
	took  time.Duration // at most
	// copies says that the client reads what it gets, as players do. Otherwise the kernel
	// throws it away, so that the client costs little and the server is what is measured.
	copies bool
	once   bool // each connection asks once, all at the same moment
}

// A tally is what came of a load.
type tally struct {
	Requests, Errors, Bytes int64
	Seconds                 float64
	ClientCPU               float64 // seconds
	First, Done             spread  // milliseconds, to the first byte and to the last
}

// A spread is the distribution of a time.
type spread struct{ P50, P99 float64 }

func spreadOf(all []float64) spread {
	if len(all) == 0 {
		return spread{}
	}
	slices.Sort(all)
	return spread{all[len(all)/2], all[len(all)*99/100]}
}

// An asker is one connection.
type asker struct {
	fd    int
	path  int
	asked time.Time
	first float64 // ms; infinite: no byte came yet
	head  []byte  // of the answer, as far as it came
	left  int64   // bytes of the body; -1: the head has not come
	over  bool
}

// run does what l says, on one thread.
func (l *load) run() (*tally, error) {
	runtime.LockOSThread()
	addr, err := net.ResolveTCPAddr("tcp4", l.addr)
	if err != nil {
		return nil, err
	}
	requests := make([][]byte, len(l.paths))
	for i, p := range l.paths {
		requests[i] = fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: peers\r\nAccept: */*\r\n\r\n", p, l.addr)
	}
	ep, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	defer unix.Close(ep)
	clients := make([]*asker, l.conns)
	for i := range clients {
		c := &asker{path: i % len(l.paths)}
		if c.fd, err = dial(addr); err != nil {
			return nil, fmt.Errorf("connection %d: %w", i+1, err)
		}
		defer unix.Close(c.fd)
		if err = unix.EpollCtl(ep, unix.EPOLL_CTL_ADD, c.fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}); err != nil {
			return nil, err
		}
		clients[i] = c
	}
	t := &tally{}
	var first, done []float64
	begin, cpu := time.Now(), spent()
	for _, c := range clients {
		c.ask(requests, time.Now())
	}
	buf := make([]byte, 256<<10)
	events := make([]unix.EpollEvent, 512)
	open := len(clients)
	for open > 0 && time.Since(begin) < l.took {
		n, err := unix.EpollWait(ep, events, 100)
		if err != nil && err != unix.EINTR {
			return nil, err
		}
		for _, e := range events[:max(n, 0)] {
			c := clients[e.Fd]
			if c.over {
				continue
			}
			over, err := c.read(buf, l.copies, t)
			switch {
			case err != nil:
				t.Errors++
				c.over = true
			case over:
				now := time.Now()
				t.Requests++
				last := float64(now.Sub(c.asked)) / float64(time.Millisecond)
				first, done = append(first, min(c.first, last)), append(done, last)
				c.over = l.once
				if !l.once {
					c.path = (c.path + 1) % len(l.paths)
					c.ask(requests, now)
				}
			}
			if c.over {
				open--
				_ = unix.EpollCtl(ep, unix.EPOLL_CTL_DEL, c.fd, nil)
			}
		}
	}
	if l.once { // who has no whole answer by now
		t.Errors += int64(open)
	}
	t.Seconds, t.ClientCPU = time.Since(begin).Seconds(), (spent() - cpu).Seconds()
	t.First, t.Done = spreadOf(first), spreadOf(done)
	return t, nil
}

func dial(to *net.TCPAddr) (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	at := &unix.SockaddrInet4{Port: to.Port}
	copy(at.Addr[:], to.IP.To4())
	if err = cmp.Or(unix.Connect(fd, at), unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)); err != nil {
		_ = unix.Close(fd)
	}
	return fd, err
}

func (c *asker) ask(requests [][]byte, now time.Time) {
	c.asked, c.first, c.left, c.head = now, math.Inf(1), -1, c.head[:0]
	_, _ = unix.Write(c.fd, requests[c.path]) // what fails is seen when nothing comes
}

var (
	errStatus = errors.New("no 200")
	errLength = errors.New("an answer without a length")
	headEnd   = []byte("\r\n\r\n")
	length    = []byte("\r\nContent-Length: ")
	okay      = []byte("HTTP/1.1 200")
)

// read takes in what has come, and reports whether the answer is whole.
func (c *asker) read(buf []byte, copies bool, t *tally) (over bool, err error) {
	for {
		var n int
		var errno syscall.Errno
		if c.left < 0 {
			n, errno = receive(c.fd, buf[:16<<10], 0)
		} else if copies {
			n, errno = receive(c.fd, buf[:min(c.left, int64(len(buf)))], 0)
		} else { // the kernel counts as much of it as is there, and copies nothing
			n, errno = discard(c.fd, min(c.left, 1<<24))
		}
		switch {
		case errno == syscall.EAGAIN:
			return false, nil
		case errno != 0:
			return false, errno
		case n == 0:
			return false, errors.New("the connection was closed")
		}
		t.Bytes += int64(n)
		if c.left < 0 {
			head := buf[:n]
			if len(c.head) > 0 {
				c.head = append(c.head, head...)
				head = c.head
			}
			size, end, err := sizeOf(head)
			if err != nil {
				return false, err
			}
			if end < 0 { // more has to come
				if len(c.head) == 0 {
					c.head = append(c.head, head...)
				}
				continue
			}
			c.left, n = size, len(head)-end
		}
		c.left -= int64(n)
		if c.left == 0 {
			return true, nil
		}
		if c.first > 1e9 {
			c.first = float64(time.Since(c.asked)) / float64(time.Millisecond)
		}
	}
}

// sizeOf returns how long the body of an answer is, and where it begins; -1: not yet.
func sizeOf(head []byte) (size int64, end int, err error) {
	end = bytes.Index(head, headEnd)
	if end < 0 {
		return 0, -1, nil
	}
	if !bytes.HasPrefix(head, okay) {
		return 0, 0, errStatus
	}
	from := bytes.Index(head, length)
	if from < 0 {
		head = bytes.ToLower(head[:end+2])
		from = bytes.Index(head, bytes.ToLower(length))
		if from < 0 {
			return 0, 0, errLength
		}
	}
	for _, c := range head[from+len(length):] {
		if c < '0' || c > '9' {
			break
		}
		size = 10*size + int64(c-'0')
	}
	return size, end + len(headEnd), nil
}

func receive(fd int, b []byte, flags uintptr) (int, syscall.Errno) {
	n, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), unix.MSG_DONTWAIT|flags, 0, 0)
	return int(n), errno
}

func discard(fd int, n int64) (int, syscall.Errno) {
	got, _, errno := syscall.RawSyscall6(unix.SYS_RECVFROM, uintptr(fd), 0, uintptr(n), unix.MSG_DONTWAIT|unix.MSG_TRUNC, 0, 0)
	return int(got), errno
}

// spent returns the processor time that this process took.
func spent() time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
