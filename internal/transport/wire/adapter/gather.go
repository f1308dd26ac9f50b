package adapter

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// Bounds of what comes from the network without a length and is waited for on behalf of HTTP/1.0
// clients, in bytes: of one answer, and of all that are held at a time.
const (
	mostGathered = 64 << 20
	allGathered  = 256 << 20
)

// A wholeBody is a body that was read from the network to its end.
type wholeBody struct {
	web.Body
	all *atomic.Int64 // bytes that are held for all clients
	p   []byte
	err error // why it takes no more
}

// gather reads d to its end. It does not close d.
func gather(ctx context.Context, d web.Drainer, all *atomic.Int64) (*wholeBody, error) {
	g := &wholeBody{all: all}
	if _, err := d.Drain(ctx, g); err != nil {
		g.Close()
		return nil, cmp.Or(g.err, err)
	}
	g.Body = web.Bytes(g.p)
	return g, nil
}

// Write implements [io.Writer] for the reading.
func (g *wholeBody) Write(p []byte) (int, error) {
	n := int64(len(p))
	if int64(len(g.p))+n > mostGathered {
		g.err = web.ErrTooLarge
		return 0, g.err
	}
	if g.all.Add(n) > allGathered {
		g.all.Add(-n)
		g.err = errGathering
		return 0, g.err
	}
	g.p = append(g.p, p...)
	return len(p), nil
}

// Close implements [web.Body].
func (g *wholeBody) Close() { g.all.Add(-int64(len(g.p))) }

var errGathering = &web.Error{Status: http.StatusServiceUnavailable, Reason: "busy", RetryAfter: time.Second,
	Err: fmt.Errorf("answers without a length are held for HTTP/1.0 clients, %d MiB in all: ask by HTTP/1.1", allGathered>>20)}
