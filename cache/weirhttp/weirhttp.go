// Package weirhttp lets a program in another module connect a cache, an origin or an edge to HTTP.
//
// Those packages open no sockets. They exchange the requests and responses of an internal package, web, and this
// package exports its types under the same names. A [Server] serves a [Handler] on a listener, and a [Client] is the
// Handler for a remote server. The examples of [weir/cache], [weir/origin] and [weir/edge] use them.
package weirhttp

import (
	"context"
	"io"

	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

type (
	// A Handler returns the response to a request. The caller closes that response.
	Handler = web.Handler
	// HandlerFunc lets a function be a Handler.
	HandlerFunc = web.HandlerFunc
	// A Request is an HTTP request.
	Request = web.Request
	// A Response is an HTTP response.
	Response = web.Response
	// A Header has the fields of a request or a response. Its zero value is empty.
	Header = web.Header
	// A Body is the payload of a response, which may still be arriving.
	Body = web.Body

	// A Server serves a Handler over HTTP/1.1 with net/http. It takes a listener and is no http.Handler,
	// because it needs the connections to limit slow clients.
	Server = wire.Net
	// ServerOptions configures a Server. Only Handler is required.
	ServerOptions = wire.NetOptions

	// A Client is a Handler that sends each request to one HTTP server.
	Client = upstream.Client
	// ClientOptions configures a Client. Only Base, the server's URL, is required.
	ClientOptions = upstream.Options
)

// NewServer returns a Server. Serve starts it, and Shutdown stops it.
func NewServer(o ServerOptions) (*Server, error) { return wire.NewNet(o) }

// NewClient returns a Client, which the caller closes. It connects at the first request.
func NewClient(o ClientOptions) (*Client, error) { return upstream.New(o) }

// NewResponse returns a Response whose header has these pairs of name and value.
func NewResponse(status int, body Body, pairs ...string) *Response {
	return web.NewResponse(status, body, pairs...)
}

// Bytes returns a complete Body. The caller must not change b afterwards.
func Bytes(b []byte) Body { return web.Bytes(b) }

// NewReader returns a reader of b that waits for more bytes until ctx is done. It does not close b.
func NewReader(ctx context.Context, b Body) io.Reader { return web.NewReader(ctx, b, 0) }
