package eventloop

import (
	"bytes"
	"os"
	"strconv"
	"syscall"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

const (
	// fewBytes is the most of a body that is copied behind a head.
	fewBytes = 16 << 10
	// leastFile is from how many bytes on a copy costs more than a second call of the kernel.
	leastFile = 128 << 10
)

// respond begins to send a response of HTTP/1.1.
func (l *loop) respond(t *exchange, resp *web.Response) {
	t.closes = t.closes || l.closing.Load() || t.c.tls.Worn()
	t.chunked = !t.ended && t.want < 0
	if t.chunked && t.c.tls == nil {
		t.endless = l.Streams.Add(resp, t.wake)
		t.known = t.known || t.endless != nil
	}
	l.out = l.appendHead(append(l.out[:l.mark], t.head...), t, resp) // behind interim responses that the client did not take yet
	t.head = l.out[l.mark:]
	if !l.gather(t) {
		l.push(t)
	}
}

// writable is called when the client may take more.
func (l *loop) writable(t *exchange) {
	if t.stage == sending && !t.stuckSince.IsZero() {
		t.Waited(time.Since(t.stuckSince))
		t.stuckSince = time.Time{}
		l.push(t)
	}
}

// push sends what there is and the client takes now, and ends the exchange if that was all.
func (l *loop) push(t *exchange) {
	if more, err := l.send(t); !more {
		l.finish(t, err)
	}
}

// send is push without the end. It reports whether there is more to come, for which it has
// arranged to be called again.
func (l *loop) send(t *exchange) (more bool, err error) {
	for {
		if len(t.piece) == 0 && !t.ended { // so that what is there goes out with the head
			if err := t.advance(); err != nil && len(t.head) == 0 {
				return false, err
			}
		}
		if len(t.head)+len(t.piece) == 0 {
			if t.ended {
				return false, nil
			}
			t.head = nil // it would grow in the loop's own buffer
			err := t.watch()
			return err == nil, err
		}
		n, full, errno := t.transmit(l)
		if errno != 0 {
			return false, errno
		}
		t.took(n)
		l.allowance--
		switch {
		case len(t.head)+len(t.piece) == 0 && t.ended:
			return false, nil
		case full:
			t.stuckSince = time.Now() // the kernel tells when there is room again
		case l.allowance >= 0 && !t.brief:
			continue
		default: // others come first
			l.turns = append(l.turns, post{exchange: t, again: true})
		}
		t.head = bytes.Clone(t.head) // it lies in the loop's own buffer
		if t.joined {
			t.piece, t.joined = bytes.Clone(t.piece), false
		}
		t.hold(sending)
		return true, nil
	}
}

// transmit sends some of head and piece, and reports whether the socket is full.
func (t *exchange) transmit(l *loop) (n int, full bool, errno syscall.Errno) {
	switch c := t.c; {
	case t.joined:
		return c.transmit(t.head[:len(t.head)+len(t.piece)], nil)
	case t.file != 0 && len(t.piece) > 0:
		if len(t.head) > 0 {
			n, errno = c.socket.transmitHead(t.head)
			if errno != 0 || n < len(t.head) {
				return n, true, errno
			}
		}
		piped := 0
		if !t.unpiped {
			piped, t.unpiped = l.pipe.transmit(c.socket, t.piece)
		}
		if piped == len(t.piece) {
			return n + piped, false, 0
		}
		sent, errno := c.socket.transmitFile(t.file, t.pos+int64(piped), len(t.piece)-piped)
		return n + piped + sent, sent == 0, errno // sendfile may stop early for other reasons
	case len(t.head) > 0 && len(t.piece) <= fewBytes && c.tls == nil: // to copy them costs less than to say where they are
		return c.transmit(append(t.head, t.piece...), nil)
	default:
		return c.transmit(t.head, t.piece)
	}
}

// transmit sends some of head and then of body. If the socket is full, the next call must begin with the
// bytes that were not taken.
func (c *conn) transmit(head, body []byte) (n int, full bool, errno syscall.Errno) {
	if c.tls != nil {
		return c.tls.transmit(head, body)
	}
	n, errno = c.socket.transmit(head, body)
	return n, n < len(head)+len(body), errno
}

// took notes that the client took n bytes of head and piece.
func (t *exchange) took(n int) {
	t.Sent(int64(n))
	of := min(n, len(t.head))
	t.head = t.head[of:]
	t.piece = t.piece[n-of:]
	t.pos += int64(n - of)
	t.Took(int64(n - of))
}

// appendChunk appends what stands before a chunk of n bytes, and behind the one before it; a
// chunk of none is the last.
func appendChunk(b []byte, n int64, first bool) []byte {
	if !first {
		b = append(b, "\r\n"...)
	}
	b = append(strconv.AppendInt(b, n, 16), "\r\n"...)
	if n == 0 {
		b = append(b, "\r\n"...)
	}
	return b
}

// suspend gives the connection of an endless response away, at the byte that its socket has taken.
func (l *loop) suspend(t *exchange) {
	c, framing := t.c, adapter.Framing{Chunked: true, Head: t.head, Owed: len(t.piece)}
	if t.off > 0 && len(t.piece) == 0 {
		framing.Head = []byte("\r\n") // the loop would have sent it with the next chunk
	}
	l.events.remove(c.socket)
	t.endless.Suspend(os.NewFile(uintptr(c.socket), "stream"), t.off-int64(len(t.piece)), framing)
	l.Closed(c.remote.Addr())
	l.forget(c)
	l.finish(t, adapter.ErrSuspended)
}

// inform1 sends an interim response of HTTP/1.1. What the client does not take now goes out with the response.
func (l *loop) inform1(t *exchange, early *interim) {
	text := adapter.AppendInterim(nil, early.status, &early.header)
	if len(t.head) == 0 {
		n, _, errno := t.c.transmit(text, nil)
		if errno != 0 {
			l.sever(t, adapter.ErrClientGone)
			return
		}
		text = text[n:]
	}
	t.head = append(t.head, text...)
}

// checkExchange ends an exchange of HTTP/1.1 whose client left while there was nothing to send, or is too slow.
func (l *loop) checkExchange(t *exchange, now time.Time) {
	switch {
	case l.Base.Err() != nil:
		l.sever(t, adapter.ErrShutdown)
	case t.stage == sending && !t.stuckSince.IsZero():
		if t.tooSlow(now, t.c.socket.queued()) {
			l.finish(t, adapter.ErrTooSlow)
			return
		}
		l.writable(t) // should the kernel not have told
	case t.c.halfClosed && now.Sub(t.Start) > minAge:
		l.sever(t, adapter.ErrClientGone)
	}
}

// awaitsMore reports whether an exchange has sent all that a body without a length has so far, and checkExchange would end it if
// its client left. It ends at once then, since the viewer of an endless stream may need its source's connection for the next.
func (t *exchange) awaitsMore(now time.Time) bool {
	return t.stage == sending && t.want < 0 && t.stuckSince.IsZero() && now.Sub(t.Start) > minAge
}

// finish1 goes on with the connection of an exchange of HTTP/1.1 that has ended, if it is still good.
func (l *loop) finish1(t *exchange, err error) {
	c := t.c
	held := c.exchange == t
	c.exchange = nil
	switch {
	case err != nil:
		if t.Revoked() && !c.gone { // the socket may hold many seconds of media
			c.socket.discard()
		}
		l.hangUp(c)
	case t.closes || l.closing.Load():
		l.goodbye(c)
	case held:
		c.since = seconds(l.now)
		l.next(c)
	}
}
