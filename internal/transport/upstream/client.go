// Package upstream is the HTTP client for origins and peers.
//
// It promises that a [Client] is a [weir/internal/transport/web.Handler]: a response's body can be read while it
// arrives, and one that is cut short never looks complete. It bounds connections, requests that wait for
// one, the size of responses and the time that each step takes, and it never takes bytes that an upstream
// sent unasked for a response.
package upstream

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/transport/dns"
	"weir/internal/transport/outside"
	"weir/internal/transport/spool"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
)

// Options configures a [Client].
type Options struct {
	Base       *url.URL              // required: http or https, host, and a path prefix if any
	Slab       *spool.Slab           // memory of response bodies that are read by View and Watch; nil: an own one
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
	Name       string                // value of the metrics' label "upstream", and the name in errors. "": Base's host

	MaxConns     int           // connections, each with one request at a time; more requests wait. 0: 256
	MaxHeld      int           // the same for blocking requests (web.Request.Blocks), which have a pool of their own. 0: 4096
	MaxWaiting   int           // requests that may wait for a connection; more fail with 503. 0: 1024
	WaitTimeout  time.Duration // how long they may wait. 0: 2 s
	MaxIdle      int           // idle connections that are kept. 0: MaxConns
	IdleTimeout  time.Duration // how long they are kept. 0: 60 s, which is less than our servers keep them
	ConnLifetime time.Duration // how long a connection takes new requests. 0: 5 min
	DialTimeout  time.Duration // for the TCP connection, and then for the TLS handshake. 0: 2 s
	HeadTimeout  time.Duration // from the request to the end of the response's header; 0: as long as the context lives
	StallTimeout time.Duration // how long a response's body may make no progress. 0: 10 s
	MaxHeader    int           // bytes of a response's header. 0: 64 KiB
	MaxBody      int64         // bytes of a response's body. 0: 256 MiB

	Header web.Header  // set on each request, e.g. the pull key
	Host   string      // Host field of requests. "": Base's
	TLS    *tls.Config // for https; nil: the system's roots, TLS 1.2 and newer

	// BodiesReady says that a request's body of a known length can be read without waiting. The header then goes in
	// one write with its first bytes, which spares both ends a system call and the upstream a wake-up.
	BodiesReady bool

	// Private refuses plain HTTP to another machine on the internet, unless it goes through a tunnel.
	Private bool

	// Router may lead connections to Base's host and port through a tunnel. It is asked at each request. nil: none does.
	Router tunnel.Router

	// Lookup resolves host names, and Dial connects to an address. nil: by the system.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	Dial   func(ctx context.Context, network, addr string) (net.Conn, error)
}

// A Client sends requests to one upstream and returns its responses. It follows no redirect and changes no
// encoding. It sends a request once, unless the idle connection that it took turned out to be closed.
//
// The context of Serve governs the exchange up to the response's header. From then on the Body does: the
// transfer ends when the Body is closed, when the context given to Drain ends, when there was no progress for
// StallTimeout, or at its end.
type Client struct {
	opts     Options
	plain    *pool
	held     *pool // of blocking requests: however many there are, others find a connection
	resolver *resolver
	log      *slog.Logger
	faults   faultlog.Log
	metrics  *metrics
}

// New returns a Client. It connects to nothing yet.
func New(o Options) (*Client, error) {
	switch {
	case o.Base == nil || o.Base.Host == "" || o.Base.Scheme != "http" && o.Base.Scheme != "https":
		return nil, errors.New("upstream.Options.Base must be http://host:port or https://host:port, with a path if need be")
	case o.Base.RawQuery != "" || o.Base.Fragment != "" || o.Base.User != nil:
		return nil, fmt.Errorf("upstream.Options.Base of %q must not have a query, fragment or user", o.Name)
	case o.MaxConns < 0 || o.MaxHeld < 0 || o.MaxWaiting < 0 || o.MaxIdle < 0 || o.MaxHeader < 0 || o.MaxBody < 0:
		return nil, fmt.Errorf("wire.ClientOptions of %q: a limit is negative", o.Name)
	case o.DialTimeout < 0 || o.HeadTimeout < 0 || o.StallTimeout < 0 || o.WaitTimeout < 0 || o.IdleTimeout < 0 || o.ConnLifetime < 0:
		return nil, fmt.Errorf("wire.ClientOptions of %q: a timeout is negative", o.Name)
	}
	o.Name = cmp.Or(o.Name, o.Base.Host)
	o.MaxConns = cmp.Or(o.MaxConns, 256)
	o.MaxHeld = cmp.Or(o.MaxHeld, 4096)
	o.MaxWaiting = cmp.Or(o.MaxWaiting, 1024)
	o.WaitTimeout = cmp.Or(o.WaitTimeout, 2*time.Second)
	o.MaxIdle = cmp.Or(o.MaxIdle, o.MaxConns)
	o.IdleTimeout = cmp.Or(o.IdleTimeout, 60*time.Second)
	o.ConnLifetime = cmp.Or(o.ConnLifetime, 5*time.Minute)
	o.DialTimeout = cmp.Or(o.DialTimeout, 2*time.Second)
	o.StallTimeout = cmp.Or(o.StallTimeout, 10*time.Second)
	o.MaxHeader = cmp.Or(o.MaxHeader, 64<<10)
	o.MaxBody = cmp.Or(o.MaxBody, 256<<20)
	o.Host = cmp.Or(o.Host, o.Base.Host)
	if o.Slab == nil {
		o.Slab = spool.NewSlab(spool.SlabOptions{})
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Lookup == nil {
		o.Lookup = dns.Lookup
	}
	if o.Router == nil || o.Base.Scheme != "http" {
		o.Router = tunnel.Direct
	}
	if o.Dial == nil {
		o.Dial = (&net.Dialer{KeepAlive: 15 * time.Second, Control: outside.Control}).DialContext
	}
	c := &Client{opts: o, log: o.Log.With("upstream", o.Name), metrics: newMetrics(o.Registerer, o.Name)}
	c.resolver = &resolver{lookup: o.Lookup, log: c.log, metrics: c.metrics}
	d := &dialer{resolver: c.resolver, timeout: o.DialTimeout, tls: tlsConfig(o.TLS), private: o.Private, connect: o.Dial, metrics: c.metrics}
	c.plain = newPool(&c.opts, d, newLimiter(&c.opts, o.MaxConns, "fetch.connections", c.metrics), o.MaxIdle)
	// Blocking requests are answered at the same moment, and the next ones follow at once: no connection of
	// theirs is closed in between.
	c.held = newPool(&c.opts, d, newLimiter(&c.opts, o.MaxHeld, "fetch.held_connections", c.metrics), o.MaxHeld)
	return c, nil
}

// Close closes idle connections; those in use close at the end of their exchange.
func (c *Client) Close() {
	c.plain.close()
	c.held.close()
}

// Renew has later requests use new connections. Those in use close at the end of their exchange.
func (c *Client) Renew() {
	c.plain.renew()
	c.held.renew()
}

// CountReceived counts bytes of a body that came from the upstream by another way than the connection.
func (c *Client) CountReceived(n int64) { c.metrics.bytes.Add(float64(n)) }

func (c *Client) poolFor(req *web.Request) *pool {
	if req.Blocks {
		return c.held
	}
	return c.plain
}

// Serve implements [web.Handler]. Its errors are a [*web.Error]: 502 or 504 with the Reason
// upstream_unreachable, upstream_closed (after the connection was made), upstream_timeout, upstream_tls or
// upstream_bad, and 503 with upstream_busy if no request was sent for want of a connection. If ctx was
// cancelled the error is its cause, which says nothing about the upstream. The Body of a response is a
// [web.Drainer].
func (c *Client) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	// The body is read after Serve has returned, so the exchange has a context of its own.
	life, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	x := &exchange{inform: req.Inform}
	out, err := c.request(x.withTrace(life), req)
	if err != nil {
		cancel(err)
		return nil, err
	}
	x.holdsHeader = c.opts.BodiesReady && out.ContentLength > 0
	stop := context.AfterFunc(ctx, func() { cancel(context.Cause(ctx)) })
	var timeout *time.Timer
	if c.opts.HeadTimeout > 0 {
		timeout = time.AfterFunc(c.opts.HeadTimeout, func() { cancel(errHeaderTimeout) })
	}
	start := time.Now()
	p := c.poolFor(req)
	in, err := c.roundTrip(life, p, x, out)
	stopped := stop()
	if timeout != nil {
		stopped = timeout.Stop() && stopped
	}
	if err == nil && !stopped { // the response came as life was being cancelled
		_ = in.Body.Close()
		// The cancelling goroutine may not have got there yet.
		if err = context.Cause(ctx); err == nil {
			err = errHeaderTimeout
		}
		cancel(err)
		err = context.Cause(life)
		c.release(life, p)
	}
	if err != nil {
		err = c.classify(ctx, life, p, err)
		cancel(err)
		c.metrics.count(web.ReasonOf(err), start)
		return nil, err
	}
	return c.response(req, in, start, cancel)
}

// roundTrip takes a connection of p and sends the request. With a response the caller has to release p.
func (c *Client) roundTrip(life context.Context, p *pool, x *exchange, out *http.Request) (*http.Response, error) {
	route, err := c.opts.Router(life, c.opts.Base.Host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	if err := p.limiter.acquire(life); err != nil {
		return nil, err
	}
	if !isPoll(life) {
		c.metrics.inFlight.Inc()
	}
	in, err := p.transport(route).RoundTrip(out)
	for x.unsolicited() { // net/http retries by itself only if it has not yet taken that for the response
		if err == nil {
			_ = in.Body.Close()
		}
		if !x.mayRetry(out) {
			in, err = nil, errUnsolicited
			break
		}
		in, err = p.transport(route).RoundTrip(out)
	}
	if err != nil {
		c.release(life, p)
	}
	return in, err
}

func (c *Client) release(life context.Context, p *pool) {
	if !isPoll(life) {
		c.metrics.inFlight.Dec()
	}
	p.limiter.release()
}

// url returns the URL of req, with the path spelt as the client of weir sent it.
func (c *Client) url(req *web.Request) url.URL {
	u := *c.opts.Base
	u.RawQuery = req.Query
	if req.Sent == "" && web.IsPlain(req.Path) {
		u.Path, u.RawPath = strings.TrimSuffix(u.Path, "/")+req.Path, ""
		return u
	}
	if req.Sent == "*" {
		u.Opaque = req.Sent
		return u
	}
	base, path := strings.TrimSuffix(u.EscapedPath(), "/"), cmp.Or(req.Sent, web.EscapePath(req.Path))
	u.RawPath = base + path
	u.Path, _ = url.PathUnescape(u.RawPath)
	switch {
	case u.EscapedPath() == u.RawPath:
	case !strings.HasPrefix(u.RawPath, "//"): // net/http would encode the path anew, and differently
		u.Opaque = u.RawPath
	default: // net/http would take the first segment for a host
		p, _, _ := web.ParsePath(path)
		u.RawPath = web.EscapePath(p)
	}
	return u
}

// request returns req as a request of net/http.
func (c *Client) request(ctx context.Context, req *web.Request) (*http.Request, error) {
	u := c.url(req)
	out := (&http.Request{
		Method: req.Method, URL: &u, Host: c.opts.Host, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: make(http.Header, req.Header.Len()+c.opts.Header.Len()+1),
	}).WithContext(ctx)
	connection := req.Header.Joined("Connection")
	for f := range req.Header.All() {
		switch {
		case web.IsHopByHop(f.Name) || connection != "" && web.HasToken(connection, f.Name):
		case strings.EqualFold(f.Name, "Host") || strings.EqualFold(f.Name, "Content-Length") || strings.EqualFold(f.Name, "Expect"):
		case !f.Valid():
			e := web.Errorf(http.StatusBadRequest, "header field %q is not valid", f.Name)
			e.Reason = "bad_request"
			return nil, e
		default:
			out.Header.Add(f.Name, f.Value)
		}
	}
	for f := range c.opts.Header.All() {
		out.Header.Set(f.Name, f.Value)
	}
	if _, ok := out.Header["User-Agent"]; !ok {
		out.Header["User-Agent"] = []string{""} // none, instead of net/http's
	}
	if req.Body != nil {
		out.Body = http.NoBody
		out.ContentLength = -1
		if n, err := strconv.ParseInt(req.Header.Get("Content-Length"), 10, 63); err == nil && n >= 0 {
			out.ContentLength = n
		}
		if out.ContentLength != 0 {
			out.Body = readOnly{req.Body}
		}
	}
	return out, nil
}

// response returns the upstream's response as one of ours.
func (c *Client) response(req *web.Request, in *http.Response, start time.Time, cancel context.CancelCauseFunc) (*web.Response, error) {
	b := &body{client: c, pool: c.poolFor(req), in: in, start: start, cancel: cancel, length: in.ContentLength}
	resp := &web.Response{Status: in.StatusCode, Header: responseHeader(in.Header)}
	if err := checkHeader(in); err != nil {
		b.discard("upstream_bad")
		return nil, c.badResponse(err)
	}
	switch {
	case !web.HasBody(http.MethodGet, in.StatusCode): // 204, 304
		b.discard("")
	case req.Method == http.MethodHead:
		b.discard("")
		resp.Body = headBody(in.ContentLength)
	case in.ContentLength > c.opts.MaxBody:
		b.discard("upstream_bad")
		return nil, c.badResponse(fmt.Errorf("its body has %d bytes, %d are allowed", in.ContentLength, c.opts.MaxBody))
	default:
		resp.Body = b
	}
	return resp, nil
}
