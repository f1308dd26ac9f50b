package h2

import "bytes"

// A headerBlock is the encoded header of a request, or its trailer.
type headerBlock struct {
	data     []byte
	stream   uint32
	frames   int  // of type CONTINUATION
	last     bool // nothing of the request follows
	circular bool // the stream is said to depend on itself
}

// maxContinuations bounds the frames that one header may be cut into: it fits into few.
const maxContinuations = 32

// headers handles HEADERS (RFC 9113 section 6.2).
func (c *Conn) headers(f *frame) *Error {
	p, ok := f.unpadded()
	b := headerBlock{stream: f.stream, last: f.flags&flagEndStream != 0}
	switch {
	case f.stream%2 == 0: // section 5.1.1
		return broken(ProtocolError, "HEADERS on a stream that is not the client's")
	case !ok:
		return broken(ProtocolError, "HEADERS has more padding than bytes")
	case f.flags&flagPriority == 0:
	case len(p) < 5:
		return broken(FrameSizeError, "HEADERS is too short for its priority")
	default:
		b.circular, p = uint31(p) == f.stream, p[5:]
	}
	if f.flags&flagEndBlock != 0 {
		b.data = p
		return c.header(&b)
	}
	c.block = &headerBlock{data: bytes.Clone(p), stream: b.stream, last: b.last, circular: b.circular}
	return nil
}

// continuation handles CONTINUATION (section 6.10). A header that is somewhat too large gets a response
// that says so, and one that is far too large ends the connection.
func (c *Conn) continuation(f *frame) *Error {
	b, most := c.block, 2*c.server.MaxHeader+maxFrame
	b.frames++
	if b.frames > maxContinuations+most/maxFrame || len(b.data)+len(f.payload) > most {
		return abused(TooManyContinuations)
	}
	b.data = append(b.data, f.payload...)
	if f.flags&flagEndBlock == 0 {
		return nil
	}
	c.block = nil
	return c.header(b)
}

// header handles a complete block. It decodes those of refused streams too: they change the table.
func (c *Conn) header(b *headerBlock) *Error {
	fields := &c.server.fields
	fields.begin(c.server.MaxHeader)
	if err := c.table.decode(b.data, c.server); err != nil {
		return broken(CompressionError, "a header cannot be decoded")
	}
	if b.stream <= c.last {
		return c.trailer(b)
	}
	c.last = b.stream
	switch {
	case c.leaving: // GOAWAY has told the client to retry it (section 6.8)
		return nil
	case len(c.streams) >= c.server.Streams: // section 5.1.2
		c.reset(b.stream, RefusedStream)
		return nil
	case b.circular:
		return c.streamError(b.stream, ProtocolError, "a stream depends on itself")
	}
	r := &c.server.request
	if reason := c.server.last.read(r, fields, b.last); reason != "" {
		return c.streamError(b.stream, ProtocolError, reason)
	}
	s := c.add(b.stream)
	s.received, s.expected = b.last, r.Length
	c.handler.Open(s, r)
	return nil
}

// trailer handles a second header of a stream (section 8.1). Its fields reach no handler.
func (c *Conn) trailer(b *headerBlock) *Error {
	switch s := c.stream(b.stream); {
	case s == nil && c.ignores(b.stream):
		return nil
	case s == nil && b.stream == c.last:
		return broken(StreamClosed, "HEADERS on a closed stream")
	case s == nil:
		return broken(ProtocolError, "the id of a stream is lower than an earlier one")
	case s.received:
		return c.streamError(s.id, StreamClosed, "HEADERS after the end of a request")
	case !b.last || b.circular || !c.server.fields.regular():
		return c.streamError(s.id, ProtocolError, "a trailer is malformed")
	default:
		return c.body(s, nil, true)
	}
}
