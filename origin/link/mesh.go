package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/transport/dns"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
)

// A Mesh is one node's end of the links to all other nodes of a fleet.
type Mesh struct {
	identity *identity
	gate     *gate
	dialTCP  func(ctx context.Context, network, address string) (net.Conn, error)

	mu      sync.Mutex // guards what follows
	keyed   []string   // the keys that the identity shows
	clients map[string]*client
}

// NewMesh returns a Mesh for the nodes that have a key. It connects to nothing yet.
func NewMesh(key string, router tunnel.Router, log *slog.Logger) (*Mesh, error) {
	id, err := newIdentity()
	if err != nil {
		return nil, err
	}
	m := &Mesh{identity: id, gate: newGate(id, log, fleetAdvice), dialTCP: router.Dial(dns.Dial(dialTimeout)), clients: map[string]*client{}}
	return m, m.Use(key)
}

// Use makes keys those of new connections, and closes the connections of nodes that have shown none of them.
func (m *Mesh) Use(keys ...string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if slices.Equal(keys, m.keyed) {
		return nil
	}
	c, err := m.identity.certify(keys)
	if err != nil {
		return err
	}
	m.keyed = keys
	m.identity.current.Store(c)
	for _, c := range m.clients {
		c.upstream.Renew() // so that the other nodes may drop the former keys
	}
	m.gate.closeUnproved()
	return nil
}

// NewServer is [Link.NewServer] for the other nodes.
func (m *Mesh) NewServer(h web.Handler, reg prometheus.Registerer) (*Server, error) {
	return newServer(m.gate, h, "fleet", reg)
}

// Client returns a client of the node at an address, which works as [Link.Serve] does.
func (m *Mesh) Client(address string) web.Handler {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.clients[address] == nil {
		c, err := newClient(func(ctx context.Context) (net.Conn, error) { return m.dial(ctx, address) })
		if err != nil {
			return web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return nil, err })
		}
		m.clients[address] = c
	}
	return m.clients[address]
}

func (m *Mesh) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	socket, err := m.dialTCP(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	if _, admitted := socket.(*tunnel.Conn); admitted {
		return socket, nil
	}
	c := tunnel.NewStream(socket, tls.Client, m.identity.config())
	if err = c.TLS.HandshakeContext(ctx); err == nil && publicKeyOf(c.TLS.ConnectionState()).Equal(m.identity.public) {
		err = errors.New("it is this node")
	}
	if err != nil {
		_ = c.Close() // the handshake's error says more
		if ctx.Err() != nil {
			return nil, fmt.Errorf("%s does not respond: %w", address, err)
		}
		return nil, fmt.Errorf("%s is no other node of this fleet: %w", address, err)
	}
	return c, nil
}

// Close closes the connections to other nodes; those in use close at the end of their request.
func (m *Mesh) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.clients {
		c.upstream.Close()
	}
}
