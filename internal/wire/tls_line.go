package wire

import (
	"container/list"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// A line is the connection beneath TLS. Its writes are paced here, where a write may end in
// the middle and go on: a TLS connection is unusable after a write that timed out.
type line struct {
	net.Conn
	verified bool // the client showed a certificate that was verified; set by the handshake

	mu   sync.Mutex // held while written: who closes the connection over TLS writes as well
	pace pace       // guarded by mu
	held []byte     // guarded by mu: records that wait for others; nil: none does

	spare *gatherings

	place   *list.Element // guarded by handshakes.mu
	crowded atomic.Bool   // it gave way to others

	once   sync.Once
	closed func()
}

func newLine(c net.Conn, rate int64, stall time.Duration, spare *gatherings, closed func()) *line {
	return &line{Conn: c, pace: newPace(c, rate, stall), spare: spare, closed: closed}
}

// lineOf returns what is beneath a connection, nil if that is not TLS.
func lineOf(c net.Conn) *line {
	if t, ok := c.(*tls.Conn); ok {
		l, _ := t.NetConn().(*line)
		return l
	}
	return nil
}

// Write implements [net.Conn].
func (l *line) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held == nil {
		return l.pace.write(p)
	}
	l.held = append(l.held, p...)
	if len(l.held) < gathered {
		return len(p), nil
	}
	return len(p), l.release()
}

// gathered is how many bytes of records go out in one call of the kernel. Each record is a call
// otherwise, of 16 KiB at most.
const gathered = 256 << 10

// maxGatherings bounds how many buffers there are to gather in, of which a connection of HTTP/2 has
// two: a client that takes its bytes slowly holds what was gathered for it. Records of others go
// out one by one, and a segment then costs half as much again.
const maxGatherings = 512

// gatherings are these buffers.
type gatherings struct {
	used atomic.Int32 // how many somebody has
	free sync.Pool    // of *gathering
}

type gathering [gathered + 32<<10]byte // and a record

// take returns an empty buffer; nil: all are in use.
func (g *gatherings) take() []byte {
	if g.used.Add(1) > maxGatherings {
		g.used.Add(-1)
		return nil
	}
	if b, ok := g.free.Get().(*gathering); ok {
		return b[:0]
	}
	return new(gathering)[:0]
}

// give takes a buffer back.
func (g *gatherings) give(b []byte) {
	g.free.Put((*gathering)(b[:len(gathering{})]))
	g.used.Add(-1)
}

// left returns how many may still be taken.
func (g *gatherings) left() int { return maxGatherings - int(g.used.Load()) }

// send writes p, which is to be encrypted, through the TLS connection over the line.
func (l *line) send(over net.Conn, p []byte) (n int, err error) {
	if len(p) <= 16<<10 { // one record
		return over.Write(p)
	}
	held := l.spare.take()
	if held == nil {
		return over.Write(p)
	}
	l.mu.Lock()
	l.held = held
	l.mu.Unlock()
	n, err = over.Write(p)
	l.mu.Lock()
	defer l.mu.Unlock()
	if rest := l.release(); err == nil {
		err = rest
	}
	l.spare.give(l.held)
	l.held = nil
	return n, err
}

// release sends what is held. The caller holds l.mu.
func (l *line) release() (err error) {
	if len(l.held) > 0 {
		_, err = l.pace.write(l.held)
		l.held = l.held[:0]
	}
	return err
}

// begin sets the rate for the next answer.
func (l *line) begin(rate int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pace.Begin(rate)
}

// waited notes a wait for the client, which has left so many bytes, and reports whether it is too slow.
func (l *line) waited(d time.Duration, left int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pace.Waited(d)
	return l.pace.Exhausted(left)
}

// sever ends a connection without the goodbye of TLS, which a client that takes nothing
// holds up.
func sever(c net.Conn) {
	if l := lineOf(c); l != nil {
		_ = l.Close()
		return
	}
	_ = c.Close()
}

// SetDeadline implements [net.Conn]. The write side's deadlines are pace's.
func (l *line) SetDeadline(t time.Time) error { return l.SetReadDeadline(t) }

// SetWriteDeadline implements [net.Conn]: it does nothing, see SetDeadline.
func (l *line) SetWriteDeadline(time.Time) error { return nil }

// Close implements [net.Conn].
func (l *line) Close() error {
	l.once.Do(l.closed)
	return l.Conn.Close()
}

// SyscallConn implements [syscall.Conn]: a client that left is seen on the socket, also
// where what it sends is encrypted.
func (l *line) SyscallConn() (syscall.RawConn, error) {
	if sc, ok := l.Conn.(syscall.Conn); ok {
		return sc.SyscallConn()
	}
	return nil, net.ErrClosed
}

// A handover is a listener whose connections somebody else accepted.
type handover struct {
	conns chan net.Conn
	done  chan struct{}
	once  sync.Once
}

func newHandover() *handover {
	return &handover{conns: make(chan net.Conn), done: make(chan struct{})}
}

// give passes c on to who accepts, or closes it when nobody will.
func (h *handover) give(c net.Conn) {
	select {
	case h.conns <- c:
	case <-h.done:
		_ = c.Close()
	}
}

// Accept implements [net.Listener].
func (h *handover) Accept() (net.Conn, error) {
	select {
	case c := <-h.conns:
		return c, nil
	case <-h.done:
		return nil, net.ErrClosed
	}
}

// Close implements [net.Listener].
func (h *handover) Close() error {
	h.once.Do(func() { close(h.done) })
	return nil
}

// Addr implements [net.Listener].
func (h *handover) Addr() net.Addr { return &net.TCPAddr{} }
