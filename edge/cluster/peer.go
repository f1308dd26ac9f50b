package cluster

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

// A Peer is another edge that requests can be sent to. It is an alias of a plain interface, so that
// package edge can name the same type without importing this one.
type Peer = interface {
	web.Handler
	Name() string
}

// peer is a node at one address. Its connections and its health survive a change of weight and an
// absence.
type peer struct {
	name, addr string
	cluster    *Cluster
	health     health

	once    sync.Once // for Dial
	handler web.Handler

	gone time.Time // when it stopped being a member; zero: it is one. Guarded by Cluster.mu
}

// Name returns the node's name.
func (p *peer) Name() string { return p.name }

// Serve signs a copy of req and sends it to the peer. Any response closes the peer's circuit
// breaker; an error opens it, unless the caller has given up.
func (p *peer) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	resp, err := p.send(ctx, req)
	switch {
	case p.handler == nil: // it cannot be dialled: the request was not sent
	case err == nil:
		p.cluster.succeeded(p)
	case web.ReasonOf(err) == "upstream_busy": // no free connection: the request was not sent
	case ctx.Err() == nil && web.StatusOf(err) >= 500:
		p.cluster.failed(p)
	}
	return resp, err
}

func (p *peer) send(ctx context.Context, req *web.Request) (*web.Response, error) {
	p.once.Do(func() { p.handler = p.cluster.opts.Dial(p.name, p.addr) })
	if p.handler == nil {
		return nil, web.Errorf(http.StatusBadGateway, "peer %s at %s cannot be dialled", p.name, p.addr)
	}
	signed := req.Clone()
	p.cluster.signer.Sign(signed, p.name, p.cluster.Hash())
	return p.handler.Serve(ctx, signed)
}

// Aside returns a handler that sends requests to p and leaves its circuit breaker alone. It is for
// periodic requests, whose outcome says nothing about how p serves viewers.
func Aside(p Peer) web.Handler {
	if own, ok := p.(*peer); ok {
		return web.HandlerFunc(own.send)
	}
	return p
}

// close closes the peer's connections. Nobody may use it any more.
func (p *peer) close() error {
	p.once.Do(func() {}) // from now on it is not dialled
	switch h := p.handler.(type) {
	case interface{ Close() error }:
		return h.Close()
	case interface{ Close() }:
		h.Close()
	}
	return nil
}

// Failed opens the circuit breaker of the named peer: it owns no keys for 1 s, and twice as long
// each time that it fails again soon after, at most 30 s (exponential backoff). A success closes
// it, and so does a restart of the peer. Call it for failures that Serve cannot see: a body that
// stopped, a slow response.
func (c *Cluster) Failed(name string) {
	if p := c.peer(name); p != nil {
		c.failed(p)
	}
}

func (c *Cluster) peer(name string) *peer {
	if m := c.view.Load().member(name); m != nil {
		return m.peer
	}
	return nil
}

func (c *Cluster) failed(p *peer) {
	if mark := p.health.failed(); mark > 0 {
		c.metrics.failures.Inc()
		c.log.Warn("peer failed, sending its requests to others", "peer", p.name, "address", p.addr, "retry_in", mark)
	}
}

func (c *Cluster) succeeded(p *peer) {
	if p.health.succeeded() {
		c.log.Info("peer recovered", "peer", p.name, "address", p.addr)
	}
}

// Backoff of a peer that failed. Gossip takes seconds to notice a dead node, a segment is due
// sooner.
const (
	firstMark = time.Second
	longest   = 30 * time.Second
	settled   = 10 * time.Second // how long a peer has to work for the backoff to begin anew
)

// health is the circuit breaker of a peer. The zero health is closed: requests are sent.
type health struct {
	until atomic.Int64 // Unix nanoseconds until which the breaker is open; 0: it is closed

	mu    sync.Mutex // guards fails and last
	fails int        // failures in a row
	last  time.Time  // end of the latest backoff
}

// down reports whether the breaker is open: no requests are sent.
func (h *health) down() bool {
	u := h.until.Load()
	return u != 0 && time.Now().UnixNano() < u
}

// failed opens the breaker and returns for how long, or 0 if it is open already: a hundred requests
// that were in flight when a peer died count as one failure.
func (h *health) failed() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.down() {
		return 0
	}
	now := time.Now()
	if now.Sub(h.last) > settled {
		h.fails = 0
	}
	mark := backoff.Doubled(h.fails, firstMark, longest)
	h.fails++
	h.last = now.Add(mark)
	h.until.Store(h.last.UnixNano())
	return mark
}

// succeeded closes the breaker and reports whether it was open. The backoff stays: for a peer that
// answers and breaks off time and again it gets longer and longer.
func (h *health) succeeded() bool {
	if h.until.Load() == 0 { // the path of every successful request
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.until.Swap(0) != 0
}

// reset closes the breaker and forgets all failures: the peer was restarted.
func (h *health) reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.fails, h.last = 0, time.Time{}
	h.until.Store(0)
}
