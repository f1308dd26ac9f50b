package eventloop

import "time"

// Nothing overtakes what the kernel has. So a connection of HTTP/2 has one of two queues there: a short one, its lead,
// while its viewer is short of time, and otherwise a steady one, which costs half the CPU time on a slow line.

// shortQueueFor is how long a connection keeps the short queue after the last sign that it needs it. It is longer
// than a segment of a low-latency channel, for which a player of DASH makes one request.
const shortQueueFor = 15 * time.Second

// isSteady reports whether the connection has the steady queue. Its lead is then that of a fast line, and learns nothing.
func (h *http2) isSteady() bool { return h.shortUntil == 0 }

// shortenQueue gives the connection the short queue for a while. What the kernel has already still leaves first.
func (h *http2) shortenQueue(now time.Time) {
	if h.isSteady() {
		if h.steady.rate > 0 {
			h.lead.now = leadFor(float64(h.steady.rate))
		}
		h.steady = steadyQueue{}
		h.unmute()
		h.c.socket.limitBacklog(h.lead.unsent())
	}
	h.shortUntil = seconds(now.Add(shortQueueFor))
}

// relaxQueue goes back to the steady queue once that while is over. It grows from the size of the short one.
func (h *http2) relaxQueue(now time.Time) {
	if h.isSteady() || seconds(now) <= h.shortUntil {
		return
	}
	h.steady = steadyQueue{size: int32(h.lead.unsent())}
	if h.lead.slow() {
		h.steady.rate = float32(float64(h.lead.now) / leadTime.Seconds())
	}
	h.shortUntil, h.lead, h.stuck = 0, lead{now: mostLead}, stuck{}
}

// backlogLimit returns how many bytes the kernel may have beside those on the line.
func (h *http2) backlogLimit() int {
	if h.isSteady() {
		return int(h.steady.size)
	}
	return h.lead.unsent()
}

// letDrain asks the kernel to report the socket as writable only when the full steady queue has become low.
func (h *http2) letDrain() {
	backlog := h.c.socket.backlog()
	if backlog > h.steady.low() {
		h.steady.filled, h.steady.since, h.c.tls.crowded = int32(backlog), h.loop.now, true
		h.c.socket.limitBacklog(2 * h.steady.low())
	}
}

// awaitsRefill reports whether the steady queue is still draining. If it has just become low, it may be filled again.
func (h *http2) awaitsRefill() bool {
	if !h.steady.draining() {
		return false
	}
	if !h.c.socket.writable() {
		return true
	}
	h.steady.drained(h.c.socket.backlog(), time.Now())
	h.c.socket.limitBacklog(h.backlogLimit())
	h.unmute()
	return false
}

// mute leaves what the client sends in the socket until the queue is low, or that is a whole record. Some clients open
// their windows after every frame, and nothing could be sent to them before anyway.
func (h *http2) mute() {
	if !h.muted {
		h.muted = true
		h.c.socket.tellFrom(maxRecord)
	}
}

// unmute has the kernel tell of every byte again, also of those that have come meanwhile.
func (h *http2) unmute() {
	if h.muted {
		h.muted = false
		h.c.socket.tellFrom(1)
	}
}

// waitsForLine reports whether the connection may send no data until the kernel has sent more.
func (h *http2) waitsForLine() bool {
	return h.c.tls.full() || (h.lead.slow() || h.steady.draining()) && !h.c.socket.writable()
}

// hasSlowedDown reports whether the socket takes nothing until it has sent what it was given while the line was
// faster, or the queue longer.
func (h *http2) hasSlowedDown(now time.Time) bool {
	return h.steady.overdue(now) || h.waitsForLine() && h.c.socket.backlog() > h.backlogLimit()+maxRecord
}
