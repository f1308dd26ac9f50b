package eventloop

import (
	"net/netip"
	"strings"
	"syscall"
	"time"

	"weir/internal/protocol/lowlatency"
	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/h2"
)

// HTTP2Options are those of [Options] that only HTTP/2 has.
type HTTP2Options struct {
	Streams    int   // requests at once on a connection
	MaxBody    int64 // bytes of a request's body
	MaxUploads int64 // bytes of all requests' bodies at once

	Failed    func(from netip.AddrPort, e *h2.Error)   // a loop calls it when it ends a connection for its client's fault
	Malformed func(from netip.AddrPort, reason string) // and this when it ends a stream
}

// An http2 speaks HTTP/2 on a connection. Each stream is an exchange.
type http2 struct {
	*h2.Conn
	loop *loop
	c    *conn

	steady     steadyQueue
	lead       lead
	shortUntil uint32 // the second until which the lead limits the kernel's queue; 0: the queue is the steady one

	stuck    stuck            // what was sent since the socket last had room
	patience adapter.Patience // with a client that does not take what was sent
	uploads  int64            // bytes of requests' bodies that are held
	looked   time.Time        // when check was called last
	lingered time.Duration    // for how long it lingers
	lingers  bool             // all was sent, and the connection stays open until the client has it
	opened   int              // streams since the last send
	muted    bool             // the kernel does not tell of a few bytes from the client
	listed   bool             // it is in the loop's round
}

// http2Shared is what the connections of a loop share.
type http2Shared struct {
	server     *h2.Server
	fields     []byte // of the response whose header is being written
	priorities []knownPriority
}

func newHTTP2(l *loop, c *conn) *http2 {
	h := &http2{loop: l, c: c, steady: steadyQueue{size: firstSteady}, lead: lead{now: mostLead},
		patience: adapter.NewPatience(l.MinSendRate, l.WriteStall), looked: l.now}
	h.Conn = l.http2.server.NewConn(h)
	c.socket.limitBacklog(h.backlogLimit())
	return h
}

// heard reads what has come, and has the round send what there is to send.
func (h *http2) heard(writable bool) {
	l, c := h.loop, h.c
	if c.broken || h.lingers && c.halfClosed {
		h.cut(adapter.ErrClientGone)
		return
	}
	if writable && h.muted { // a request may wait there that is more urgent than the next write
		c.more, c.tls.readable = true, true
	}
	for !c.gone && !h.Failed() && (c.more || c.halfClosed) {
		if l.allowance <= 0 {
			l.later(c)
			break
		}
		h.read()
	}
	switch {
	case writable, h.opened > 0, !c.tls.full() && !h.steady.draining():
		h.list()
	case h.steady.draining() && !c.gone:
		h.mute()
	}
}

// read reads once. A client that has closed its half is gone: it could open no windows any more.
func (h *http2) read() {
	l, c := h.loop, h.c
	n, errno := c.receive(l.in)
	if n == 0 {
		if errno != syscall.EAGAIN || c.halfClosed {
			h.cut(adapter.ErrClientGone)
		}
		return
	}
	l.allowance -= visit / 8
	if err := h.Receive(l.in[:n], l.now); err != nil {
		l.HTTP2.Failed(c.remote, err)
	}
}

// Open implements [h2.Handler].
func (h *http2) Open(s *h2.Stream, r *h2.Request) {
	l := h.loop
	l.allowance--
	t := l.newExchange(h.c, r.Method, "")
	t.stream, s.Owner = s, t
	h.opened++
	l.opened++
	to, err := l.Targets.Read(r.Method, r.Target)
	switch {
	case r.Err != nil:
		err = r.Err
	case err == nil && to.Host != "":
		err = adapter.BadFraming("the path is a whole URL") // which names its host twice (RFC 9113 section 8.3.1)
	}
	if err != nil {
		t.Path, _, _ = strings.Cut(r.Target, "?")
		h.refuse(t, err)
		return
	}
	t.Path, t.priority = to.Path, r.Header.Joined("priority")
	if lowlatency.IsRequest(to.Path, to.Query) {
		h.shortenQueue(l.now)
	}
	l.request(t, to, r.Host, r.Header)
	if r.Complete {
		l.start(t)
	} else {
		h.expect(t, r.Length)
	}
}

// playerStreams is more requests than a player has open. answerWoken leaves busier connections to the mail.
const playerStreams = 8

// answerWoken answers the waiting requests whose posts are further back in the mail. Then a player's part and
// playlist go out by one call of the kernel. A request with interim responses keeps its place behind them.
func (h *http2) answerWoken() {
	open := h.Streams()
	if h.c.gone || len(open) > playerStreams {
		return
	}
	var streams [playerStreams]*h2.Stream
	for _, s := range streams[:copy(streams[:], open)] {
		if t := s.Owner.(*exchange); t.stream == s && t.stage == waiting && t.woke.Load() && t.informed.Load() == 0 {
			t.overtaken = true
			h.loop.woken(t)
		}
	}
}

// refuse answers a request that reaches no handler.
func (h *http2) refuse(t *exchange, err error) {
	h.dropUpload(t)
	t.Refused(err)
	h.loop.answer(t, adapter.Sane(&t.Record, nil, err))
}

// Reset implements [h2.Handler].
func (h *http2) Reset(s *h2.Stream) {
	t := s.Owner.(*exchange)
	t.stream = nil
	if t.stage == sending { // a player that gives up a segment is short of time, and may give up the next one too
		h.shortenQueue(h.loop.now)
	}
	h.loop.sever(t, adapter.ErrClientGone)
}

// Malformed implements [h2.Handler].
func (h *http2) Malformed(reason string) { h.loop.HTTP2.Malformed(h.c.remote, reason) }

// finish ends the stream of an exchange that has ended, unless its last frame did.
func (h *http2) finish(t *exchange, err error) {
	h.dropUpload(t)
	if t.stream != nil {
		code := h2.InternalError
		if err == adapter.ErrTooSlow {
			code = h2.Cancel
		}
		h.Abort(t.stream, code)
		t.stream = nil
		h.list()
	}
	if len(h.Streams()) == 0 {
		h.c.since = seconds(h.loop.now)
	}
}

// cut closes the connection, and ends all its exchanges.
func (h *http2) cut(why error) {
	for open := h.Streams(); len(open) > 0; open = h.Streams() {
		s := open[len(open)-1]
		t := s.Owner.(*exchange)
		h.Abort(s, h2.Cancel)
		t.stream = nil
		h.loop.sever(t, why)
	}
	h.loop.hangUp(h.c)
}

// http2Youth is how long a loop that drains waits for a connection's first request before it sends GOAWAY. Clients
// do not always retry that request. It is shorter than youth, since the connection still lingers afterwards.
const http2Youth = 2 * time.Second

// check ends what has taken too long.
func (h *http2) check(now time.Time) {
	l, c := h.loop, h.c
	waited := now.Sub(h.looked)
	h.looked = now
	if l.Base.Err() != nil {
		h.cut(adapter.ErrShutdown)
		return
	}
	if h.lingers {
		h.linger(waited)
		return
	}
	h.relaxQueue(now)
	h.unmute()                      // the queue may take long, and the client has to be heard in time
	excused := h.hasSlowedDown(now) // that time is charged to the connection, and not to its streams
	if h.waitsForLine() && h.tooSlow(waited) {
		h.cut(adapter.ErrTooSlow)
		return
	}
	h.checkStreams(now, excused)
	idle := c.idle(now)
	switch since := h.PartialSince(); {
	case !since.IsZero() && now.Sub(since) > l.HeaderTimeout:
		err := &h2.Error{Code: h2.ProtocolError, Reason: "a frame or a header did not arrive in time"}
		h.Fail(err)
		l.HTTP2.Failed(c.remote, err)
	case l.closing.Load() && (!c.young || idle >= l.stretched(http2Youth)), c.tls.Worn():
		h.GoAway()
	case len(h.Streams()) > 0:
	case idle > l.IdleTimeout, !h.Established() && idle > l.HeaderTimeout:
		h.GoAway()
	case idle >= restAfter:
		c.tls.rest()
	}
	if c.tls.full() || h.Pending() || h.Over() { // a full socket may have room without the kernel telling
		h.list()
	}
}

// tooSlow charges the client with a wait for it.
func (h *http2) tooSlow(waited time.Duration) bool {
	h.patience.Waited(waited)
	return h.patience.Exhausted(h.c.socket.queued())
}

// checkStreams holds each stream to the minimum rate: a stream also stalls where its client opens no window
// for it, or shares its line among too many. If excused, no stream is charged with the time since the last check.
func (h *http2) checkStreams(now time.Time, excused bool) {
	for i := len(h.Streams()) - 1; i >= 0; i-- {
		switch t := h.Streams()[i].Owner.(*exchange); {
		case t.stage == receiving && now.Sub(t.Start) > h.loop.HeaderTimeout:
			h.refuse(t, adapter.TooLate(h.loop.HeaderTimeout))
		case t.stage != sending || t.stuckSince.IsZero():
		case excused && !t.Revoked():
			t.stuckSince = now
		case t.tooSlow(now, 0):
			h.loop.finish(t, adapter.ErrTooSlow)
		case t.Low():
			h.Hurry(t.stream)
		}
	}
}

// lingerFor is how long a connection stays open at least after its last frame, unless the client closes it.
const lingerFor = time.Second

// unused reports whether the connection ends before its first request, by no fault of its client. Then the server's
// half stays open while it lingers. A client that has just chosen it retries after GOAWAY, but Go's fails the request
// if it finds a new connection closed.
func (h *http2) unused() bool { return h.c.young && !h.Failed() }

// linger closes the connection when the client has taken all, or takes it too slowly. If it were closed before,
// the client's next WINDOW_UPDATE would have the kernel reset it, and throw the end of a response away.
func (h *http2) linger(waited time.Duration) {
	h.lingered += waited
	if h.c.socket.queued() == 0 && h.lingered >= lingerFor || h.tooSlow(waited) {
		if h.unused() {
			h.c.tls.closeWrite()
		}
		h.loop.hangUp(h.c)
	}
}
