package adapter

import (
	"context"
	"sync"

	"weir/internal/transport/web"
)

// A Calls has a handler answer requests that have a goroutine to wait in: those of fasthttp and
// net/http.
type Calls struct {
	Handler web.Handler
	spare   sync.Pool // *call, of requests that were answered at once
}

// A call is one request to a handler, and what the handler may call meanwhile.
type call struct {
	early   interim
	pending web.PendingRequest
	woken   chan struct{} // nil: the handler does not call back
	wake    func()
	inform  func(status int, h *web.Header)
}

// Start has the handler begin to answer req. It returns the response if there is one at once, and
// else a call to wait for. Interim answers go to w; nil: the client gets none.
func (a *Calls) Start(req *web.Request, w InterimWriter) (*web.Response, *call) {
	h, ok := a.Handler.(web.AsyncHandler)
	if !ok {
		c := &call{early: interim{w: w, left: MaxInterim}}
		if w != nil {
			req.Inform = c.early.inform
		}
		_, c.pending = web.StartBlocking(a.Handler, req, func() {})
		return nil, c
	}
	c, _ := a.spare.Get().(*call)
	if c == nil {
		c = &call{woken: make(chan struct{}, 1)}
		c.wake = func() { c.woken <- struct{}{} }
		c.inform = c.early.inform
	}
	c.early.w, c.early.left = w, MaxInterim
	if w != nil {
		req.Inform = c.inform
	}
	returned := false
	defer func() {
		if !returned { // it panicked
			c.early.end()
		}
	}()
	resp, pending := h.Start(req, c.wake)
	returned = true
	switch {
	case pending != nil:
		c.pending = pending
		return nil, c
	case c.early.used():
		c.early.end()
	default:
		c.early.w = nil
		a.spare.Put(c)
	}
	return resp, nil
}

// Wait returns the response when there is one. It is called once.
func (c *call) Wait(ctx context.Context) (*web.Response, error) {
	defer c.early.end()
	if c.woken != nil {
		select {
		case <-c.woken:
		case <-ctx.Done():
			c.pending.Cancel()
			return nil, context.Cause(ctx)
		}
	}
	return c.pending.Answer(ctx)
}
