package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"syscall"

	"weir/internal/transport/hostaddr"
	"weir/internal/transport/web"
)

// Why a Client itself ends an exchange.
var (
	errHeaderTimeout = errors.New("timed out waiting for the response header")
	errStalled       = errors.New("the response body made no progress")
	errClosed        = errors.New("body closed")
	errBodyLimit     = errors.New("the response body is larger than allowed")
)

// An upstreamError shows viewers text alone, which names no address. The log and errors.Is see err.
type upstreamError struct {
	text string
	err  error
}

func (e *upstreamError) Error() string { return e.text }
func (e *upstreamError) Unwrap() error { return e.err }

type pollKey struct{}

// Polling returns the context of requests that a node repeats by itself. A Client does not log that they find no
// upstream, which is usual while nodes start together. It logs that for the next other request.
// Nor does it count them as in flight, since one is always waiting.
func Polling(ctx context.Context) context.Context { return context.WithValue(ctx, pollKey{}, true) }

func isPoll(ctx context.Context) bool { return ctx.Value(pollKey{}) != nil }

// fail logs that a request failed and returns the error for it.
func (c *Client) fail(status int, reason, text string, err error) error {
	c.faults.Any(reason).Warn(c.log, "request to upstream failed", "reason", reason, "error", err)
	return c.failure(status, reason, text, err)
}

// absent is [Client.fail] for an upstream that took no connection.
func (c *Client) absent(ctx context.Context, status int, reason, text string, err error) error {
	if isPoll(ctx) {
		return c.failure(status, reason, text, err)
	}
	return c.fail(status, reason, text, err)
}

func (c *Client) failure(status int, reason, text string, err error) error {
	return &web.Error{Status: status, Reason: reason,
		Err: &upstreamError{fmt.Sprintf("upstream %s %s", c.opts.Name, text), err}}
}

func (c *Client) badResponse(err error) error {
	return c.fail(http.StatusBadGateway, "upstream_bad", "sent an invalid response", err)
}

// classify returns the error of a request for which the transport has no response. Ctx is that of Serve, life
// that of the exchange.
func (c *Client) classify(ctx, life context.Context, p *pool, err error) error {
	cause := context.Cause(life)
	switch {
	case err == errQueueFull, err == errQueueTimeout:
		return c.busy(p.limiter, err)
	case errors.Is(cause, errHeaderTimeout):
		return c.fail(http.StatusGatewayTimeout, "upstream_timeout",
			fmt.Sprintf("did not respond within %v", c.opts.HeadTimeout), errHeaderTimeout)
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return c.fail(http.StatusGatewayTimeout, "upstream_timeout", "did not respond before the deadline of the request", ctx.Err())
	case ctx.Err() != nil:
		return fmt.Errorf("request to upstream %s: %w", c.opts.Name, context.Cause(ctx))
	}
	if errors.Is(err, hostaddr.ErrExposed) {
		return c.fail(http.StatusBadGateway, "upstream_tls", "needs TLS, since it is on the internet (trust_network)", err)
	}
	if why := tlsProblem(err); why != nil {
		return c.fail(http.StatusBadGateway, "upstream_tls", "failed the TLS handshake", why)
	}
	for _, e := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM} {
		if errors.Is(err, e) { // the fault is this node's
			return c.fail(http.StatusServiceUnavailable, reasonBusy, "got no request: this node may open no more files (limits.connections, ulimit -n)", err)
		}
	}
	var dns *net.DNSError
	var op *net.OpError
	var timeout net.Error
	switch {
	case errors.As(err, &timeout) && timeout.Timeout():
		return c.absent(ctx, http.StatusGatewayTimeout, "upstream_timeout", "did not accept a connection in time", err)
	case errors.As(err, &dns), errors.As(err, &op) && op.Op == "dial":
		return c.absent(ctx, http.StatusBadGateway, "upstream_unreachable", "cannot be reached", err)
	case errors.As(err, &op), isClosed(err):
		return c.fail(http.StatusBadGateway, "upstream_closed", "closed the connection before it responded", err)
	}
	return c.badResponse(err)
}

// isClosed reports whether err is that of a connection that the upstream closed.
func isClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
		strings.Contains(err.Error(), "server closed idle connection") // net/http does not export this one
}

// maxFields is how many header fields a response may have: each takes memory in caches and is sent to every
// viewer.
const maxFields = 500

// checkHeader refuses responses that net/http accepts and that must not reach caches and viewers.
func checkHeader(in *http.Response) error {
	if in.StatusCode < 200 || in.StatusCode > 599 || in.ProtoMajor != 1 {
		return fmt.Errorf("%s with status %d", in.Proto, in.StatusCode)
	}
	fields := 0
	for name, values := range in.Header {
		fields += len(values)
		if fields > maxFields {
			return fmt.Errorf("more than %d header fields", maxFields)
		}
		for _, v := range values {
			// "No whitespace is allowed between the field name and colon" (RFC 9112
			// section 5.1): net/http has not read such a Content-Length.
			if !(web.Field{Name: name, Value: v}).Valid() {
				return fmt.Errorf("header field %q is malformed", name)
			}
		}
	}
	return nil
}

// responseHeader returns a response's header in a fixed order, without hop-by-hop fields and Content-Length, and
// without Alt-Svc, whose ports are those of the upstream and would be taken for ours (RFC 7838 section 3).
func responseHeader(in http.Header) web.Header {
	connection := strings.Join(in["Connection"], ",")
	names := make([]string, 0, len(in))
	n := 0
	for name, values := range in {
		if !web.IsHopByHop(name) && name != "Content-Length" && name != "Alt-Svc" && !web.HasToken(connection, name) {
			names = append(names, name)
			n += len(values)
		}
	}
	slices.Sort(names)
	var h web.Header
	h.Grow(n + 4)
	for _, name := range names {
		for _, v := range in[name] {
			h.Add(name, v)
		}
	}
	return h
}

// readOnly hides the other methods of a request's body, so that net/http does not close it.
type readOnly struct{ r io.Reader }

func (r readOnly) Read(p []byte) (int, error) { return r.r.Read(p) }
func (r readOnly) Close() error               { return nil }
