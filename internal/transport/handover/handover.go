// Package handover lets an HTTP client have the bodies of a server in its own process without a copy.
//
// Requests and headers still go over the connection, so the limits, timeouts and access rules of both sides hold. A
// body that cannot be shared, as one that is still growing, goes there too. Other clients notice nothing.
package handover

import (
	"context"
	"crypto/rand"
	"net/http"
	"sync"
	"sync/atomic"

	"weir/internal/transport/web"
)

const (
	// ticketField names the client's place in the Table. The server repeats it when it has left the body there.
	ticketField = "Weir-Handover"
	// leastShared is the smallest body that is worth it, in bytes.
	leastShared = 16 << 10
	// maxOpen bounds the bytes of bodies that the client has not closed. No other limit counts them: the server has let
	// go of them, and they occupy no connection. A cache closes those that it stores at once.
	maxOpen = 32 << 20
)

// A Table has the bodies that are on their way. The zero value is ready for use.
type Table struct {
	mu     sync.Mutex
	bodies map[string]*web.Shared // by the tickets of waiting requests; nil: none was left so far
	open   atomic.Int64           // the cost of the bodies that were left and are not closed yet
}

// An openBody counts against maxOpen until it is closed.
type openBody struct {
	web.Body
	release func()
}

// Close implements [web.Body].
func (b *openBody) Close() { b.release() }

// Client wraps the client of the server. It tells count the length of each body that was handed over.
func (t *Table) Client(next web.Handler, count func(bytes int64)) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		ticket := t.issue()
		req = req.Clone()
		req.Header.Set(ticketField, ticket)
		resp, err := next.Serve(ctx, req)
		body := t.redeem(ticket)
		if body == nil {
			return resp, err
		}
		if err != nil || resp.Get(ticketField) != ticket {
			body.Close()
			return resp, err
		}
		resp.Close()
		resp.Header.Del(ticketField)
		resp.Body = body
		count(body.Len())
		return resp, nil
	})
}

// Server wraps the handler of the server.
func (t *Table) Server(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		ticket := req.Header.Get(ticketField)
		resp, err := next.Serve(ctx, req)
		if err != nil || req.Method != http.MethodGet || resp.Body == nil || !t.leave(ticket, resp.Body) {
			return resp, err
		}
		resp.Close()
		resp.Header.Set(ticketField, ticket)
		resp.Body = web.Bytes(nil)
		return resp, nil
	})
}

// issue returns a ticket that no other client can guess.
func (t *Table) issue() string {
	ticket := rand.Text()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.bodies == nil {
		t.bodies = map[string]*web.Shared{}
	}
	t.bodies[ticket] = nil
	return ticket
}

// leave reports whether it has left a body for the request that waits with the ticket. A request that was sent twice
// can leave only one, so no header is paired with the body of another response.
func (t *Table) leave(ticket string, body web.Body) bool {
	if ticket == "" || body.Len() < leastShared {
		return false
	}
	shared := web.Share(body)
	if shared == nil || shared.Cost > 2*shared.Len() { // a copy of a small part keeps less memory
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	left, waits := t.bodies[ticket]
	if !waits || left != nil || t.open.Load() >= maxOpen {
		return false
	}
	t.open.Add(shared.Cost)
	shared.Body = &openBody{shared.Body, sync.OnceFunc(func() { t.open.Add(-shared.Cost) })}
	t.bodies[ticket] = shared
	return true
}

// redeem ends a ticket, and returns the body that was left for it; nil: there is none.
func (t *Table) redeem(ticket string) *web.Shared {
	t.mu.Lock()
	defer t.mu.Unlock()
	body := t.bodies[ticket]
	delete(t.bodies, ticket)
	return body
}
