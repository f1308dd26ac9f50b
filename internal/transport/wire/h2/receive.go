package h2

import (
	"bytes"
	"encoding/binary"
	"time"
)

// maxControl bounds the frames that wait for a client which provokes them and does not read, in bytes.
const maxControl = 64 << 10

// Receive takes in what the client sent, in pieces of any size, and calls the handler. It does not keep
// data. After an error the connection has failed, and its last frames say why.
func (c *Conn) Receive(data []byte, now time.Time) *Error {
	if c.phase == failed {
		return nil
	}
	c.guard.advance(now)
	joined := len(c.rest) > 0
	if joined {
		data = append(c.rest, data...)
	}
	rest, err := c.frames(data)
	switch {
	case err != nil:
		c.Fail(err)
	case len(rest) == 0:
		c.rest = nil
	case joined && len(rest) == len(data): // a frame that comes byte by byte is not copied for each
		c.rest = rest
	default:
		c.rest = bytes.Clone(rest)
	}
	if c.partial.IsZero() && (c.rest != nil || c.block != nil) {
		c.partial = now
	}
	return err
}

// frames handles the whole frames of data, and returns what is left.
func (c *Conn) frames(data []byte) (rest []byte, err *Error) {
	if c.phase == awaitsPreface {
		n := min(len(data), len(Preface))
		if string(data[:n]) != Preface[:n] {
			return nil, broken(ProtocolError, "the connection does not begin with the preface")
		}
		if n < len(Preface) {
			return data, nil
		}
		data, c.phase = data[n:], awaitsSettings
	}
	for len(data) >= FrameHead {
		end := FrameHead + frameLength(data)
		if end > FrameHead+maxFrame {
			return nil, broken(FrameSizeError, "a frame is longer than 16384 bytes")
		}
		if end > len(data) {
			break
		}
		f := frame{kind: data[3], flags: data[4], stream: uint31(data[5:]), payload: data[FrameHead:end]}
		if err := c.frame(&f); err != nil {
			return nil, err
		}
		if len(c.control) > maxControl {
			return nil, abused(TooManyControls)
		}
		data = data[end:]
		if c.block == nil {
			c.partial = time.Time{}
		}
	}
	return data, nil
}

func (c *Conn) frame(f *frame) *Error {
	if a := c.guard.frame(f.kind, f.flags, len(f.payload)); a != NoAbuse {
		return abused(a)
	}
	if c.phase == awaitsSettings {
		if f.kind != frameSettings || f.flags&flagAck != 0 {
			return broken(ProtocolError, "the first frame is not SETTINGS")
		}
		c.phase = established
	}
	// "Field blocks MUST be transmitted as a contiguous sequence of frames" (RFC 9113 section 4.3).
	if (c.block != nil) != (f.kind == frameContinuation) || c.block != nil && c.block.stream != f.stream {
		return broken(ProtocolError, "CONTINUATION is missing, or continues nothing")
	}
	switch f.kind {
	case frameData:
		return c.data(f)
	case frameHeaders:
		return c.headers(f)
	case frameContinuation:
		return c.continuation(f)
	case framePriority:
		return c.priority(f)
	case frameReset:
		return c.resetByClient(f)
	case frameWindowUpdate:
		return c.windowUpdate(f)
	case frameSettings:
		return c.settings(f)
	case framePing:
		return c.ping(f)
	case frameGoAway:
		return c.goAwayByClient(f)
	case framePushPromise:
		return broken(ProtocolError, "a client cannot push")
	}
	return nil // "Implementations MUST ignore and discard frames of unknown types" (section 4.1)
}

// streamError resets a stream whose client broke a rule (section 5.4.2). It counts as a reset by the client,
// who could otherwise have the server make its rapid resets for it (CVE-2025-8671).
func (c *Conn) streamError(id uint32, code Code, reason string) *Error {
	if !c.guard.resets.take(resetRate) {
		return abused(TooManyResets)
	}
	c.handler.Malformed(reason)
	c.reset(id, code)
	if s := c.stream(id); s != nil {
		c.lose(s)
	}
	return nil
}

// data handles DATA (section 6.1). The handler bounds bodies, so windows are opened again at once.
func (c *Conn) data(f *frame) *Error {
	p, ok := f.unpadded()
	switch {
	case c.idle(f.stream):
		return broken(ProtocolError, "DATA on a stream that was not opened")
	case !ok:
		return broken(ProtocolError, "DATA has more padding than bytes")
	case len(f.payload) > 0:
		c.control = appendNumber(c.control, frameWindowUpdate, 0, uint32(len(f.payload)))
	}
	s, last := c.stream(f.stream), f.flags&flagEndStream != 0
	switch {
	case s == nil && c.ignores(f.stream):
		if !c.guard.controls.take(controlRate) {
			return abused(TooManyControls)
		}
		return nil
	case s == nil || s.received:
		return c.streamError(f.stream, StreamClosed, "DATA after the end of a request")
	case !last && len(f.payload) > 0:
		c.control = appendNumber(c.control, frameWindowUpdate, s.id, uint32(len(f.payload)))
	}
	return c.body(s, p, last)
}

// body passes a piece of a request's body on.
func (c *Conn) body(s *Stream, p []byte, last bool) *Error {
	if s.expected >= 0 {
		s.expected -= int64(len(p))
		if s.expected < 0 || last && s.expected > 0 { // section 8.1.1
			return c.streamError(s.id, ProtocolError, "a body is not as long as its Content-Length")
		}
	}
	s.received = last
	c.handler.Data(s, p, last)
	return nil
}

// priority checks PRIORITY (section 6.3), whose scheme is deprecated.
func (c *Conn) priority(f *frame) *Error {
	var code Code
	switch {
	case f.stream == 0:
		return broken(ProtocolError, "PRIORITY without a stream")
	case len(f.payload) != 5:
		code = FrameSizeError
	case uint31(f.payload) == f.stream:
		code = ProtocolError
	default:
		return nil
	}
	if c.idle(f.stream) { // "RST_STREAM frames MUST NOT be sent for a stream in the "idle" state" (section 6.4)
		return broken(code, "PRIORITY is malformed")
	}
	return c.streamError(f.stream, code, "PRIORITY is malformed")
}

// resetByClient handles RST_STREAM (section 6.4).
func (c *Conn) resetByClient(f *frame) *Error {
	switch {
	case len(f.payload) != 4:
		return broken(FrameSizeError, "RST_STREAM does not have 4 bytes")
	case c.idle(f.stream):
		return broken(ProtocolError, "RST_STREAM on a stream that was not opened")
	}
	if s := c.stream(f.stream); s != nil {
		c.lose(s)
	}
	return nil
}

// windowUpdate handles WINDOW_UPDATE (section 6.9).
func (c *Conn) windowUpdate(f *frame) *Error {
	if len(f.payload) != 4 {
		return broken(FrameSizeError, "WINDOW_UPDATE does not have 4 bytes")
	}
	n := int64(uint31(f.payload))
	if f.stream == 0 {
		c.window += n
		if n == 0 {
			return broken(ProtocolError, "WINDOW_UPDATE by 0")
		} else if c.window > maxWindow {
			return broken(FlowControlError, "a window exceeds 2^31-1")
		}
		return nil
	}
	switch s := c.stream(f.stream); {
	case c.idle(f.stream):
		return broken(ProtocolError, "WINDOW_UPDATE on a stream that was not opened")
	case s == nil:
	case n == 0:
		return c.streamError(s.id, ProtocolError, "WINDOW_UPDATE by 0")
	case s.window+n > maxWindow:
		return c.streamError(s.id, FlowControlError, "a window exceeds 2^31-1")
	default:
		c.turns.widen(s, n)
	}
	return nil
}

// maxSettings bounds the settings of one frame. Nine are registered.
const maxSettings = 100

// settings handles SETTINGS (section 6.5).
func (c *Conn) settings(f *frame) *Error {
	ack := f.flags&flagAck != 0
	switch {
	case f.stream != 0:
		return broken(ProtocolError, "SETTINGS on a stream")
	case len(f.payload)%settingSize != 0, ack && len(f.payload) > 0:
		return broken(FrameSizeError, "SETTINGS has a wrong length")
	case len(f.payload) > maxSettings*settingSize:
		return abused(TooManyControls)
	case ack:
		return nil
	}
	window := c.streamWindow
	for p := f.payload; len(p) > 0; p = p[settingSize:] {
		switch id, v := binary.BigEndian.Uint16(p), binary.BigEndian.Uint32(p[2:]); {
		case id == settingEnablePush && v > 1, id == settingMaxFrame && (v < maxFrame || v >= 1<<24):
			return broken(ProtocolError, "a setting is out of range")
		case id == settingInitialWindow && v > maxWindow:
			return broken(FlowControlError, "a window exceeds 2^31-1")
		case id == settingInitialWindow:
			window = int64(v)
		case id == settingTableSize:
			c.repeated.limit(v)
		}
	}
	// "a receiver MUST adjust the size of all stream flow-control windows that it maintains by the
	// difference between the new value and the old value" (section 6.9.2).
	if change := window - c.streamWindow; change != 0 {
		for _, s := range c.streams {
			c.turns.widen(s, change)
			if s.window > maxWindow {
				return broken(FlowControlError, "a window exceeds 2^31-1")
			}
		}
	}
	c.streamWindow = window
	c.control = appendHead(c.control, 0, frameSettings, flagAck, 0)
	return nil
}

// ping handles PING (section 6.7).
func (c *Conn) ping(f *frame) *Error {
	switch {
	case f.stream != 0:
		return broken(ProtocolError, "PING on a stream")
	case len(f.payload) != 8:
		return broken(FrameSizeError, "PING does not have 8 bytes")
	case f.flags&flagAck == 0:
		c.control = append(appendHead(c.control, len(f.payload), framePing, flagAck, 0), f.payload...)
	}
	return nil
}

// goAwayByClient handles GOAWAY (section 6.8). It is about pushed streams, of which there are none: the
// client closes the connection when it has its responses.
func (c *Conn) goAwayByClient(f *frame) *Error {
	switch {
	case f.stream != 0:
		return broken(ProtocolError, "GOAWAY on a stream")
	case len(f.payload) < 8:
		return broken(FrameSizeError, "GOAWAY has less than 8 bytes")
	}
	return nil
}
