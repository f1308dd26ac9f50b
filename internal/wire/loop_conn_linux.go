package wire

import (
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/web"
	"weir/internal/wire/adapter"
)

// A conn is a connection that a loop serves. While it is idle it takes no other memory.
type conn struct {
	loop       *loop
	remote     netip.AddrPort
	rest       []byte    // what was read of the next request
	exchange   *exchange // the request that is being answered; nil: none
	since      uint32    // the second in which it began to be idle, or its request to come
	fd         int32
	place      int32
	age        int32 // tells it from those that had its place
	more       bool  // there may be something to read
	halfClosed bool  // the client sends no more, and may be gone
	broken     bool  // nothing can be sent any more
	young      bool  // no request has come yet
	begun      bool  // the next request has begun to come
	waits      bool  // there is a post for it: others come first
	gone       bool  // it has no socket any more
	trips      uint8 // how often fasthttp had it
}

// seconds counts from when the process began.
func seconds(now time.Time) uint32 { return uint32(now.Sub(begun) / time.Second) }

var begun = time.Now()

// late answers a request that did not come in time.
func (l *loop) late(c *conn) {
	t := newExchange() // a later request may use it again
	t.c, t.Record, t.closes = c, l.f.acc.Begin(), true
	t.Remote = c.remote
	c.rest, c.begun = nil, false
	l.answer(t, web.ErrorResponse(adapter.TooLate(l.f.server.ReadTimeout)))
}

// welcome takes a connection in.
func (l *loop) welcome(p post) {
	place := int32(len(l.conns))
	if n := len(l.places); n > 0 {
		place, l.places = l.places[n-1], l.places[:n-1]
	} else {
		l.conns = append(l.conns, nil)
	}
	l.ages++
	c := &conn{loop: l, remote: p.remote, fd: int32(p.fd), place: place, age: l.ages, young: p.trips == 0, since: seconds(l.now),
		rest: p.rest, trips: p.trips}
	l.conns[place] = c
	if err := l.events.add(p.fd, place, c.age); err != nil {
		l.f.acc.Faults.Any("watch").Warn(l.f.acc.Log, "cannot watch a connection", "error", err)
		l.hangUp(c)
	}
}

// heard takes in what the kernel says of a connection, and what was read from it already.
func (l *loop) heard(c *conn, events uint32, said []byte) {
	c.more = c.more || events&unix.EPOLLIN != 0
	c.halfClosed = c.halfClosed || events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0
	c.broken = c.broken || events&(unix.EPOLLHUP|unix.EPOLLERR) != 0
	switch {
	case len(said) > 0:
		c.more = len(said) == len(l.in)
		l.requests(c, said)
		l.read(c)
	case c.exchange == nil:
		l.listen(c)
	case c.broken:
		l.sever(c.exchange)
	case events&unix.EPOLLOUT != 0:
		l.writable(c.exchange)
	}
}

// read reads requests and answers them, until one has to wait, or nothing more comes.
func (l *loop) read(c *conn) {
	for !c.gone && c.exchange == nil && (c.more || c.halfClosed) {
		if l.patience <= 0 {
			l.later(c)
			return
		}
		have := copy(l.in, c.rest)
		n, errno := receive(c.fd, l.in[have:])
		switch {
		case errno == syscall.EINTR:
			continue
		case errno == syscall.EAGAIN:
			c.more = false
			if c.halfClosed { // half of it is closed, and what was said before is answered
				l.hangUp(c)
			}
			return
		case errno != 0, n == 0:
			l.hangUp(c)
			return
		}
		c.rest, c.more = nil, have+n == len(l.in)
		l.requests(c, l.in[:have+n])
	}
}

// requests answers what data holds. It keeps what has to wait: data is the caller's.
func (l *loop) requests(c *conn, data []byte) {
	for len(data) > 0 {
		if l.patience--; l.patience < 0 {
			c.rest = append([]byte(nil), data...)
			l.later(c)
			return
		}
		h, is := readPlain(data)
		switch {
		case is == partial && len(data) < len(l.in):
			l.keep(c, data)
			return
		case is != plain:
			l.handOver(c, data)
			return
		}
		fields := l.book.of(h.fields)
		if fields == nil {
			l.handOver(c, data)
			return
		}
		if !l.begin(c, &h, fields) {
			l.handOver(c, data)
			return
		}
		c.begun = false
		if data = data[h.length:]; c.gone {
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
	c.rest = append([]byte(nil), data...)
}

// later reads on from a connection with many requests after others had their turn.
func (l *loop) later(c *conn) {
	if !c.waits {
		c.waits = true
		l.post(post{conn: c})
	}
}

// listen reads requests of a connection that has no exchange.
func (l *loop) listen(c *conn) {
	if !c.gone && c.exchange == nil {
		l.next(c)
	}
}

// next goes on with a connection whose request was answered.
func (l *loop) next(c *conn) {
	if !c.begun {
		c.since = seconds(l.now)
	}
	if data := c.rest; len(data) > 0 && !c.begun {
		c.rest = nil
		l.requests(c, data)
	}
	l.read(c)
}

// youth is how long a connection that has sent nothing yet counts as one that is about to.
const youth = 5 * time.Second

// check ends what has taken too long.
func (l *loop) check(c *conn, now time.Time) {
	idle := time.Duration(seconds(now)-c.since) * time.Second
	switch {
	case c.exchange != nil:
		c.exchange.check(now)
	case l.f.base.Err() != nil, l.closing.Load() && !c.begun && (!c.young || idle >= youth):
		l.hangUp(c)
	case c.begun:
		if idle > l.f.server.ReadTimeout {
			l.late(c)
		}
	case idle > l.f.server.IdleTimeout, c.young && idle > l.f.server.ReadTimeout:
		l.hangUp(c)
	}
}

// hangUp closes a connection.
func (l *loop) hangUp(c *conn) {
	if !c.gone {
		l.forget(c)
		_ = unix.Close(int(c.fd))
		l.f.leave(c.remote.Addr())
	}
}

// forget frees the place of a connection.
func (l *loop) forget(c *conn) {
	c.gone, c.rest = true, nil
	l.conns[c.place] = nil
	l.places = append(l.places, c.place)
	l.open.Add(-1)
}
