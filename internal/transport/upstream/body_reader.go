package upstream

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"weir/internal/transport/web"
)

// A bodyReader reads a body from the network, for one goroutine. Only a complete body ends with io.EOF; any
// other end is [web.ErrAborted]. StallTimeout runs only during a Read, not while the caller passes the bytes on.
type bodyReader struct {
	b     *body
	left  int64 // of Options.MaxBody
	stall *time.Timer
}

func (b *body) reader() *bodyReader {
	r := &bodyReader{b: b, left: b.client.opts.MaxBody}
	r.stall = time.AfterFunc(b.client.opts.StallTimeout, func() { b.cancel(errStalled) })
	return r
}

// Read implements [io.Reader].
func (r *bodyReader) Read(p []byte) (int, error) {
	r.stall.Reset(r.b.client.opts.StallTimeout)
	n, err := r.b.in.Body.Read(p)
	r.stall.Stop()
	r.b.client.metrics.bytes.Add(float64(n))
	r.left -= int64(n)
	if r.left < 0 {
		err = errBodyLimit
		n += int(r.left)
	}
	if err == nil || err == io.EOF {
		return n, err
	}
	return n, r.b.abortReason(err)
}

func (r *bodyReader) stop() { r.stall.Stop() }

// abortReason returns the error of a transfer that ended early, and sets the outcome.
func (b *body) abortReason(err error) error {
	cause := context.Cause(b.in.Request.Context())
	if cause != nil && err != errBodyLimit {
		err = cause
	}
	switch {
	case errors.Is(err, errClosed) || cause != nil && !errors.Is(err, errStalled) && err != errBodyLimit:
		b.outcome = "cancelled"
	case errors.Is(err, errStalled):
		b.outcome = "upstream_timeout"
		err = b.client.fail(http.StatusGatewayTimeout, b.outcome,
			fmt.Sprintf("sent nothing more of the body for %v", b.client.opts.StallTimeout), err)
	case err == errBodyLimit:
		b.outcome = "upstream_bad"
		err = b.client.fail(http.StatusBadGateway, b.outcome,
			fmt.Sprintf("sent a body of more than %d bytes", b.client.opts.MaxBody), err)
	default:
		b.outcome = "upstream_cut"
		err = b.client.fail(http.StatusBadGateway, b.outcome, "closed the connection within the body", err)
	}
	return errors.Join(web.ErrAborted, err)
}
