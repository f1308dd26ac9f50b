package eventloop

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/h2"
)

// An exchange is one request and its response, until the last byte was sent. It belongs to the loop. While it is
// asking a goroutine has it, and gives it back by a post; the loop does no more then than to cancel it.
type exchange struct {
	adapter.Record
	adapter.Patience
	c     *conn
	stage stage

	body  web.Body
	piece []byte // of the body, the next to go out
	off   int64  // of the body: what is behind the piece
	want  int64  // bytes of the body; -1: not known
	ended bool   // nothing comes after the piece
	brief bool   // the piece is the beginning of what others follow as well: each gets that before anybody gets more
	known bool   // others know of this exchange, and may call it after its end

	// Of HTTP/1.1.
	closes  bool // the connection ends with the response
	chunked bool
	joined  bool            // the piece lies behind the head, in the loop's own buffer
	unpiped bool            // the socket takes too little at once for the pipe
	head    []byte          // goes out before more of the body does
	file    int             // where the piece lies, for the kernel to send it without a copy; 0: in none
	pos     int64           // in the file
	endless *adapter.Stream // nil: the response cannot be suspended

	// Of HTTP/2.
	stream   *h2.Stream    // nil: it is over
	header   *web.Response // whose header is still to be sent
	upload   *upload       // nil: the request has no body
	priority string        // the request's field

	stuckSince time.Time               // since when it has waited for the client; zero: it does not
	unwatch    func()                  // nil: the body is not watched
	ctx        context.Context         // nil: no goroutine works for it
	cancel     context.CancelCauseFunc // of ctx
	resp       *web.Response           // what the handler answered at once, or a goroutine
	pending    web.PendingRequest      // what the handler makes of the request; nil: it has answered
	informed   atomic.Int32            // interim responses that it gave
	called     atomic.Bool             // the handler called wake or inform
	woke       atomic.Bool             // it called wake
	overtaken  bool                    // the loop went on before the post of that call: one post is to be ignored

	// What the handler may call. They are made once, and stay when the exchange is used again.
	wake   func()
	inform func(status int, h *web.Header)
}

type stage uint8

const (
	sending   stage = iota
	receiving       // the request's body
	waiting         // for the handler to call back
	asking          // a goroutine has the handler answer
	over
)

// An interim is an interim response on its way to a loop.
type interim struct {
	status int
	header web.Header
}

// maxSpare bounds how many exchanges a loop keeps for reuse.
const maxSpare = 1024

// newExchange begins an exchange of c.
func (l *loop) newExchange(c *conn, method, path string) (t *exchange) {
	if n := len(l.spare); n > 0 {
		t, l.spare = l.spare[n-1], l.spare[:n-1]
	} else {
		t = l.makeExchange()
	}
	t.c, t.Record = c, adapter.Record{Acc: l.Account, Start: l.now, Method: method, Path: path, Remote: c.remote}
	c.young = false
	return t
}

func (l *loop) makeExchange() *exchange {
	t := new(exchange)
	t.wake = func() {
		t.called.Store(true)
		t.woke.Store(true)
		l.post(post{exchange: t})
	}
	t.inform = func(status int, h *web.Header) {
		t.called.Store(true)
		if !web.IsInterim(status) {
			return
		}
		informed := t.informed.Add(1)
		if informed <= adapter.MaxInterim {
			l.post(post{exchange: t, early: &interim{status, h.Clone()}})
		}
	}
	return t
}

// request makes l.req the request of t.
func (l *loop) request(t *exchange, to adapter.Target, host string, header web.Header) {
	tls := t.c.tls
	*l.req = web.Request{Method: t.Method, Path: to.Path, Sent: to.Sent, Query: to.Query, Host: host, Header: header,
		Remote: t.Remote, Came: l.now, TLS: tls != nil, ClientCert: tls != nil && tls.Verified, Inform: t.inform}
}

// start has the handler answer l.req, now or later.
func (l *loop) start(t *exchange) {
	resp, pending := l.call(t)
	if resp != nil || pending == nil {
		t.known = t.known || t.called.Load() // there may be posts for it
		t.resp = adapter.Sane(&t.Record, resp, nil)
		l.answer(t, t.resp)
		return
	}
	l.req = new(web.Request) // the pending request may keep the other
	t.pending = pending
	t.hold(waiting)
}

func (l *loop) call(t *exchange) (resp *web.Response, pending web.PendingRequest) {
	defer func() {
		if v := recover(); v != nil {
			resp, pending = t.panicked(v), nil
			t.known, l.req = true, new(web.Request) // the handler may have kept both
		}
	}()
	return l.Handler.Start(l.req, t.wake)
}

// panicked notes a panic of the handler, and returns the response for it.
func (t *exchange) panicked(v any) *web.Response {
	t.Caught(v)
	t.closes = true
	return web.ErrorResponse(adapter.ErrPanic)
}

// hold keeps the exchange beyond the call in which it began.
func (t *exchange) hold(s stage) {
	t.Fly()
	t.stage, t.known, t.resp = s, true, nil
	if t.c.http2() == nil {
		t.c.exchange = t
	}
}

// context gives the exchange a context, for a goroutine that works for it.
func (l *loop) context(t *exchange) context.Context {
	if t.ctx == nil {
		t.ctx, t.cancel = context.WithCancelCause(l.Base)
	}
	return t.ctx
}

// goOn goes on with an exchange whose handler has called back or answered, or whose body has grown.
func (l *loop) goOn(t *exchange) {
	if t.c == nil || t.stage == over || t.overtaken {
		t.overtaken = false
		return
	}
	switch h := t.c.http2(); {
	case t.stage == waiting:
		l.woken(t)
	case t.stage == asking:
		l.workers.Add(-1)
		l.answer(t, t.resp)
	case h != nil:
		h.plan(t)
	case t.endless.Asked():
		l.suspend(t)
	case t.stuckSince.IsZero():
		l.push(t)
	}
}

// woken goes on with a pending request whose handler has called back. If the response is not there at once a
// goroutine waits for it.
func (l *loop) woken(t *exchange) {
	pending := t.pending
	t.pending = nil
	if resp, ok := t.try(pending); ok {
		l.answer(t, adapter.Sane(&t.Record, resp, nil))
		return
	}
	t.hold(asking)
	l.workers.Add(1)
	go func(ctx context.Context) {
		t.resp = t.ask(ctx, pending)
		l.post(post{exchange: t})
	}(l.context(t))
}

func (t *exchange) try(pending web.PendingRequest) (resp *web.Response, ok bool) {
	defer func() {
		if v := recover(); v != nil {
			resp, ok = t.panicked(v), true
		}
	}()
	return pending.TryAnswer()
}

// ask always returns a Response that can be sent.
func (t *exchange) ask(ctx context.Context, pending web.PendingRequest) (resp *web.Response) {
	defer func() {
		if v := recover(); v != nil {
			resp = t.panicked(v)
		}
	}()
	resp, err := pending.Answer(ctx)
	if cause := context.Cause(ctx); cause != nil {
		t.Err, t.closes = cause, true
	}
	return adapter.Sane(&t.Record, resp, err)
}

// sayEarly sends an interim response, unless the final one has come.
func (l *loop) sayEarly(t *exchange, early *interim) {
	if t.stage != waiting && t.stage != asking {
		return
	}
	if h := t.c.http2(); h != nil {
		h.inform(t, early.status, &early.header)
	} else {
		l.inform1(t, early)
	}
}

// answer begins to send resp.
func (l *loop) answer(t *exchange, resp *web.Response) {
	t.stage = sending
	resp = l.prepare(t, resp)
	if resp == nil {
		t.letGo()
		t.closes = true
		resp = l.prepare(t, web.ErrorResponse(adapter.ErrPanic))
	}
	if d, ok := t.body.(web.Drainer); ok && !t.ended {
		t.body = l.drain(t, d)
	}
	if h := t.c.http2(); h != nil {
		h.respond(t, resp)
	} else {
		l.respond(t, resp)
	}
}

// prepare takes the body of resp, and returns the response to send; nil: a method of the body panicked.
func (l *loop) prepare(t *exchange, resp *web.Response) *web.Response {
	t.body = resp.Body
	defer t.recover(nil)
	resp = adapter.Settle(&t.Record, nil, false, resp)
	t.Status, t.body, t.want = resp.Status, resp.Body, 0
	t.Patience = adapter.Patience{Stall: l.WriteStall}
	t.Patience.Begin(l.MinSendRate, resp)
	if t.body != nil {
		t.want = t.body.Len()
	}
	t.ended = t.body == nil || !web.HasBody(t.Method, t.Status)
	return resp
}

// recover is deferred where methods of a body or a pending request are called: their panic ends one exchange.
func (t *exchange) recover(err *error) {
	if v := recover(); v != nil {
		t.Caught(v)
		if err != nil {
			*err = adapter.ErrPanic
		}
	}
}

// tellsLength reports whether the response has a Content-Length.
func (t *exchange) tellsLength() bool {
	return t.want >= 0 && (t.body != nil || t.Method != http.MethodHead) && t.Status != http.StatusNoContent && t.Status != http.StatusNotModified
}

var errShorter = errors.New("body ended before its Content-Length")

// advance looks for the next piece of the body, and leaves none if it has not come yet.
func (t *exchange) advance() (err error) {
	defer t.recover(&err)
	t.unwatch = nil
	p, st := t.body.View(t.off)
	switch {
	case len(p) == 0 && st == web.Open:
		return nil
	case len(p) == 0 && st == web.Aborted:
		err = web.AbortReason(t.body)
		t.BodyFailed(t.want, err)
		return err
	case t.want >= 0 && t.off+int64(len(p)) > t.want:
		return adapter.ErrLonger
	case len(p) == 0 && t.want >= 0 && t.off != t.want:
		return errShorter
	}
	t.file = 0
	long := fewBytes
	if t.c.tls != nil { // a part of up to 64 KiB goes out whole: a second turn costs a third more processor time
		long = 4 * maxRecord
	}
	t.brief = st == web.Open && t.off == 0 && len(p) > long
	if t.brief {
		p = p[:fewBytes]
	}
	if len(p) >= leastFile && t.c.tls == nil {
		if fd, pos, n, ok := t.body.File(t.off); ok && n >= int64(len(p)) {
			t.file, t.pos = int(fd), pos
			mapped, _ := t.body.View(t.off) // the bytes may have moved there just now, and the socket keeps the pages
			p = mapped[:len(p)]
		}
	}
	t.off += int64(len(p))
	t.piece = p
	_, drains := t.body.(*drained) // which may still fail behind its last byte
	t.ended = len(p) == 0 || t.off == t.want && !drains
	if t.chunked {
		t.head = appendChunk(t.head, int64(len(p)), t.off == int64(len(p)))
	}
	return nil
}

// watch has the loop go on with the exchange when its body has grown.
func (t *exchange) watch() (err error) {
	defer t.recover(&err)
	t.hold(sending)
	t.unwatch = t.body.Watch(t.off, t.wake)
	return nil
}

// tooSlow charges the client with the time that the exchange has been stuck. Queued is how many of the bytes
// sent it has not taken yet.
func (t *exchange) tooSlow(now time.Time, queued int64) bool {
	t.Waited(now.Sub(t.stuckSince))
	t.stuckSince = now
	return t.Exhausted(queued)
}

// sever ends an exchange before its time. One that a goroutine has ends when it comes back.
func (l *loop) sever(t *exchange, why error) {
	if t.stage == asking {
		t.cancel(why)
	} else {
		l.finish(t, why)
	}
}

// finish ends an exchange. An error says why the client has not got the whole response.
func (l *loop) finish(t *exchange, err error) {
	t.stage, t.Err = over, cmp.Or(t.Err, err)
	if t.cancel != nil {
		t.cancel(err)
	}
	t.endless.End()
	t.giveUp()
	t.letGo()
	if h := t.c.http2(); h != nil {
		t.EndAt(l.now)
		h.finish(t, err)
	} else {
		if !t.joined { // a round of small responses has one time
			l.now = time.Now()
		}
		t.EndAt(l.now)
		l.finish1(t, err)
	}
	if !t.known && len(l.spare) < maxSpare {
		if t.resp != nil {
			t.resp.Recycle()
		}
		*t = exchange{wake: t.wake, inform: t.inform}
		l.spare = append(l.spare, t)
	}
}

// giveUp cancels a request that is still pending when its exchange ends.
func (t *exchange) giveUp() {
	if pending := t.pending; pending != nil {
		defer t.recover(nil)
		t.pending = nil
		pending.Cancel()
	}
}

// letGo gives the body back.
func (t *exchange) letGo() {
	defer t.recover(nil)
	if t.unwatch != nil {
		t.unwatch()
		t.unwatch = nil
	}
	if b := t.body; b != nil {
		t.body, t.piece = nil, nil
		b.Close()
	}
}
