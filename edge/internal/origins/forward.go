package origins

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// Limits for requests that are passed through: the size of the body in bytes, whatever the listener
// allows, and the lowest rate at which an origin may read it, in bytes a second.
const (
	maxForwarded  = 64 << 20
	forwardedRate = 64 << 10
)

var errForwardedLarge = &web.Error{Status: http.StatusRequestEntityTooLarge, Reason: "body_too_large",
	Err: errors.New("the request's body is too large to be passed through")}

// WholeBody reads the body of a request; nil if it has none. It is read completely before an origin gets
// the request: so an origin never sees a request that is malformed or breaks off, and does not wait for
// a slow viewer.
func WholeBody(r io.Reader) ([]byte, error) {
	if r == nil {
		return nil, nil
	}
	body, err := io.ReadAll(io.LimitReader(r, maxForwarded+1))
	switch {
	case err != nil:
		return nil, err
	case len(body) > maxForwarded:
		return nil, errForwardedLarge
	case body == nil:
		body = []byte{}
	}
	return body, nil
}

// Forward sends a viewer's request to an origin. Another origin is tried only if the first gave no response
// and the request may be repeated: "A proxy MUST NOT automatically retry non-idempotent requests" (RFC
// 9110 section 9.2.2).
func (o *Stage) Forward(ctx context.Context, out *web.Request, body []byte) (*web.Response, error) {
	if body != nil {
		out.Header.Set("Content-Length", strconv.Itoa(len(body))) // so that the body need not be chunked
	}
	well, resting := o.byHealth(o.serving(out.Path), time.Now(), false)
	var last error = request.ErrNoOrigin
	for i, one := range append(well, resting...) {
		if i > 0 {
			if !request.IsIdempotent(out.Method) {
				break
			}
			o.opts.Sender.Failover("origin")
		}
		resp, err := o.forwardToOrigin(ctx, one, out, body)
		switch {
		case err == nil:
			return resp, nil
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		}
		last = err
	}
	return nil, last
}

// Head requests only the header of an object.
func (o *Stage) Head(ctx context.Context, r *request.Request) (*web.Response, error) {
	req := r.Upstream(nil, o.opts.Loop.Add(r.CDNLoop))
	req.Method = http.MethodHead
	return o.Forward(ctx, req, nil)
}

// forwardToOrigin sends a viewer's request to one origin.
func (o *Stage) forwardToOrigin(ctx context.Context, one request.Origin, out *web.Request, body []byte) (*web.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	if body != nil {
		out = out.Clone()
		out.Body = bytes.NewReader(body)
	}
	timeout := o.opts.Timeouts.Head + time.Duration(len(body))*time.Second/forwardedRate
	resp, err := o.opts.Sender.Send(ctx, cancel, one.Handler, "origin", out, timeout)
	if err != nil {
		switch web.ReasonOf(err) {
		case request.ReasonUnreachable, request.ReasonClosed:
			o.reportFailure(one.Name, err)
		}
		return nil, err
	}
	if o.markHealthy(one.Name) {
		o.faults.Of("origin answers", one.Name).Info(o.opts.Log, "origin answers again", "origin", one.Name)
	}
	if h, ok := resp.Body.(*exchange.UpstreamBody); ok {
		if d, ok := h.Body.(web.Drainer); ok {
			resp.Body = &forwardedBody{h, d}
		}
	}
	return resp, nil
}

// forwardedBody streams from upstream to one viewer without being buffered here.
type forwardedBody struct {
	*exchange.UpstreamBody
	from web.Drainer
}

// Drain implements [web.Drainer].
func (p *forwardedBody) Drain(ctx context.Context, w io.Writer) (int64, error) {
	return p.from.Drain(ctx, w)
}

// Err returns why the body was aborted, if it says.
func (p *forwardedBody) Err() error { return web.AbortReason(p.Body) }
