package wire

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// A netListener gives net/http connections that are guarded and paced.
type netListener struct {
	net.Listener
	n *Net
}

// Accept implements [net.Listener]. What there is no room for does not come out.
func (l netListener) Accept() (net.Conn, error) {
	c, err := l.n.limiter.accept(l.Listener)
	for err == nil && l.n.limiter.full() {
		l.n.limiter.turnAway(c, tooMany)
		c, err = l.n.limiter.accept(l.Listener)
	}
	if err != nil {
		return nil, err
	}
	return &netConn{Conn: c, n: l.n, opening: &opening{limiter: l.n.limiter, remote: c.RemoteAddr()}, guard: newGuard(), pace: newPace(c, l.n.rate, l.n.stall)}, nil
}

// A netConn is a plain connection under net/http.
type netConn struct {
	net.Conn
	n       *Net
	opening *opening     // used by the one who reads; nil: it is clear what is spoken
	guard   guard        // likewise
	pace    pace         // used by the one who writes
	broken  bool         // the guard has found something
	rest    []byte       // of spoiler, still to be read
	hungUp  atomic.Int64 // until when Close reads on, in Unix nanoseconds; 0: it does not
	serving atomic.Bool  // a request was read, and its answer may still be under way
	left    atomic.Bool  // it gave up its slot in the limiter: all that it waits for is that its answer arrives

	mu       sync.Mutex
	progress time.Duration // guarded by mu; what each read may take while an upload is read; 0: none is
}

// expect sets how long each read of the connection may take from now on; 0
// lifts the bound. A deadline for each read of the body would not do: one of
// these lasts as long as a whole HTTP chunk takes to arrive.
func (c *netConn) expect(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.progress = d
	if d == 0 {
		_ = c.Conn.SetReadDeadline(time.Time{})
	}
}

func (c *netConn) extend() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.progress > 0 {
		_ = c.Conn.SetReadDeadline(time.Now().Add(c.progress))
	}
}

// spoiler stands in for the bytes the guard holds back. It makes of any header
// one that net/http answers with 400, after which it closes the connection.
const spoiler = "\x00\r\n\r\n"

// Read implements [net.Conn].
func (c *netConn) Read(p []byte) (int, error) {
	if c.broken {
		if len(c.rest) == 0 {
			return 0, io.EOF
		}
		n := copy(p, c.rest)
		c.rest = c.rest[n:]
		return n, nil
	}
	c.extend()
	n, err := c.Conn.Read(p)
	if c.opening != nil && !c.opening.sniff(p[:n]) {
		c.opening = nil
	}
	i := c.guard.feed(p[:n])
	if i < 0 {
		return n, err
	}
	c.broken, c.rest = true, []byte(spoiler)
	m := copy(p[i:], c.rest)
	c.rest = c.rest[m:]
	return i + m, nil
}

// Write implements [net.Conn].
func (c *netConn) Write(p []byte) (int, error) {
	if c.serving.Load() {
		return c.pace.write(p)
	}
	if status := bareStatus(p); status != 0 {
		if err := c.n.answerUnread(c, status); err != nil {
			return 0, err
		}
		return len(p), nil
	}
	return c.pace.write(p)
}

// SetDeadline implements [net.Conn]. The write side's deadlines are pace's.
func (c *netConn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetWriteDeadline implements [net.Conn]: it does nothing, see SetDeadline.
func (c *netConn) SetWriteDeadline(time.Time) error { return nil }

// CloseWrite lets net/http close in two steps, so that an answer is not lost in a reset: it closes half a
// second later. Nothing more is sent from now on, and the connection's slot in the limiter is free: a client that
// is refused must not keep others out.
func (c *netConn) CloseWrite() error {
	if !c.left.Load() && c.n.limiter.leave() {
		c.left.Store(true)
	}
	if cw, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return cw.CloseWrite()
	}
	return nil
}

// Close implements [net.Conn]. A connection that hangUp ends is read on for the
// time set there: closed over bytes that nobody read it would be reset, and
// the client would lose the answer that says why. net/http does as much itself,
// but not where the client said "Connection: close", as FFmpeg does.
func (c *netConn) Close() error {
	until := c.hungUp.Swap(0)
	if until != 0 {
		_ = c.CloseWrite()
		_ = c.Conn.SetReadDeadline(time.Unix(0, until))
		_, _ = io.Copy(io.Discard, c.Conn)
	}
	return c.Conn.Close()
}

// SyscallConn implements [syscall.Conn].
func (c *netConn) SyscallConn() (syscall.RawConn, error) {
	if sc, ok := c.Conn.(syscall.Conn); ok {
		return sc.SyscallConn()
	}
	return nil, net.ErrClosed
}

// net/http answers by itself what it cannot read, before any handler, in text that names no limit.
// Such an answer passes [netConn.Write] in one piece while no request is served. What goes out
// instead is what every other refusal is, and it is logged and counted.

// bareStatus is the status of an answer that net/http made by itself; 0: it is none.
func bareStatus(p []byte) int {
	const version = "HTTP/1.1 "
	if !bytes.HasPrefix(p, []byte(version)) || len(p) < len(version)+3 {
		return 0
	}
	status, err := strconv.Atoi(string(p[len(version) : len(version)+3]))
	if err != nil || status < 400 {
		return 0
	}
	return status
}

// unread is what is said of a request that net/http could not read.
func (n *Net) unread(status int) *web.Error {
	text, reason := "the request is malformed", "bad_request"
	switch status {
	case http.StatusRequestHeaderFieldsTooLarge:
		text, reason = fmt.Sprintf("request line and header exceed %d bytes", n.maxHeader), "header_too_large"
	case http.StatusExpectationFailed:
		text, reason = "of Expect only 100-continue is understood", "bad_expectation"
	case http.StatusNotImplemented:
		text, reason = "a Transfer-Encoding other than chunked is not understood", "bad_framing"
	case http.StatusHTTPVersionNotSupported:
		text, reason = "HTTP/1.1 and HTTP/1.0 are spoken here", "bad_version"
	}
	e := web.Errorf(status, "%s", text)
	e.Reason = reason
	return e
}

// answerUnread writes that in place of what net/http said.
func (n *Net) answerUnread(c *netConn, status int) error {
	r := n.acc.Begin()
	defer r.End()
	r.Remote = adapter.AddrPort(c.RemoteAddr())
	e := n.unread(status)
	r.Refused(e)
	r.Status, r.Reason = status, e.Reason
	resp := web.ErrorResponse(e)
	defer resp.Close()
	body, err := web.ReadAll(n.base, resp.Body, 4<<10)
	if err != nil {
		return err
	}
	r.Bytes = int64(len(body))
	var b bytes.Buffer
	fmt.Fprintf(&b, "HTTP/1.1 %d %s\r\n", status, http.StatusText(status))
	adapter.AnswerFields(&r, resp, func(name, value string) { fmt.Fprintf(&b, "%s: %s\r\n", name, value) })
	fmt.Fprintf(&b, "Content-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
	_, err = io.Copy(unhurried{c}, &b)
	return err
}

// unhurried writes to a connection past [netConn.Write].
type unhurried struct{ c *netConn }

// Write implements [io.Writer].
func (p unhurried) Write(b []byte) (int, error) { return p.c.pace.write(b) }
