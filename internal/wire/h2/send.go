package h2

import "net/http"

// Ready queues a stream that has something to send which needs no window: its header, or only its end.
func (c *Conn) Ready(s *Stream) { c.turns.move(s, immediate) }

// HasData queues a stream that has bytes of its body to send.
func (c *Conn) HasData(s *Stream) { c.turns.enqueue(s) }

// Pause takes a stream out of its queue until it has something to send again.
func (c *Conn) Pause(s *Stream) { c.turns.move(s, unqueued) }

// Hurry says that a stream has waited for too long: those of its urgency take turns from now on, instead of
// being sent one after the other.
func (c *Conn) Hurry(s *Stream) { c.turns.share(s) }

// Next returns the stream that sends the next frame, or nil if none can.
func (c *Conn) Next() *Stream { return c.turns.next(c.streams, c.window > 0) }

// Pending reports whether there is a frame to send.
func (c *Conn) Pending() bool { return len(c.control) > 0 || c.turns.any(c.window > 0) }

// AppendControl appends the frames of the connection itself. They must be sent before any further frame of
// a stream.
func (c *Conn) AppendControl(b []byte) []byte {
	if len(c.control) > 0 {
		b, c.control = append(b, c.control...), nil
	}
	return b
}

// Inform sends an interim response with fields as [AppendField] encodes them. It is only a hint, and is
// dropped if much waits for the client.
func (c *Conn) Inform(s *Stream, status int, fields []byte) {
	if len(c.control)+len(fields) < maxControl/2 {
		c.control = c.appendHeaders(c.control, s.id, status, fields, 0)
	}
}

// AppendHeader appends the header of a response, with fields as [AppendField] encodes them. Last says that
// no body follows, and ends the stream.
func (c *Conn) AppendHeader(b []byte, s *Stream, status int, fields []byte, last bool) []byte {
	s.served = status < http.StatusBadRequest
	if !last {
		return c.appendHeaders(b, s.id, status, fields, 0)
	}
	b = c.appendHeaders(b, s.id, status, fields, flagEndStream)
	c.complete(s)
	return b
}

func (c *Conn) appendHeaders(b []byte, id uint32, status int, fields []byte, flags byte) []byte {
	var room [8]byte
	lead := room[:0]
	if !c.tableless { // with a size of 0 no SETTINGS_HEADER_TABLE_SIZE concerns us (RFC 7541 section 4.2)
		lead, c.tableless = append(lead, 0x20), true
	}
	lead = appendStatus(lead, status)
	for kind := byte(frameHeaders); ; kind, flags, lead = frameContinuation, 0, nil {
		n := min(len(fields), maxFrame-len(lead))
		if n == len(fields) {
			flags |= flagEndBlock
		}
		b = append(append(appendHead(b, len(lead)+n, kind, flags, id), lead...), fields[:n]...)
		if fields = fields[n:]; len(fields) == 0 {
			return b
		}
	}
}

// AppendData appends one frame with as much of p as the windows allow, most bytes at most, and returns how
// much that is. If it is all of p and last is set, the stream ends.
func (c *Conn) AppendData(b []byte, s *Stream, p []byte, last bool, most int) ([]byte, int) {
	n := int(max(0, min(int64(min(len(p), most, maxFrame)), s.window, c.window)))
	s.window -= int64(n)
	c.window -= int64(n)
	c.guard.sent(n)
	if last && n == len(p) {
		b = append(appendHead(b, n, frameData, flagEndStream, s.id), p...)
		c.complete(s)
		return b, n
	}
	c.turns.sent(s)
	return append(appendHead(b, n, frameData, 0, s.id), p[:n]...), n
}

// complete ends a stream whose response was sent.
func (c *Conn) complete(s *Stream) {
	if !s.received { // the client may "abort transmission of a request without error" (RFC 9113 section 8.1)
		c.reset(s.id, NoError)
	}
	if s.served {
		c.guard.served()
	}
	c.remove(s)
	c.server.free(s)
}
