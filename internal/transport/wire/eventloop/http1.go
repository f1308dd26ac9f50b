package eventloop

import (
	"bytes"
	"syscall"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// next goes on with a connection of HTTP/1.1 that has no exchange.
func (l *loop) next(c *conn) {
	if data := c.rest; len(data) > 0 && !c.begun {
		c.rest = nil
		l.requests(c, data)
	}
	l.read(c)
}

// read reads requests and answers them, until one has to wait, or nothing more comes.
func (l *loop) read(c *conn) {
	for !c.gone && c.exchange == nil && (c.more || c.halfClosed) {
		if l.allowance <= 0 {
			l.later(c)
			return
		}
		have := copy(l.in, c.rest)
		n, errno := c.receive(l.in[have:])
		switch {
		case errno == syscall.EAGAIN:
			if c.halfClosed { // what the client said before is answered
				l.hangUp(c)
			}
			return
		case errno != 0, n == 0:
			l.hangUp(c)
			return
		}
		c.rest = nil
		l.requests(c, l.in[:have+n])
	}
}

// requests answers what data holds. It keeps what has to wait: data is the caller's.
func (l *loop) requests(c *conn, data []byte) {
	for len(data) > 0 {
		l.allowance--
		if l.allowance < 0 && !c.begun { // next would not look at the rest of one that has begun
			c.rest = bytes.Clone(data)
			l.later(c)
			return
		}
		h, is := readPlain(data)
		if is == partial && len(data) < len(l.in) {
			l.keep(c, data)
			return
		}
		if is != plain || !l.begin(c, &h) {
			l.handOver(c, data)
			return
		}
		c.begun = false
		data = data[h.length:]
		if c.gone {
			return
		}
		if c.exchange != nil {
			c.rest = append([]byte(nil), data...)
			return
		}
	}
	c.since = seconds(l.now)
}

// keep remembers the beginning of a request, whose time runs from its first byte on.
func (l *loop) keep(c *conn, data []byte) {
	if !c.begun {
		c.begun, c.since = true, seconds(l.now)
	}
	c.rest = bytes.Clone(data)
}

// begin answers a request, or has it answered. It reports false, and nothing has happened, if the request
// turns out to be unusual.
func (l *loop) begin(c *conn, h *plainHead) bool {
	fields := l.book.of(h.fields)
	if fields == nil {
		return false
	}
	to, err := l.Targets.Read(h.method, string(h.target))
	if err != nil {
		return false
	}
	t := l.newExchange(c, h.method, to.Path)
	t.closes = fields.closes
	l.request(t, to, fields.host, fields.header)
	l.start(t)
	return true
}

// late answers a request that did not come in time.
func (l *loop) late(c *conn) {
	t := l.newExchange(c, "", "")
	t.closes = true
	c.rest, c.begun = nil, false
	l.answer(t, web.ErrorResponse(adapter.TooLate(l.HeaderTimeout)))
}

// handOver gives a connection away, with what was read of it.
func (l *loop) handOver(c *conn, read []byte) {
	if c.tls != nil && c.tls.full() { // the client provoked a record of TLS itself, and does not take it
		l.hangUp(c)
		return
	}
	defer l.forget(c)
	l.events.remove(c.socket)
	socket, err := c.socket.release()
	if err != nil {
		l.Lost(err)
		l.Closed(c.remote.Addr())
		return
	}
	out := Conn{Socket: socket, TLS: c.tls, Remote: c.remote, Read: bytes.Clone(read), Young: c.young, Trips: c.trips + 1}
	if c.begun {
		out.Begun = begun.Add(time.Duration(c.since) * time.Second)
	}
	if c.tls != nil {
		c.tls.keep()
		c.tls = nil // the session is no longer the loop's
	}
	l.HandOver(out)
}
