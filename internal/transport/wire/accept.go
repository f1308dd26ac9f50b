package wire

import (
	"errors"
	"net"
	"syscall"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/wire/adapter"
)

// accept takes the next connection from ln. What is over by itself, as when no more files
// may be opened, is waited for: a listener that gave up then would take the node with it.
// Connections are turned away before it comes to that, see [reserve].
func (r *connLimiter) accept(ln net.Listener) (net.Conn, error) {
	for pause := time.Duration(0); ; {
		c, err := ln.Accept()
		if err == nil && r.scarce(descriptor(c)) {
			r.turnAway(c, tooFewFiles)
			pause = 0
			continue
		}
		if err == nil {
			r.congestion.choose(c)
			return c, nil
		}
		if !isPassing(err) {
			return nil, err
		}
		r.lost(err)
		pause = backoff.Next(pause, 5*time.Millisecond, time.Second) // as net/http does
		time.Sleep(pause)
	}
}

// lost counts and logs that a connection could not be accepted for want of a file descriptor.
func (r *connLimiter) lost(err error) {
	if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
		r.turned[tooFewFiles].Inc()
	}
	if ok, suppressed := r.acc.Faults.Allow("accept", adapter.WarnEvery); ok {
		r.acc.Log.Warn("connection cannot be accepted: if too many files are open raise the limit (ulimit -n, LimitNOFILE) or lower limits.connections",
			"error", err, "suppressed", suppressed)
	}
}

// isPassing reports whether a failed accept may be tried again: nothing is left to accept it
// with, or it was gone again. "Linux accept() passes already-pending network errors on the
// new socket as an error code from accept()" (accept(2)).
func isPassing(err error) bool {
	var ne net.Error
	if errors.As(err, &ne) && ne.Timeout() {
		return true
	}
	for _, e := range []syscall.Errno{
		syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
		syscall.ECONNABORTED, syscall.ECONNRESET, syscall.EPERM, syscall.EPROTO,
		syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENOPROTOOPT,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// Bounds of what is reserved. The upper one is more than a node needs that asks three origins
// (fetch.connections) and keeps a cache on disk.
const (
	minReserve = 32
	maxReserve = 1024
)

// reserve returns how many of the files that the process may open a listener leaves to others. With
// the last of them in the hands of viewers neither could an origin be asked, nor a segment be read from
// disk, nor a name be looked up, nor an operator find out why. A vital listener, of publishers or other
// edges, uses half of what viewers leave.
func reserve(limit int, vital bool) int {
	n := min(max(limit/8, minReserve), limit/4, maxReserve)
	if vital {
		return n / 2
	}
	return n
}

// scarce reports whether a file that was opened just now is one of the last. Its number tells how many
// are open: "The file descriptor returned by a successful call will be the lowest-numbered file
// descriptor not currently open for the process" (open(2)).
// The limit is looked up each time: operators may raise that of a running process (prlimit(1)) when viewers are
// refused.
func (r *connLimiter) scarce(fd int) bool {
	limit := r.files()
	return limit > 0 && fd >= limit-reserve(limit, r.vital)
}

// descriptor returns the number of c's file. -1: it has none of its own, or was looked at already.
func descriptor(c net.Conn) int {
	fd := -1
	if t, ok := c.(*net.TCPConn); ok {
		control(t, func(n int) { fd = n })
	}
	return fd
}
