package upstream

import (
	"errors"
	"net"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// errUnsolicited is why a response is refused that came before its request.
var errUnsolicited = errors.New("the upstream sent data before the request was sent")

// A phase is where a socket stands between its exchanges.
type phase uint8

const (
	draining phase = iota // an exchange is over; bytes that came with its response may lie in buffers
	idle                  // all buffers are empty, and the reader waits for data
	active                // a request is being sent, or was
	rejected              // a response came before its request
)

// A socket is a TCP connection to an upstream, beneath TLS if there is any. It tells responses from unsolicited
// data: "If a client receives data on a connection that does not have any outstanding requests, the client MUST
// NOT consider that data to be a valid response; the client SHOULD close the connection, since message delimitation
// is now ambiguous" (RFC 9112 section 9.2).
//
// Net/http looks for such data only until a request has taken the connection, not until the request is sent:
// bytes behind one response would become the next one. So the request is held back until net/http's reader waits
// at an empty socket, which it does only with empty buffers, its own and those of TLS. A response that begins
// earlier is unsolicited, and as nothing was sent yet the request can go to another connection.
type socket struct {
	net.Conn
	raw        syscall.RawConn       // nil: there is no descriptor
	readable   func(fd uintptr) bool // s.isReadable, made once
	checkEmpty func(fd uintptr)      // s.peek, made once
	onClose    func()                // called once, when it closes
	once       sync.Once

	mu      sync.Mutex
	changed sync.Cond // of mu; phase or closed changed
	phase   phase     // guarded by mu
	closed  bool      // guarded by mu
	empty   bool      // guarded by mu; result of peek
}

// newSocket returns a socket that holds nothing back until startDraining is called, so that a TLS handshake can
// be made.
func newSocket(c net.Conn, onClose func()) *socket {
	s := &socket{Conn: c, raw: rawConn(c), onClose: onClose, phase: active}
	s.changed.L = &s.mu
	s.readable, s.checkEmpty = s.isReadable, s.peek
	return s
}

// startDraining is called between two exchanges: by the reader after the one, and by the next one when it takes
// the connection, which may be earlier.
func (s *socket) startDraining() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase == active {
		s.phase = draining
	}
}

// Read implements [net.Conn].
func (s *socket) Read(p []byte) (int, error) {
	if !s.startIdling() {
		return s.Conn.Read(p)
	}
	if s.raw != nil {
		// Nothing is read before it is known whether a request was sent: startRequest does not see what was
		// read already.
		_ = s.raw.Read(s.readable) // Read returns the same error
		s.stopIdling()
		return s.Conn.Read(p)
	}
	defer s.stopIdling()
	return s.Conn.Read(p)
}

// startIdling is called by a reader whose buffers are empty. It reports whether no exchange is going on.
func (s *socket) startIdling() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase != draining {
		return false
	}
	s.phase = idle
	s.changed.Broadcast()
	return true
}

// stopIdling is called when there is something to read. If no request was sent it is the end of the connection, a
// record of TLS, or unsolicited data, and no request may be sent before the reader has dealt with it.
func (s *socket) stopIdling() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.phase == idle {
		s.phase = draining
	}
}

// isReadable reports whether the reader may go on: a request was sent, or there is something to read.
func (s *socket) isReadable(fd uintptr) bool {
	s.mu.Lock()
	yes := s.phase == active
	s.mu.Unlock()
	return yes || hasData(int(fd))
}

// startRequest waits until a request may be sent: until the reader is idle, which takes moments, or the
// connection is closed.
func (s *socket) startRequest() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		switch {
		case s.closed:
			return &net.OpError{Op: "write", Net: "tcp", Addr: s.RemoteAddr(), Err: net.ErrClosed}
		case s.phase == rejected:
			return errUnsolicited
		case s.phase == active:
			return nil
		case s.phase == idle && s.nothingToRead():
			s.phase = active
			return nil
		}
		s.changed.Wait()
	}
}

// nothingToRead reports whether the kernel has no data for the socket. It never blocks, and is called under mu so
// that an idle reader reads nothing meanwhile.
func (s *socket) nothingToRead() bool {
	if s.raw == nil {
		return true
	}
	s.empty = false
	_ = s.raw.Control(s.checkEmpty) // RawConn.Read would wait for the reader
	return s.empty
}

func (s *socket) peek(fd uintptr) { s.empty = !hasData(int(fd)) }

// startResponse is called when a response begins. It reports whether that is unsolicited: then no request is sent
// on the connection any more.
func (s *socket) startResponse() (unsolicited bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// From an idle socket nothing was read: the response is that of an earlier connection, which had failed.
	if s.phase == active || s.phase == idle {
		return false
	}
	s.phase = rejected
	s.changed.Broadcast()
	return true
}

// markClosed ends a wait in startRequest. It is called before Close, which for TLS first sends an alert.
func (s *socket) markClosed() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.changed.Broadcast()
}

// Close implements [net.Conn].
func (s *socket) Close() error {
	s.markClosed()
	s.once.Do(s.onClose)
	return s.Conn.Close()
}

// hasData reports whether there is something to read from fd: data, its end or an error. It reads nothing and
// never blocks.
func hasData(fd int) bool {
	for {
		p := [1]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		// Unlike a peek of recvfrom this allocates nothing: it is done for each request.
		n, err := unix.Poll(p[:], 0)
		if err != unix.EINTR {
			return n != 0 || err != nil
		}
	}
}

// rawConn returns the descriptor of c for hasData; nil: it has none.
func rawConn(c net.Conn) syscall.RawConn {
	sc, ok := c.(syscall.Conn)
	if !ok {
		return nil
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return nil
	}
	return raw
}
