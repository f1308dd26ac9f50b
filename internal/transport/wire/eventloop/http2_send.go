package eventloop

import (
	"syscall"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/h2"
)

// A stuck is what was sent since the socket last had room for more.
type stuck struct {
	bytes int // 0: there is none
	since time.Time
}

// respond queues a response.
func (h *http2) respond(t *exchange, resp *web.Response) {
	if t.stream == nil { // it was reset while a goroutine had it
		h.loop.finish(t, adapter.ErrClientGone)
		return
	}
	t.header, t.stuckSince = resp, h.loop.now
	if t.want < 0 && resp.Get(web.GrowingField) != "" { // low latency in DASH
		h.shortenQueue(h.loop.now)
	}
	t.stream.Priority = h.loop.http2.priority(t.priority, resp.Joined("Priority"))
	h.Ready(t.stream)
	h.list()
}

// A knownPriority is what the fields of a request and its response say.
type knownPriority struct {
	request, response string
	web.Priority
}

// maxPriorities bounds those that a loop remembers. Players and weir use a handful.
const maxPriorities = 16

// priority is [web.PriorityOf] without parsing the same fields again.
func (s *http2Shared) priority(request, response string) web.Priority {
	for i := range s.priorities {
		if known := &s.priorities[i]; known.response == response && known.request == request {
			return known.Priority
		}
	}
	if len(s.priorities) == maxPriorities {
		s.priorities = s.priorities[:0]
	}
	p := web.PriorityOf(request, response)
	s.priorities = append(s.priorities, knownPriority{request, response, p})
	return p
}

// inform queues an interim response.
func (h *http2) inform(t *exchange, status int, header *web.Header) {
	if t.stream == nil {
		return
	}
	var fields []byte
	adapter.InterimFields(header, func(name, value string) { fields = h2.AppendField(fields, name, value) })
	h.Inform(t.stream, status, fields)
	h.list()
}

// plan queues a stream whose header was sent for its next frame, or has it wait for its body.
func (h *http2) plan(t *exchange) {
	if t.header != nil || len(t.piece) > 0 {
		return // it is queued
	}
	l := h.loop
	var err error
	if !t.ended {
		err = t.advance()
	}
	switch {
	case err != nil:
	case len(t.piece) > 0:
		h.HasData(t.stream)
	case t.ended:
		h.Ready(t.stream)
	default:
		h.Pause(t.stream)
		if !t.stuckSince.IsZero() {
			t.Waited(l.now.Sub(t.stuckSince))
			t.stuckSince = time.Time{}
		}
		if err = t.watch(); err == nil {
			return
		}
	}
	if err != nil {
		l.finish(t, err)
		return
	}
	if t.stuckSince.IsZero() {
		t.stuckSince = l.now
		h.list()
	}
}

// list has the loop call send at the end of its round, so that responses which are ready together share records.
func (h *http2) list() {
	if !h.listed {
		h.listed = true
		h.loop.streams = append(h.loop.streams, h)
	}
}

// send sends frames until there are none, the socket is full, a slow line has enough, or others must have their turn.
// With gather it only encrypts a short remainder, and leaves the sending to the next call.
func (h *http2) send(gather bool) {
	l, c := h.loop, h.c
	if c.gone || h.lingers {
		return
	}
	switch errno := h.fill(gather); {
	case errno != 0:
		h.cut(errno)
	case !h.Over() || c.tls.full():
	case h.unused():
		h.lingers, h.looked = true, l.now
	default:
		c.tls.closeWrite()
		if !c.tls.full() {
			c.socket.closeWrite()
			h.lingers, h.looked = true, l.now
		}
	}
	open := h.Streams()
	for _, s := range open[max(len(open)-h.opened, 0):] { // what was not answered at once counts as under way
		s.Owner.(*exchange).Fly()
	}
	h.opened = 0
}

// fill gives the kernel as many frames as its queue is to have.
func (h *http2) fill(gather bool) syscall.Errno {
	l, c := h.loop, h.c
	if h.awaitsRefill() {
		return 0
	}
	errno := c.tls.flush()
	for errno == 0 && !c.tls.full() && !h.awaitsRefill() {
		// What the kernel has cannot be overtaken. So a slow line gets more data only when it is about to run dry.
		if !h.Pending() || !h.lead.slow() || c.socket.writable() {
			h.unstick()
		} else if !h.Urgent() {
			break
		}
		if !h.Pending() {
			break
		}
		if l.allowance <= 0 {
			l.later(c)
			break
		}
		errno = h.burst(gather)
	}
	return errno
}

// unstick learns how fast the line is from how long the socket had no room.
func (h *http2) unstick() {
	if h.stuck.bytes > 0 {
		now := time.Now()
		h.learn(h.stuck.bytes, h.stuck.since, now, now.Sub(h.stuck.since) >= time.Millisecond && h.c.socket.backlog() > 0)
		h.stuck = stuck{}
	}
}

// learn tells the lead of a burst that the socket has taken.
func (h *http2) learn(n int, start, end time.Time, full bool) {
	if !h.isSteady() && h.lead.learn(n, start, end, full) {
		h.c.socket.limitBacklog(h.lead.unsent())
	}
}

// burst encrypts as many records as the line and the socket have room for, and sends them by one call of the kernel.
func (h *http2) burst(gather bool) syscall.Errno {
	l, s := h.loop, h.c.tls
	n, most, asked := 0, h.lead.now, false
	for n+h2.FrameHead+leastData < most && h.Pending() {
		record, brief := h.record()
		if errno := s.seal(record); errno != 0 {
			return errno
		}
		n += len(record)
		l.allowance--
		if brief {
			l.allowance = 0
			break
		}
		if !asked && h.lead.now > leastLead && n >= s.unasked() && h.Pending() {
			most, asked = h.room(), true
		}
	}
	h.patience.Sent(int64(n))
	if gather && n <= 2*maxRecord && !h.Pending() && s.gather() {
		h.learn(n, l.now, l.now, false)
		return 0
	}
	enough := h.isSteady() && asked && most < s.burst
	errno := s.write(!h.lead.slow() && !enough && l.allowance > 0 && h.Pending())
	if n > maxRecord {
		l.now = time.Now()
	}
	switch {
	case h.isSteady():
		if (enough || s.full()) && h.Pending() {
			h.letDrain()
		}
	case h.stuck.bytes > 0:
		h.stuck.bytes += n
	case s.full() || h.lead.slow() && h.Pending():
		h.stuck = stuck{n, l.now}
	default:
		h.learn(n, l.now, l.now, false)
	}
	return errno
}

// room returns how many bytes the socket takes now, as far as the lead allows them.
func (h *http2) room() int {
	s, most := h.c.socket, h.lead.now
	if !h.lead.slow() {
		most = h.c.tls.burst
	}
	return min(most, s.room(), h.backlogLimit()-s.backlog())
}

// leastData is the shortest frame of data that is worth its header at the end of a record.
const leastData = 256

// record returns the frames of the next record. Brief says that other connections are to have their turn then.
func (h *http2) record() (b []byte, brief bool) {
	b = h.AppendControl(h.c.tls.blank())
	for len(b) < maxRecord-h2.FrameHead-leastData && !brief {
		s := h.Next()
		if s == nil {
			break
		}
		t := s.Owner.(*exchange)
		if t.header != nil {
			b = h.appendHeader(b, t)
		} else {
			b, brief = h.appendData(b, t)
		}
	}
	return h.AppendControl(b), brief
}

func (h *http2) appendHeader(b []byte, t *exchange) []byte {
	l := h.loop
	l.http2.fields = l.appendFields(h.BeginHeader(l.http2.fields[:0], t.stream, t.Status), h.Conn, t, t.header)
	t.header = nil
	b = h.AppendHeader(b, t.stream, l.http2.fields, t.ended)
	h.sent(t, t.ended)
	return b
}

func (h *http2) appendData(b []byte, t *exchange) (_ []byte, brief bool) {
	b, n := h.AppendData(b, t.stream, t.piece, t.ended, maxRecord-h2.FrameHead-len(b))
	t.piece = t.piece[n:]
	t.Sent(int64(n))
	t.Took(int64(n))
	if len(t.piece) == 0 {
		brief = t.brief
		h.sent(t, t.ended)
	}
	return b, brief
}

// sent goes on behind the header or a piece of a response.
func (h *http2) sent(t *exchange, last bool) {
	if !last {
		h.plan(t)
		return
	}
	t.stream = nil
	h.loop.finish(t, nil)
}
