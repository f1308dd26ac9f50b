// Package h2 is the server's side of HTTP/2 (RFC 9113) without sockets, goroutines or a clock: bytes go
// in by [Conn.Receive], and come out by the Append methods in the order that [Conn.Next] gives.
//
// It promises that only well-formed requests reach the [Handler], that no more is sent than the client's
// windows allow, that urgent responses go first while none starves (the Priority fields of RFC 9218;
// frames that change a priority later are ignored), and that whatever a client
// sends costs bounded memory and time.
//
// A client loses its connection when it exceeds one of these limits:
//
//   - streams that either side resets: 500 at once, and 100 a second.
//   - streams that are refused, abandoned or answered with errors: 3,000 at once, and 1,000 a second.
//   - SETTINGS, PING, PRIORITY, tiny DATA or unknown frames: 1,000 at once, and 100 a second.
//   - WINDOW_UPDATE beyond one per 2 KiB received: 2,000 at once, and 200 a second.
package h2

import (
	"bytes"
	"fmt"

	"golang.org/x/net/http2/hpack"

	"weir/internal/transport/web"
)

// Options configures a [Server].
type Options struct {
	Streams   int // requests at once on a connection
	MaxHeader int // bytes of a request's header, counted as HTTP/1.1 would write it; more is 431
}

// A Server has what connections share. One goroutine uses it and all its connections.
type Server struct {
	Options
	fields  fieldList               // of the header that is being decoded
	emit    func(hpack.HeaderField) // fields.add, made once
	scratch bytes.Buffer
	request Request
	last    lastRequest
	spare   []*Stream
}

// maxSpare bounds how many streams are kept for reuse.
const maxSpare = 1024

// NewServer returns a Server.
func NewServer(o Options) *Server {
	s := &Server{Options: o}
	s.emit = s.fields.add
	return s
}

// A Handler receives the requests and resets of a connection. It may call methods of the [Conn], except
// Receive and those that append frames.
type Handler interface {
	// Open begins a stream. The handler must not keep r, but may keep its fields, which it must not change.
	Open(s *Stream, r *Request)
	// Data passes on a piece of a request's body, which is valid until Data returns.
	Data(s *Stream, p []byte, last bool)
	// Reset says that the stream is over before its response was sent. It must not be used any more.
	Reset(s *Stream)
	// Malformed says that a stream was reset because its client broke a rule.
	Malformed(reason string)
}

// A Stream is one request and its response. It is valid until the frame that ends the response was
// appended, [Conn.Abort] was called, or the handler's Reset.
type Stream struct {
	Owner    any          // for the handler
	Priority web.Priority // the handler sets it before the stream has data

	prev, next *Stream // in its queue
	window     int64   // bytes that may be sent; negative after the client has lowered its setting
	expected   int64   // bytes of the request's body that Content-Length still promises; -1: none was sent
	id         uint32
	queue      queue
	received   bool // the whole request
	served     bool // the response is no error
}

// A Code says why a stream or a connection is ended (RFC 9113 section 7).
type Code uint32

// The codes that a server sends.
const (
	NoError            Code = 0x0
	ProtocolError      Code = 0x1
	InternalError      Code = 0x2
	FlowControlError   Code = 0x3
	StreamClosed       Code = 0x5
	FrameSizeError     Code = 0x6
	RefusedStream      Code = 0x7
	Cancel             Code = 0x8
	CompressionError   Code = 0x9
	EnhanceYourCalm    Code = 0xb
	InadequateSecurity Code = 0xc
)

// An Error ends a connection.
type Error struct {
	Code   Code
	Abuse  Abuse // NoAbuse: the client broke a rule of the protocol
	Reason string
}

func (e *Error) Error() string { return fmt.Sprintf("HTTP/2 error %#x: %s", uint32(e.Code), e.Reason) }

func broken(code Code, reason string) *Error { return &Error{Code: code, Reason: reason} }

func abused(a Abuse) *Error {
	return &Error{Code: EnhanceYourCalm, Abuse: a, Reason: "too many " + a.String()}
}
