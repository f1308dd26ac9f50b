package h3

import (
	"context"
	"errors"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// An exchange is one request and its response. It takes the stream over from quic-go, which only
// encodes the header: how the stream ends is decided here.
type exchange struct {
	adapter.Record
	s      *Server
	limits *settings
	w      http.ResponseWriter
	r      *http.Request
	stream *http3.Stream
	headed bool // the response's header may have left

	uploaded atomic.Int64 // bytes of the request's body that the handler has read

	patience adapter.Patience
	late     adapter.Patience // runs out when half of patience has
}

// serveExchange answers r, and reports whether the client abandoned it.
func serveExchange(c *conn, w http.ResponseWriter, r *http.Request) (abandoned bool) {
	settings := c.s.settings.Load()
	x := &exchange{Record: settings.account.Begin(), s: c.s, limits: settings, w: w, r: r, stream: w.(http3.HTTPStreamer).HTTPStream()}
	defer x.End()
	x.Method, x.Remote = r.Method, addrPort(c.qc.RemoteAddr())
	x.Path, _, _ = strings.Cut(r.RequestURI, "?")
	ctx := r.Context() // ends with the stream
	err := x.deliver(ctx, x.answer(ctx))
	x.stream.CancelRead(quic.StreamErrorCode(http3.ErrCodeNoError)) // what is left of the request is not needed (RFC 9114 section 4.1)
	x.s.uploaded.Add(-x.uploaded.Swap(0))
	if err == nil && x.Err == nil {
		_ = x.stream.Close()
		return false
	}
	if x.Err == nil {
		x.Err = x.blame(err)
	}
	code := http3.ErrCodeInternalError
	abandoned = errors.Is(x.Err, adapter.ErrClientGone)
	if abandoned || errors.Is(x.Err, adapter.ErrTooSlow) {
		code = http3.ErrCodeRequestCanceled
	}
	x.stream.CancelWrite(quic.StreamErrorCode(code))
	return abandoned
}

// blame maps a write error to the cause that metrics and log use: a slow client, a shutdown, or a client that left.
func (x *exchange) blame(err error) error {
	ctx := x.r.Context()
	switch {
	case errors.Is(err, adapter.ErrTooSlow):
		return err
	case errors.Is(context.Cause(ctx), adapter.ErrShutdown):
		return adapter.ErrShutdown
	case ctx.Err() != nil || x.stream.Context().Err() != nil: // the stream's ends a moment earlier
		return adapter.ErrClientGone
	}
	return err
}

// answer asks the handler. It always returns a Response that can be sent.
func (x *exchange) answer(ctx context.Context) (resp *web.Response) {
	defer func() {
		if v := recover(); v != nil {
			x.Caught(v)
			resp = web.ErrorResponse(adapter.ErrPanic)
		}
	}()
	req, err := x.request()
	if err != nil {
		x.Refused(err)
		return adapter.Sane(&x.Record, nil, err)
	}
	resp, call := x.s.calls.Start(req, x)
	if call != nil {
		resp, err = call.Wait(ctx)
	}
	if ctx.Err() != nil && x.Err == nil {
		x.Err = x.blame(ctx.Err())
	}
	if err != nil && errors.Is(x.Err, adapter.ErrShutdown) {
		err = web.Errorf(http.StatusServiceUnavailable, "%w", x.Err) // the handler has not failed
	}
	return adapter.Sane(&x.Record, resp, err)
}

// SendInterim implements [adapter.InterimWriter].
func (x *exchange) SendInterim(status int, h *web.Header) error {
	header := x.w.Header()
	adapter.InterimFields(h, header.Add)
	deadline := time.Now().Add(x.limits.WriteStall)
	_ = x.stream.SetWriteDeadline(deadline)
	x.w.WriteHeader(status)
	clear(header)
	if time.Now().Before(deadline) {
		return nil
	}
	// WriteHeader reports no error, and may have written half a frame: nothing can follow that.
	x.stream.CancelWrite(quic.StreamErrorCode(http3.ErrCodeRequestCanceled))
	return adapter.ErrTooSlow
}

// deliver sends resp and closes its body. An error means that the client has not got all of it.
func (x *exchange) deliver(ctx context.Context, resp *web.Response) (err error) {
	defer func() { resp.Close() }()
	defer func() {
		if v := recover(); v != nil { // from the body's methods
			x.Caught(v)
			err = adapter.ErrPanic
			if !x.headed {
				clear(x.w.Header())
				err = x.sendHeader(web.NewResponse(http.StatusInternalServerError, nil), 0)
			}
		}
	}()
	resp = adapter.Settle(&x.Record, func() context.Context { return ctx }, false, resp)
	length := int64(0)
	if resp.Body != nil {
		length = resp.Body.Len()
	}
	if err := x.sendHeader(resp, length); err != nil || resp.Body == nil || !web.HasBody(x.Method, resp.Status) {
		return err
	}
	return adapter.Pump(ctx, &x.Record, resp.Body, length, x)
}

// sendHeader sends the header of resp, whose body has length bytes; -1: that is not known yet.
func (x *exchange) sendHeader(resp *web.Response, length int64) error {
	h := x.w.Header()
	adapter.AnswerFields(&x.Record, resp, h.Add)
	known := length >= 0 && (resp.Body != nil || x.Method != http.MethodHead)
	if known && resp.Status != http.StatusNoContent && resp.Status != http.StatusNotModified {
		h.Set("Content-Length", strconv.FormatInt(length, 10))
	}
	if ours := h["Priority"]; len(ours) > 0 { // quic-go heeds only the request's
		p := web.PriorityOf(strings.Join(x.r.Header["Priority"], ","), strings.Join(ours, ","))
		x.stream.SetPriority(int8(p.Urgency), p.Incremental)
	}
	x.patience = adapter.Patience{Stall: x.limits.WriteStall}
	x.patience.Begin(x.limits.MinSendRate, resp)
	x.late = adapter.NewPatience(x.patience.Rate, x.limits.WriteStall/2)
	x.Status, x.headed = resp.Status, true
	x.w.WriteHeader(resp.Status)
	return x.paced(func() (int, error) { return 0, http.NewResponseController(x.w).Flush() })
}

// Send implements [adapter.Sink]. quic-go has copied what a Write reports as written, and keeps no
// reference to the rest, so p may be memory that the body reuses once it is closed.
func (x *exchange) Send(p []byte) error {
	return x.paced(func() (int, error) {
		n, err := x.stream.Write(p)
		p = p[n:]
		return n, err
	})
}

// Flush implements [adapter.Sink]: QUIC holds nothing back.
func (x *exchange) Flush() error { return nil }

// paced calls write, which goes on where its deadline stopped it, until it succeeds or the client is too slow.
func (x *exchange) paced(write func() (int, error)) error {
	for {
		start := time.Now()
		_ = x.stream.SetWriteDeadline(start.Add(x.patience.Tick()))
		n, err := write()
		if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		waited := time.Since(start)
		if spend(&x.patience, n, waited) {
			return adapter.ErrTooSlow
		}
		if spend(&x.late, n, waited) {
			// It may only have waited behind more urgent responses, which is not its client's fault.
			x.stream.SetPriority(0, true)
		}
		if err == nil {
			return nil
		}
	}
}

// spend notes that the client took n bytes while the server waited, and reports whether p is used up.
func spend(p *adapter.Patience, n int, waited time.Duration) bool {
	p.Sent(int64(n))
	return p.Waited(waited) && p.Exhausted(0)
}
