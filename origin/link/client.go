package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"

	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// A client sends requests to the other origin, and drops its kept connections when one of them seems dead.
type client struct {
	upstream  *upstream.Client
	responses atomic.Uint64 // so far
}

func newClient(dial func(context.Context) (net.Conn, error)) (*client, error) {
	u, err := upstream.New(upstream.Options{
		// The dialer chooses the address, and encrypts.
		Base:   &url.URL{Scheme: "http", Host: "peer"},
		Lookup: func(context.Context, string) ([]netip.Addr, error) { return []netip.Addr{netip.IPv4Unspecified()}, nil },
		Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
			conn, err := dial(ctx)
			if err != nil {
				return nil, dialError{err}
			}
			return conn, nil
		},

		MaxConns: maxRequests, MaxHeld: maxRequests, MaxHeader: maxHeader, MaxBody: maxBody, BodiesReady: true,
		DialTimeout: 2 * dialTimeout, IdleTimeout: keepIdle, ConnLifetime: connLifetime, StallTimeout: stallAfter,
	})
	return &client{upstream: u}, err
}

// connLifetime keeps a connection below the 380 GB that one key of AES-GCM may encrypt (RFC 8446 section 5.5), at up to
// 2.5 Gbit/s.
const connLifetime = 20 * time.Minute

// suspectAfter is how long a request has to be unanswered before that says anything about its connection.
const suspectAfter = 100 * time.Millisecond

// Serve implements [web.Handler].
func (c *client) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Body == nil {
		return c.send(ctx, req)
	}
	body := lend(req)
	req = new(*req)
	req.Body = body
	resp, err := c.send(ctx, req)
	body.takeBack(resp)
	return resp, err
}

func (c *client) send(ctx context.Context, req *web.Request) (*web.Response, error) {
	began, before := time.Now(), c.responses.Load()
	resp, err := c.upstream.Serve(ctx, req)
	if err == nil {
		c.responses.Add(1)
		return resp, nil
	}
	// After a partition or a restart all kept connections may be dead, and each would cost a request. A viewer who
	// leaves while the peer responds to other requests is no sign of that.
	silent := c.responses.Load() == before || ctx.Err() == context.DeadlineExceeded
	if ctx.Err() == nil && web.ReasonOf(err) != reasonBusy || ctx.Err() != nil && silent && time.Since(began) >= suspectAfter {
		c.upstream.Renew()
	}
	return nil, explain(ctx, err)
}

// explain returns an error of the upstream client with its cause, which that hides from viewers. It is no [*web.Error],
// so that a viewer does not see it either.
func explain(ctx context.Context, err error) error {
	if e, ok := errors.AsType[dialError](err); ok {
		err = e.error // without advice about an edge's config
	} else if ctx.Err() != nil {
		err = context.Cause(ctx)
	} else if web.ReasonOf(err) == reasonBusy {
		err = fmt.Errorf("%d are under way already, or no more files may be opened", maxRequests)
	} else if e, ok := errors.AsType[*web.Error](err); ok {
		err = cmp.Or(errors.Unwrap(e.Err), e.Err)
	}
	return fmt.Errorf("request to the other origin: %w", err)
}

// A dialError is why no connection was made.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// reasonBusy is that of a request which the upstream client has not sent.
const reasonBusy = "upstream_busy"
