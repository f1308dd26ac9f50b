package wire

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// pendingHandler has every request of a handler wait, and be called back.
type pendingHandler struct {
	web.Handler
	started   atomic.Int32
	cancelled atomic.Int32
}

func (p *pendingHandler) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	ctx, cancel := context.WithCancel(context.Background())
	h := &pendingRequest{handler: p, cancel: cancel, number: p.started.Add(1), served: make(chan struct{})}
	go func() {
		defer wake()
		defer close(h.served)
		defer func() { h.panicked = recover() }()
		h.resp, h.err = p.Serve(ctx, req)
	}()
	return nil, h
}

type pendingRequest struct {
	handler  *pendingHandler
	cancel   func()
	served   chan struct{} // closed when the handler has returned
	number   int32
	resp     *web.Response
	err      error
	panicked any
}

// TryAnswer has every other request answered by a goroutine.
func (h *pendingRequest) TryAnswer() (*web.Response, bool) {
	if h.err != nil || h.number%2 == 0 {
		return nil, false
	}
	resp, _ := h.Answer(context.Background())
	return resp, true
}

func (h *pendingRequest) Answer(context.Context) (*web.Response, error) {
	if h.panicked != nil {
		panic(h.panicked)
	}
	return h.resp, h.err
}

// Cancel closes the response, which the server will not take any more.
func (h *pendingRequest) Cancel() {
	h.handler.cancelled.Add(1)
	h.cancel()
	go func() {
		<-h.served
		if h.resp != nil {
			h.resp.Close()
		}
	}()
}

// The pending request of a client that leaves is cancelled, others for the same object are not disturbed,
// and a shutdown waits for them.
func TestClientThatLeavesCancelsItsPendingRequest(t *testing.T) {
	tier.Long(t)
	release := make(chan struct{})
	p := &pendingHandler{Handler: web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
		select {
		case <-release:
			return web.Text(200, "here"), nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})}
	addr, stop := run(t, newFast(t, FastOptions{Loops: 1, Handler: p}))
	defer stop()
	gone, _ := dialRaw(t, addr)
	stays, r := dialRaw(t, addr)
	say(t, gone, "GET /a HTTP/1.1\nHost: weir\n\n")
	say(t, stays, "GET /a HTTP/1.1\nHost: weir\n\n")
	for p.started.Load() < 2 {
		time.Sleep(time.Millisecond)
	}
	_ = gone.Close()
	for begun := time.Now(); p.cancelled.Load() == 0; time.Sleep(time.Millisecond) {
		if time.Since(begun) > soon {
			t.Fatal("nobody notices")
		}
	}
	go func() {
		time.Sleep(100 * time.Millisecond)
		close(release)
	}()
	stop()
	if line, err := r.ReadString('\n'); err != nil || line != "HTTP/1.1 200 OK\r\n" {
		t.Errorf("%q %v", line, err)
	}
	if n := p.cancelled.Load(); n != 1 {
		t.Errorf("%d left", n)
	}
}

// The exchange of a request that timed out is used again, also for one that has to wait for its response.
func TestPendingRequestAfterRequestTimeout(t *testing.T) {
	tier.Long(t)
	p := &pendingHandler{Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return web.Text(200, "here"), nil })}
	addr, stop := run(t, newFast(t, FastOptions{Loops: 1, Handler: p, HeaderTimeout: time.Second}))
	defer stop()
	late, r := dialRaw(t, addr)
	say(t, late, "GET /a HTTP/1.1\nHost:")
	if line, err := r.ReadString('\n'); err != nil || line != "HTTP/1.1 408 Request Timeout\r\n" {
		t.Fatalf("%q %v", line, err)
	}
	next, r := dialRaw(t, addr)
	say(t, next, "GET /a HTTP/1.1\nHost: weir\n\n")
	if line, err := r.ReadString('\n'); err != nil || line != "HTTP/1.1 200 OK\r\n" {
		t.Errorf("%q %v", line, err)
	}
}
