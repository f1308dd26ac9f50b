// Package web has the HTTP requests and responses that handlers exchange, and no sockets.
//
// It promises that a handler, a cache and a test can all be written without one: a [Handler] gets a [Request] and
// returns a [Response], whose [Body] may still be growing. Conditional requests, ranges and freshness (RFC 9110, RFC
// 9111) are decided here once, for every protocol.
package web

import "context"

// A Handler returns the response to a request, and may wait for it. The origin, the edge and the HTTP client
// (internal/transport/upstream) are Handlers.
//
// Serve returns either a Response or an error, never both. An error that is, or wraps, an [*Error] has the status
// that the client sees; any other error is a 500. Serve returns soon after ctx is done. The caller closes the Body of
// the Response exactly once.
type Handler interface {
	Serve(ctx context.Context, req *Request) (*Response, error)
}

// HandlerFunc lets a function be a Handler.
type HandlerFunc func(ctx context.Context, req *Request) (*Response, error)

// Serve implements [Handler].
func (f HandlerFunc) Serve(ctx context.Context, req *Request) (*Response, error) { return f(ctx, req) }

// AsyncHandler is a Handler that an event loop may call itself: Start never blocks.
type AsyncHandler interface {
	Handler

	// Start begins to answer req. It returns the response if there is one at once, and else a
	// pending request: never both, never neither. Wake is called once, when the pending request can
	// go on: by any goroutine, and perhaps before Start has returned. It must not block.
	//
	// With a response Start has kept no more of req than its strings. A pending request may keep
	// req itself.
	Start(req *Request, wake func()) (*Response, PendingRequest)
}

// PendingRequest is a request that waits for its response without a goroutine. Exactly one of its
// methods ends it: TryAnswer if it reports true, Answer or Cancel.
type PendingRequest interface {
	// TryAnswer returns the response, or false if a goroutine must call Answer. It never blocks,
	// and is called after wake.
	TryAnswer() (*Response, bool)
	// Answer returns what Serve would have returned. It is called after wake, and may wait.
	Answer(ctx context.Context) (*Response, error)
	// Cancel gives the request up: its client is gone. Wake may still be called.
	Cancel()
}

// Async returns h as an [AsyncHandler]. If it is none, a goroutine calls Serve for each request.
func Async(h Handler) AsyncHandler {
	if a, ok := h.(AsyncHandler); ok {
		return a
	}
	return servedByGoroutine{h}
}

type servedByGoroutine struct{ Handler }

func (h servedByGoroutine) Start(req *Request, wake func()) (*Response, PendingRequest) {
	return StartBlocking(h.Handler, req, wake)
}

// StartBlocking is [AsyncHandler].Start for a request that needs a goroutine from the beginning,
// in which h.Serve answers it.
func StartBlocking(h Handler, req *Request, wake func()) (*Response, PendingRequest) {
	wake()
	return nil, &blockingRequest{h, req}
}

type blockingRequest struct {
	h   Handler
	req *Request
}

func (*blockingRequest) TryAnswer() (*Response, bool) { return nil, false }

func (b *blockingRequest) Answer(ctx context.Context) (*Response, error) {
	return b.h.Serve(ctx, b.req)
}

func (*blockingRequest) Cancel() {}
