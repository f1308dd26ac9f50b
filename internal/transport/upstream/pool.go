package upstream

import (
	"context"
	"crypto/tls"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"weir/internal/transport/tunnel"
)

// A pool has the connections to one upstream for requests of one kind. After ConnLifetime it replaces all of
// them, so that a DNS name that has moved is followed, and a load balancer in front of the upstream spreads
// them anew. A connection is never closed during an exchange: the old transport takes no new requests, and
// each of its connections closes after the one that it has.
type pool struct {
	opts    *Options
	dialer  *dialer
	limiter *limiter
	maxIdle int

	mu      sync.Mutex
	current *http.Transport // guarded by mu
	expires time.Time       // guarded by mu; when current is replaced
	route   tunnel.Route    // guarded by mu; of current
}

func newPool(o *Options, d *dialer, l *limiter, maxIdle int) *pool {
	return &pool{opts: o, dialer: d, limiter: l, maxIdle: maxIdle}
}

// transport returns the transport for new requests. Another route than before ends the lifetime of the connections.
func (p *pool) transport(route tunnel.Route) *http.Transport {
	now := time.Now()
	p.mu.Lock()
	old := p.current
	if old != nil && now.Before(p.expires) && route == p.route {
		p.mu.Unlock()
		return old
	}
	t := p.newTransport(route)
	p.route = route
	// Edges that started together must not reconnect together.
	life := p.opts.ConnLifetime
	p.current, p.expires = t, now.Add(life-rand.N(life/8+1))
	p.mu.Unlock()
	if old != nil {
		old.CloseIdleConnections() // and, from now on, each one as it becomes idle
	}
	return t
}

func (p *pool) newTransport(route tunnel.Route) *http.Transport {
	o := p.opts
	dial := p.dialer.dialTCP
	if !route.IsDirect() {
		dial = func(ctx context.Context, _, _ string) (net.Conn, error) { return p.dialer.dialTunnel(ctx, route) }
	}
	return &http.Transport{
		DialContext:            dial,
		DialTLSContext:         p.dialer.dialTLS,
		MaxConnsPerHost:        cap(p.limiter.slots),
		MaxIdleConnsPerHost:    p.maxIdle,
		IdleConnTimeout:        o.IdleTimeout,
		MaxResponseHeaderBytes: int64(o.MaxHeader),
		DisableCompression:     true, // responses are stored and sent as they are
		ReadBufferSize:         16 << 10,
		// No HTTP/2: one lost packet would delay all responses of the connection, and one slow reader's
		// flow control window the others. Objects are large and few, so that no handshakes are saved.
		Protocols: http1,
	}
}

var http1 = func() *http.Protocols {
	p := new(http.Protocols)
	p.SetHTTP1(true)
	return p
}()

// tlsConfig returns a copy of o; nil: the system's roots, TLS 1.2 and newer.
func tlsConfig(o *tls.Config) *tls.Config {
	if o == nil {
		return &tls.Config{MinVersion: tls.VersionTLS12}
	}
	return o.Clone()
}

// renew ends the lifetime of the current connections.
func (p *pool) renew() {
	p.mu.Lock()
	old := p.current
	p.current = nil
	p.mu.Unlock()
	if old != nil {
		old.CloseIdleConnections()
	}
}

// close closes idle connections; those in use close at the end of their exchange.
func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current != nil {
		p.current.CloseIdleConnections()
	}
}
