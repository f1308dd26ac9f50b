package wire

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/eventloop"
)

// A handedOver is a connection that fasthttp has for a request that the loops do not read. It goes
// back to them when that was answered, if nothing but the request had to be read for it.
type handedOver struct {
	net.Conn                // the socket, or TLS over it
	from     eventloop.Conn // as the loops gave it
	remote   net.Addr       // the client; the socket may be a balancer's
	line     *line          // beneath TLS; nil: plain
	read     []byte         // what was read of the request
	until    time.Time      // when the request that has begun must have come; zero: as fasthttp says

	back     func(h *handedOver) bool // takes it back; nil: it stays
	opening  *opening                 // nil: it is clear what is spoken
	next     []byte                   // what was read behind the request, if it is to go back
	answered bool
	over     atomic.Bool // fasthttp asked for the next request, and was told that there is none
	closed   sync.Once
}

// maxTrips is how often a connection is handed over until it stays: there and back costs more than
// an answer.
const maxTrips = 4

// handOver has fasthttp serve a connection.
func (f *Fast) handOver(c eventloop.Conn) {
	h := &handedOver{Conn: c.Socket, from: c, remote: net.TCPAddrFromAddrPort(c.Remote), read: c.Read}
	if c.TLS != nil {
		h.Conn, h.line = c.TLS.TLS, newLine(c.Socket, f.rate, f.stall)
		c.TLS.Attach(h.line)
	} else if c.Young {
		h.opening = &opening{limiter: f.limiter, remote: h.remote}
	}
	if n := bareRequest(c.Read); n > 0 && c.Trips < maxTrips {
		h.back, h.read, h.next = f.takeBack, c.Read[:n], c.Read[n:]
	}
	if !c.Begun.IsZero() {
		h.until = c.Begun.Add(f.server.ReadTimeout)
	}
	f.mu.Lock()
	f.conns[h] = c.Remote.Addr()
	f.mu.Unlock()
	f.given.Go(func() {
		_ = f.server.ServeConn(h)
		f.track(h, fasthttp.StateClosed) // which it does not say where it has no room
	})
}

// takeBack gives a connection to the loops again. It reports false where they do not take it.
func (f *Fast) takeBack(h *handedOver) bool {
	err := f.loops.Adopt(eventloop.Conn{Socket: h.from.Socket, TLS: h.from.TLS, Remote: h.from.Remote, Read: h.next, Trips: h.from.Trips})
	if err != nil {
		if !errors.Is(err, eventloop.ErrDraining) { // as many files are open as may be
			f.limiter.lost(err)
		}
		return false
	}
	f.mu.Lock()
	delete(f.conns, h) // it stays counted with its address
	f.mu.Unlock()
	return true
}

// socketOf returns the socket of a connection that fasthttp has. Behind a wrapper writev falls apart.
func socketOf(c net.Conn) net.Conn {
	if h, ok := c.(*handedOver); ok {
		return h.from.Socket
	}
	return c
}

// lineOf returns what is beneath a connection, nil if that is not TLS.
func lineOf(c net.Conn) *line {
	if h, ok := c.(*handedOver); ok {
		return h.line
	}
	return nil
}

// Read implements [io.Reader].
func (h *handedOver) Read(b []byte) (int, error) {
	if len(h.read) == 0 && h.back != nil {
		if h.answered {
			h.over.Store(true)
			return 0, io.EOF
		}
		h.back, h.read, h.next = nil, h.next, nil // the request goes on: somebody was mistaken
	}
	var n int
	var err error
	if len(h.read) == 0 {
		n, err = h.Conn.Read(b)
	} else {
		n = copy(b, h.read)
		if n == len(h.read) {
			h.read = nil
		} else {
			h.read = h.read[n:]
		}
	}
	if h.opening != nil && !h.opening.sniff(b[:n]) {
		h.opening = nil
	}
	return n, err
}

// Close implements [io.Closer].
func (h *handedOver) Close() error {
	var err error
	h.closed.Do(func() { // a shutdown closes it as well, and its TLS may be a loop's by then
		if !h.over.Load() || !h.back(h) {
			err = h.Conn.Close()
		}
	})
	return err
}

// SetReadDeadline implements [net.Conn].
func (h *handedOver) SetReadDeadline(t time.Time) error {
	if !h.until.IsZero() && t.After(h.until) {
		t = h.until
	}
	return h.from.Socket.SetReadDeadline(t)
}

// RemoteAddr implements [net.Conn].
func (h *handedOver) RemoteAddr() net.Addr { return h.remote }

// bareRequest returns the length of the request that b begins with, if all of it is there and it
// surely has no body, and wants the connection for nothing else. 0: it is not so, or not sure.
func bareRequest(b []byte) int {
	const headEnd = "\r\n\r\n"
	end := bytes.Index(b, []byte(headEnd))
	if end < 0 {
		return 0
	}
	request, rest, _ := strings.Cut(string(b[:end]), "\r\n")
	if request == "" || strings.ContainsAny(request, "\r\n") {
		return 0
	}
	for rest != "" {
		var line string
		line, rest, _ = strings.Cut(rest, "\r\n")
		name, value, ok := strings.Cut(line, ":")
		if !ok || !web.IsToken(name) || strings.ContainsAny(value, "\r\n") {
			return 0
		}
		for _, more := range [...]string{"Content-Length", "Transfer-Encoding", "Expect", "Upgrade", "Trailer"} {
			if strings.EqualFold(name, more) {
				return 0
			}
		}
	}
	return end + len(headEnd)
}
