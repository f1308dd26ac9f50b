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

// Urgent reports whether a frame other than data is to be sent.
func (c *Conn) Urgent() bool { return len(c.control) > 0 || c.turns.any(false) }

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
		c.control = appendHeaders(c.control, s.id, append(c.BeginHeader(nil, s, status), fields...), 0)
	}
}

// BeginHeader appends the beginning of a response's header to an empty block. The fields follow, and then
// [Conn.AppendHeader], before any other header of the connection is begun.
func (c *Conn) BeginHeader(block []byte, s *Stream, status int) []byte {
	s.served = status < http.StatusBadRequest
	return appendStatus(c.repeated.begin(block), status)
}

// AppendRepeated is [AppendField] for a field that [Repeats].
func (c *Conn) AppendRepeated(block []byte, name, value string) []byte {
	return c.repeated.append(block, name, value)
}

// AppendHeader appends the frames of a response's header. Last says that no body follows, and ends the stream.
func (c *Conn) AppendHeader(b []byte, s *Stream, block []byte, last bool) []byte {
	if !last {
		return appendHeaders(b, s.id, block, 0)
	}
	b = appendHeaders(b, s.id, block, flagEndStream)
	c.complete(s)
	return b
}

func appendHeaders(b []byte, id uint32, block []byte, flags byte) []byte {
	kind := byte(frameHeaders)
	for ; len(block) > maxFrame; kind, flags, block = frameContinuation, 0, block[maxFrame:] {
		b = append(appendHead(b, maxFrame, kind, flags, id), block[:maxFrame]...)
	}
	return append(appendHead(b, len(block), kind, flags|flagEndBlock, id), block...)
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
