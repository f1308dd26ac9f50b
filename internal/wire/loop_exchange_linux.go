package wire

import (
	"bytes"
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/web"
	"weir/internal/wire/adapter"
)

// An exchange is one request of a connection and its response, until the last byte was sent. It belongs to the
// loop. While it is asking or draining a goroutine has it, and gives it back by a post; the loop
// does no more then than to cancel it and to say that the client takes more.
type exchange struct {
	adapter.Record
	pace
	c      *conn
	stage  stage
	closes bool // the connection ends with the answer

	body    web.Body
	head    []byte // goes out before more of the body does
	piece   []byte // of the body, the next to go out
	file    int    // where the piece lies, for the kernel to send it without a copy; 0: in none
	pos     int64  // in the file
	off     int64  // of the body: what is behind the piece
	want    int64  // bytes of the body; -1: not known, and sent in chunks
	chunked bool
	ended   bool // nothing comes after head and piece
	brief   bool // the piece is the beginning of what others follow as well: each gets that before anybody gets more
	joined  bool // the piece lies behind the head, in the loop's own buffer
	known   bool // others know of this exchange, and may call it after its end

	stuckSince time.Time               // since when the client takes nothing; zero: it does
	unwatch    func()                  // nil: the body is not watched
	ctx        context.Context         // nil: nobody works for it
	cancel     context.CancelCauseFunc // of ctx
	takes      chan struct{}           // tells the goroutine that has it that there may be room again
	resp       *web.Response           // what the handler answered
	result     error                   // of draining
	pending    web.PendingRequest      // what the handler makes of the request; nil: it has answered
	informed   atomic.Int32            // interim answers that it gave
	called     atomic.Bool             // the handler called wake or inform

	// What the handler may call. They are made once, and stay when the exchange is used again.
	wake   func()
	inform func(status int, h *web.Header)
}

func newExchange() *exchange {
	t := new(exchange)
	t.wake = func() {
		t.called.Store(true)
		t.c.loop.post(post{exchange: t})
	}
	t.inform = func(status int, h *web.Header) {
		t.called.Store(true)
		if web.IsInterim(status) && t.informed.Add(1) <= adapter.MaxInterim {
			t.c.loop.post(post{exchange: t, early: adapter.AppendInterim(nil, status, h)})
		}
	}
	return t
}

type stage uint8

const (
	sending  stage = iota
	waiting        // for the handler to call back
	asking         // a goroutine has the handler answer
	draining       // the body is sent by a goroutine: it has to be waited for piece by piece
)

// begin answers a request, or has it answered. It reports false, and nothing has happened, where
// that is fasthttp's business.
func (l *loop) begin(c *conn, h *plainHead, fields *plainFields) bool {
	to, err := l.f.targets.Read(h.method, string(h.target))
	if err != nil {
		return false
	}
	var t *exchange
	if n := len(l.spare); n > 0 {
		t, l.spare = l.spare[n-1], l.spare[:n-1]
	} else {
		t = newExchange()
	}
	*t = exchange{c: c, Record: adapter.Record{Acc: l.f.acc, Start: l.now}, closes: fields.closes, wake: t.wake, inform: t.inform}
	t.Method, t.Path, t.Remote = h.method, to.Path, c.remote
	c.young = false
	*l.req = web.Request{Method: h.method, Path: to.Path, Sent: to.Sent, Query: to.Query, Host: fields.host, Header: fields.header,
		Remote: c.remote, Came: l.now, Inform: t.inform}
	resp, pending := l.start(t)
	if resp != nil || pending == nil {
		t.known = t.known || t.called.Load() // there may be posts for it
		l.answer(t, adapter.Sane(&t.Record, resp, nil))
		return true
	}
	l.req = new(web.Request) // the pending request may keep the other
	t.pending = pending
	t.hold(waiting)
	return true
}

// start has the handler begin to answer l.req.
func (l *loop) start(t *exchange) (resp *web.Response, pending web.PendingRequest) {
	defer func() {
		if v := recover(); v != nil {
			t.Caught(v)
			t.closes, resp, pending = true, web.ErrorResponse(adapter.ErrPanic), nil
			t.known, l.req = true, new(web.Request) // the handler may have kept both
		}
	}()
	return l.f.handler.Start(l.req, t.wake)
}

// hold keeps the exchange beyond the call in which it began.
func (t *exchange) hold(s stage) {
	t.Fly()
	t.known = true
	t.stage, t.c.exchange = s, t
	if s == draining && t.takes == nil {
		t.takes = make(chan struct{}, 1)
	}
}

// works gives the exchange a context, for who works for it.
func (t *exchange) works(base context.Context) {
	if t.ctx == nil {
		t.ctx, t.cancel = context.WithCancelCause(base)
	}
}

// ask has the pending request answered by a goroutine.
func (l *loop) ask(t *exchange) {
	pending := t.pending
	t.pending = nil
	t.hold(asking)
	t.works(l.f.base)
	go func() {
		t.resp = t.answer(t.ctx, pending)
		l.post(post{exchange: t})
	}()
}

// answer always returns a Response that can be sent.
func (t *exchange) answer(ctx context.Context, pending web.PendingRequest) (resp *web.Response) {
	defer func() {
		if v := recover(); v != nil {
			t.Caught(v)
			t.closes, resp = true, web.ErrorResponse(adapter.ErrPanic)
		}
	}()
	resp, err := pending.Answer(ctx)
	if cause := context.Cause(ctx); cause != nil {
		t.Err, t.closes = cause, true
	}
	return adapter.Sane(&t.Record, resp, err)
}

// goOn takes an exchange back from who had it, or goes on with a body that has grown.
func (l *loop) goOn(t *exchange) {
	if t.c.exchange != t {
		return // it ended meanwhile
	}
	switch t.stage {
	case waiting:
		l.woken(t)
	case asking:
		t.stage = sending
		l.answer(t, t.resp)
	case draining:
		t.stage = sending
		l.finish(t, t.result)
	case sending:
		if t.stuckSince.IsZero() {
			l.push(t)
		}
	}
}

// sever ends an exchange whose client is gone.
func (l *loop) sever(t *exchange) {
	if t.stage <= waiting {
		l.finish(t, ErrClientGone)
	} else {
		t.cancel(ErrClientGone)
	}
}

// writable is called when the client may take more.
func (l *loop) writable(t *exchange) {
	switch {
	case t.stage == waiting || t.stage == asking: // what there is to say goes out with the answer
	case t.stage != sending:
		select {
		case t.takes <- struct{}{}:
		default:
		}
	case !t.stuckSince.IsZero():
		t.Waited(time.Since(t.stuckSince))
		t.stuckSince = time.Time{}
		l.push(t)
	}
}

// answer begins to send resp.
func (l *loop) answer(t *exchange, resp *web.Response) {
	if !l.prepare(t, resp) {
		t.letGo()
		t.closes = true
		l.prepare(t, web.ErrorResponse(adapter.ErrPanic))
	}
	if _, ok := t.body.(web.Drainer); ok && !t.ended {
		l.drain(t)
		return
	}
	if !l.gather(t) {
		l.push(t)
	}
}

// prepare makes the head of an answer. It reports false where a method of the body panicked.
func (l *loop) prepare(t *exchange, resp *web.Response) (ok bool) {
	t.body = resp.Body
	defer func() {
		if v := recover(); v != nil {
			t.Caught(v)
			ok = false
		}
	}()
	resp = adapter.Settle(&t.Record, nil, false, resp)
	t.Status, t.body, t.want = resp.Status, resp.Body, 0
	t.pace = l.f.newPace(resp.MinRate)
	if t.body != nil {
		t.want = t.body.Len()
	}
	t.closes = t.closes || l.closing.Load()
	t.ended = t.body == nil || !web.HasBody(t.Method, t.Status)
	t.chunked = !t.ended && t.want < 0
	l.out = l.appendHead(append(l.out[:l.mark], t.head...), t, resp) // behind interim answers that the client did not take yet
	t.head = l.out[l.mark:]
	return true
}

// letGo gives the body back.
func (t *exchange) letGo() {
	defer func() {
		if v := recover(); v != nil {
			t.Caught(v)
		}
	}()
	if t.unwatch != nil {
		t.unwatch()
		t.unwatch = nil
	}
	if b := t.body; b != nil {
		t.body = nil
		b.Close()
	}
}

func (f *Fast) newPace(rate int64) pace {
	return newPace(nil, max(f.rate, rate), f.stall)
}

// push sends what there is and the client takes now, and ends the exchange if that was all.
func (l *loop) push(t *exchange) {
	more, err := l.send(t)
	if more {
		return
	}
	l.finish(t, err)
}

// send is push without the end. It reports whether there is more to come, for which it has
// arranged to be called again.
func (l *loop) send(t *exchange) (more bool, err error) {
	defer func() {
		if v := recover(); v != nil { // from the body's methods
			t.Caught(v)
			more, err = false, adapter.ErrPanic
		}
	}()
	for cut := false; ; {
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
			t.hold(sending)
			t.unwatch = t.body.Watch(t.off, func() { l.post(post{exchange: t}) })
			return true, nil
		}
		n, errno := t.transmit()
		switch {
		case errno == syscall.EINTR:
			continue
		case errno == syscall.EAGAIN:
			n = 0
		case errno != 0:
			return false, errno
		}
		t.took(n)
		switch left := len(t.head) + len(t.piece); {
		case left == 0 && t.ended:
			return false, nil
		case left > 0 && (t.file == 0 || n == 0):
			t.stuckSince = time.Now() // the kernel tells when there is room again
		case left > 0 && !cut:
			cut = true // sendfile may have stopped for other reasons
			continue
		case left == 0 && l.patience > 0 && !t.brief:
			l.patience--
			continue
		default: // others come first
			l.post(post{exchange: t})
		}
		t.head = bytes.Clone(t.head) // it lies in the loop's own buffer
		if t.joined {
			t.piece, t.joined = bytes.Clone(t.piece), false
		}
		t.hold(sending)
		return true, nil
	}
}

// fewBytes is the most of a body that is copied behind a head.
const fewBytes = 16 << 10

// leastFile is from how many bytes on a copy costs more than a second call of the kernel.
const leastFile = 128 << 10

// transmit sends as much as the client takes now.
func (t *exchange) transmit() (n int, errno syscall.Errno) {
	if t.file == 0 || len(t.piece) == 0 {
		switch {
		case len(t.head) == 0:
		case t.joined:
			return transmit(t.c.fd, t.head[:len(t.head)+len(t.piece)], nil)
		case len(t.piece) <= fewBytes: // to copy them costs less than to say where they are
			return transmit(t.c.fd, append(t.head, t.piece...), nil)
		}
		return transmit(t.c.fd, t.head, t.piece)
	}
	if len(t.head) > 0 {
		if n, errno = transmitHead(t.c.fd, t.head); errno != 0 || n < len(t.head) {
			return n, errno
		}
	}
	sent, errno := transmitFile(t.c.fd, t.file, t.pos, len(t.piece))
	if errno == syscall.EAGAIN || errno == syscall.EINTR && n > 0 {
		return n, 0
	}
	return n + sent, errno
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

// advance looks for the next piece of the body, and leaves none if it has not come yet.
func (t *exchange) advance() error {
	t.unwatch = nil
	p, st := t.body.View(t.off)
	switch {
	case len(p) == 0 && st == web.Open:
		return nil
	case len(p) == 0 && st == web.Aborted:
		return web.AbortReason(t.body)
	case t.want >= 0 && t.off+int64(len(p)) > t.want:
		return adapter.ErrLonger
	case len(p) == 0 && t.want >= 0 && t.off != t.want:
		return errors.New("body ended before its Content-Length")
	}
	t.file = 0
	if t.brief = st == web.Open && t.off == 0 && len(p) > fewBytes; t.brief {
		p = p[:fewBytes]
	}
	if len(p) >= leastFile {
		if fd, pos, n, ok := t.body.File(t.off); ok && n >= int64(len(p)) {
			t.file, t.pos = int(fd), pos
		}
	}
	t.off += int64(len(p))
	t.piece = p
	t.ended = len(p) == 0 || t.off == t.want
	if t.chunked {
		t.head = appendChunk(t.head, int64(len(p)), t.off == int64(len(p)))
	}
	return nil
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

// check ends an exchange whose client left while there was nothing to send, or is too slow.
func (t *exchange) check(now time.Time) {
	l := t.c.loop
	switch {
	case t.stage > waiting:
		if t.c.halfClosed && now.Sub(t.Start) > minAge {
			t.cancel(ErrClientGone)
		}
	case l.f.base.Err() != nil:
		l.finish(t, ErrShutdown)
	case !t.stuckSince.IsZero():
		t.Waited(now.Sub(t.stuckSince))
		t.stuckSince = now
		if t.Exhausted(unsent(t.c.fd)) {
			l.finish(t, ErrTooSlow)
			return
		}
		l.writable(t) // should the kernel not have told
	case t.c.halfClosed && now.Sub(t.Start) > minAge:
		l.finish(t, ErrClientGone)
	}
}

// unsent returns how many bytes written to fd its peer has not yet taken.
func unsent(fd int32) int64 {
	n, err := unix.IoctlGetInt(int(fd), unix.SIOCOUTQ)
	if err != nil {
		return 0
	}
	return int64(n)
}

// finish ends an exchange, and goes on with its connection if that is still good.
func (l *loop) finish(t *exchange, err error) {
	if t.Err == nil {
		t.Err = err
	}
	if t.cancel != nil {
		t.cancel(context.Canceled)
	}
	l.giveUp(t)
	t.letGo()
	if !t.joined { // a round of small answers has one time
		l.now = time.Now()
	}
	t.EndAt(l.now)
	c := t.c
	held := c.exchange == t
	c.exchange = nil
	switch {
	case err != nil || t.closes || l.closing.Load():
		l.hangUp(c)
	case held:
		l.next(c)
	}
	if !t.known {
		l.spare = append(l.spare, t)
	}
}
