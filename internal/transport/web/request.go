package web

import (
	"io"
	"net/netip"
	"time"
)

// A Request is an HTTP request. Its strings may be kept for ever: they are copies of what the client sent.
type Request struct {
	Method string
	Path   string         // as CleanPath reads it, or ParsePath where a listener says so; begins with "/"
	Sent   string         // the path as the client sent it, if EscapePath(Path) is another spelling; "*" is the server
	Query  string         // as sent, without the "?"
	Host   string         // the authority the client named, as sent
	Header Header         // may be shared with other requests: Clone the request before a change
	Body   io.Reader      // nil: none; ends with the request's payload
	Remote netip.AddrPort // address of the client, or of the proxy in front of it
	Came   time.Time      // a moment ago: saves Start a look at the clock; zero: not known
	TLS    bool           // it came over an encrypted connection
	HTTP10 bool           // the client speaks HTTP/1.0

	ClientCert bool // the client's certificate was verified

	// Blocks says that the upstream may hold the request until there is something new, as with blocking playlist
	// reload (HLSbis 6.2.5.2): a long wait is no failure.
	Blocks bool

	// Counted says that the request was already counted against its client's limits, so that Serve does not count it
	// again.
	Counted bool

	// Position says where the body of a response goes on that a former process has begun: see [Response.Resume]. No client
	// can set it. "": the request is new.
	Position string

	// Admitted is what a handler found out about the request before its body was read (wire.NetOptions.BeforeBody),
	// for itself alone; nil: it was not asked.
	Admitted any

	// Inform sends an interim response, as 103 (RFC 9110 section 15.2), to the client ahead of the final one. Any
	// goroutine may call it, also after the end of the exchange, when it does nothing. It does not keep h. Nil: the
	// client gets no interim responses.
	Inform func(status int, h *Header)
}

// Clone returns a copy of req whose Header can be changed without touching
// req's. The Body is shared.
func (req *Request) Clone() *Request {
	c := *req
	c.Header = req.Header.Clone()
	return &c
}
