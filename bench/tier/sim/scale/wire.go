package scale

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// The defaults of fetch.dial_timeout and fetch.stall_timeout, which the HTTP client applies that a wire replaces.
const dialTimeout, stallTimeout = 2 * time.Second, 10 * time.Second

// maxBody limits what is read of a response. All bodies of the simulation are small.
const maxBody = 1 << 20

var (
	errRefused = web.Errorf(http.StatusBadGateway, "the connection was refused or reset")
	errSilent  = web.Errorf(http.StatusGatewayTimeout, "the connection timed out")
)

// A wire is the HTTP client by which one machine reaches another.
type wire struct {
	from, to *machine
	handler  web.Handler
	count    func(req *web.Request, resp *web.Response, bytes float64) // is called in the clock's goroutine
	idle     atomic.Int32                                              // open connections without a request
}

// Serve implements [web.Handler].
func (c *wire) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	w := c.to.w
	trip := w.ZoneTrip
	if c.from.zone == c.to.zone {
		trip = w.LocalTrip
	}
	open := c.idle.Add(-1) >= 0
	if !open {
		c.idle.Add(1)
		trip *= 2 // TCP's handshake
	}
	backoff.Sleep(ctx, trip)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if c.broken() {
		return nil, c.fail(ctx, open)
	}
	serving, cancel := context.WithCancel(c.to.ctx)
	detach := context.AfterFunc(ctx, cancel) // from the header on, the body keeps the request alive
	resp, err := c.handler.Serve(serving, req)
	if !detach() || c.broken() {
		cancel()
		if err == nil {
			resp.Close()
		}
		return nil, c.fail(ctx, true)
	}
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	out, body, size, scale := &web.Response{Status: resp.Status, Header: resp.Flatten()}, resp.Body, int64(0), 1.0
	if body != nil {
		size = body.Len()
	}
	switch {
	case !isSegment(req.Path):
	case resp.Status == http.StatusOK:
		scale = w.scaleOf(req.Path, size)
	case resp.Status == http.StatusPartialContent:
		scale = w.scaleOf(req.Path, -1)
	}
	head := &web.Response{Status: resp.Status, Header: web.NewHeader("ETag", resp.Get("ETag"))}
	asked := &web.Request{Method: req.Method, Path: req.Path, Query: req.Query}
	w.post(func() {
		c.to.charge(cpuPerPeerRequest)
		c.count(asked, head, float64(max(0, size))*scale)
	})
	switch {
	case body == nil:
	case scale == 1 && size <= firstFlight && complete(body):
		text, err := web.ReadAll(serving, body, maxBody)
		body.Close()
		if err != nil {
			cancel()
			return nil, err
		}
		out.Body = web.Bytes(text)
		c.to.sent.Add(size)
	default:
		writer, buffer := w.slab.New(max(0, size))
		out.Body = buffer
		if size >= 0 {
			writer.SetLen(size)
		}
		go func() {
			defer cancel()
			err := c.carry(serving, writer, body, scale)
			body.Close()
			if c.broken() {
				stalled, stop := context.WithTimeoutCause(c.from.ctx, stallTimeout, errSilent)
				defer stop()
				err = c.fail(stalled, true)
			}
			if err != nil {
				writer.Abort(err)
			} else if writer.Complete() == nil {
				c.idle.Add(1)
			}
		}()
		return out, nil
	}
	cancel()
	c.idle.Add(1)
	return out, nil
}

func complete(b web.Body) bool {
	_, state := b.View(0)
	return state == web.Complete
}

func (c *wire) broken() bool { return c.to.ctx.Err() != nil || c.from.ctx.Err() != nil }

// fail returns the error of a request that got no response, after as long as the client takes to notice.
func (c *wire) fail(ctx context.Context, connected bool) error {
	switch {
	case ctx.Err() != nil:
	case !c.to.w.scenario.Silent:
		return errRefused
	case connected:
		select {
		case <-ctx.Done():
		case <-c.to.w.ctx.Done():
			return errRefused
		}
	default:
		backoff.Sleep(ctx, dialTimeout)
		if ctx.Err() == nil {
			return errSilent
		}
	}
	return context.Cause(ctx)
}

// carry copies a body over the sender's link, on which each byte counts scale times. On a slow link it goes in pieces,
// so that the receiver can pass it on while it arrives.
func (c *wire) carry(ctx context.Context, to *spool.Writer, body web.Body, scale float64) error {
	const piece = 200 * time.Millisecond
	for off := int64(0); ; {
		p, state, err := web.Await(ctx, body, off)
		switch {
		case err != nil:
			return err
		case len(p) == 0 && state == web.Aborted:
			return errors.Join(errRefused, web.AbortReason(body))
		case len(p) == 0:
			return nil
		}
		p = p[:min(len(p), 1+int(float64(c.to.nodeRate.Load())*piece.Seconds()/scale))]
		sent := make(chan struct{})
		c.to.w.post(func() { c.to.nodes.add(float64(len(p))*scale, 1, nil, func() { close(sent) }) })
		select {
		case <-sent:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		if _, err := to.Write(p); err != nil {
			return err
		}
		off += int64(len(p))
	}
}
