package eventloop

import (
	"net/netip"
	"syscall"
	"time"

	"weir/internal/transport/wire/adapter"
)

// A conn is a connection that a loop serves. A plain one takes no other memory while it is idle.
type conn struct {
	tls        *Session // nil: plain
	remote     netip.AddrPort
	rest       []byte    // what was read of the next request of HTTP/1.1
	exchange   *exchange // the request of HTTP/1.1 that is being answered; nil: none
	socket     socket
	since      uint32 // the second in which it began to be idle, or its request to come
	place      int32
	age        int32 // tells it from those that had its place
	more       bool  // there may be something to read
	halfClosed bool  // the client sends no more, and may be gone
	broken     bool  // nothing can be sent any more
	young      bool  // no request has come yet
	begun      bool  // the next request has begun to come
	waits      bool  // there is a post for it: others come first
	gone       bool  // it has no socket any more
	trips      uint8 // how often it was handed over
}

// http2 returns what speaks HTTP/2 on c; nil: it speaks HTTP/1.1.
func (c *conn) http2() *http2 {
	if c.tls == nil {
		return nil
	}
	return c.tls.http2
}

// receive reads what there is into b, and notes whether more may be there. It returns 0 bytes without an error
// at the end.
func (c *conn) receive(b []byte) (n int, errno syscall.Errno) {
	if c.tls != nil {
		n, c.more, errno = c.tls.receive(b)
	} else {
		n, errno = c.socket.receive(b)
		c.more = errno == 0 && n == len(b)
	}
	return n, errno
}

// seconds counts from when the process began.
func seconds(now time.Time) uint32 { return uint32(now.Sub(begun) / time.Second) }

var begun = time.Now()

// welcome takes a connection in.
func (l *loop) welcome(c *conn) {
	c.place = int32(len(l.conns))
	if n := len(l.places); n > 0 {
		c.place, l.places = l.places[n-1], l.places[:n-1]
	} else {
		l.conns = append(l.conns, nil)
	}
	l.ages++
	c.age, c.since, l.conns[c.place] = l.ages, seconds(l.now), c
	if c.tls != nil {
		c.tls.loop, c.tls.conn = l, c
	}
	if err := l.events.add(c.socket, c.place, c.age); err != nil {
		l.Account.Faults.Any("watch").Warn(l.Account.Log, "cannot watch a connection", "error", err)
		l.hangUp(c)
		return
	}
	if c.tls == nil {
		return
	}
	if c.tls.HTTP2 {
		c.tls.http2 = newHTTP2(l, c)
	}
	c.more = true // crypto/tls may have read ahead, which the kernel does not tell
	l.listen(c)
}

// heard takes in what the kernel says of a connection, and what was read from it already.
func (l *loop) heard(c *conn, e *event, said []byte) {
	c.more = c.more || e.readable()
	c.halfClosed = c.halfClosed || e.halfClosed()
	c.broken = c.broken || e.broken()
	if c.tls != nil {
		c.tls.readable = c.tls.readable || e.readable()
		if len(said) > 0 {
			c.tls.heard, c.tls.readable, said = said, len(said) == len(l.in) || c.halfClosed, nil
			defer func() {
				if c.tls != nil {
					c.tls.keep()
				}
			}()
		}
	}
	switch h := c.http2(); {
	case h != nil:
		h.heard(e.writable())
	case len(said) > 0:
		c.more = len(said) == len(l.in)
		l.requests(c, said)
		l.read(c)
	case c.exchange == nil:
		l.next(c)
	case c.broken, c.halfClosed && c.exchange.awaitsMore(l.now):
		l.sever(c.exchange, adapter.ErrClientGone)
	case e.writable():
		l.writable(c.exchange)
	}
}

// later goes on with a busy connection after others had their turn.
func (l *loop) later(c *conn) {
	if !c.waits {
		c.waits = true
		l.turns = append(l.turns, post{conn: c, again: true})
	}
}

// listen goes on with a connection of which the kernel will not tell.
func (l *loop) listen(c *conn) {
	switch h := c.http2(); {
	case c.gone:
	case h != nil:
		h.heard(true)
	case c.exchange == nil:
		l.next(c)
	}
}

const (
	// youth is how long a connection that has sent nothing yet counts as one that is about to.
	youth = 5 * time.Second
	// restAfter is how long a connection over TLS is idle until it gives back its buffers.
	restAfter = 3 * time.Second
	// minAge is how long an exchange goes on at least after its client has closed its half of the connection.
	minAge = 400 * time.Millisecond
)

// idle returns for how long c has waited for a request, or for the rest of one.
func (c *conn) idle(now time.Time) time.Duration {
	return time.Duration(seconds(now)-c.since) * time.Second
}

// check ends what has taken too long.
func (l *loop) check(c *conn, now time.Time) {
	switch h, idle := c.http2(), c.idle(now); {
	case h != nil:
		h.check(now)
	case c.exchange != nil:
		l.checkExchange(c.exchange, now)
	case l.Base.Err() != nil, l.closing.Load() && !c.begun && (!c.young || idle >= l.stretched(youth)):
		l.goodbye(c)
	case c.begun:
		if idle > l.HeaderTimeout {
			l.late(c)
		}
	case idle > l.IdleTimeout, c.young && idle > l.HeaderTimeout:
		l.goodbye(c)
	case c.tls != nil && idle >= restAfter:
		c.tls.rest()
	}
}

// goodbye closes a connection of HTTP/1.1 on which no response was cut.
func (l *loop) goodbye(c *conn) {
	if c.tls != nil && !c.gone {
		c.tls.closeWrite()
	}
	l.hangUp(c)
}

// hangUp closes a connection.
func (l *loop) hangUp(c *conn) {
	if !c.gone {
		c.socket.close()
		l.Closed(c.remote.Addr())
		l.forget(c)
	}
}

// forget frees the place of a connection.
func (l *loop) forget(c *conn) {
	c.gone, c.rest = true, nil
	l.conns[c.place] = nil
	l.places = append(l.places, c.place)
	l.open.Add(-1)
}
