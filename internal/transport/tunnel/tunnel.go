// Package tunnel carries TCP connections between machines over mutual TLS, for several services on one port.
//
// A machine is known by the fingerprint of its key. A client names the service in its handshake (ALPN, RFC 7301), and
// from then on both ends speak that service's own protocol. Each connection is a TCP connection of its own, so a lost
// packet or a slow reader delays no other.
//
// It promises that a client sends nothing to a machine with another key than it expects, that a service reads nothing
// from a machine that was not admitted, and that strangers who connect cannot keep the others out.
package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
)

// A Service is the name of what a connection is for, as ALPN has it.
type Service string

// Unnamed is the service of a client that names none.
const Unnamed Service = ""

// Options configures an [Endpoint]. One that accepts no connections needs only Config.
type Options struct {
	// Config returns what this machine shows in a handshake for a service, from [Key.Config]; nil: it has no key for it.
	Config func(Service) *tls.Config
	// Admit returns why the machine with a key may not call a service. The key of another program is "".
	Admit func(ctx context.Context, key string, s Service) error
	// Refused is called for each connection that Admit has refused, or that has shown no key.
	Refused func(remote net.Addr, s Service, err error)
}

// An Endpoint is one machine's end of all its tunnels, those that it opens and those that it accepts.
type Endpoint struct {
	o Options

	mu       sync.Mutex // guards what follows
	open     map[*Conn]struct{}
	unproved []net.Conn // sockets in their handshake, the oldest first
	queues   map[Service]*queue
	near     map[site]bool
}

// New returns an Endpoint. It starts nothing.
func New(o Options) *Endpoint {
	return &Endpoint{o: o, open: map[*Conn]struct{}{}, queues: map[Service]*queue{}, near: map[site]bool{}}
}

// A Conn is a connection through a tunnel. A write may take [StallAfter], whatever its deadline is.
type Conn struct {
	*Stream
	endpoint *Endpoint
	tcp      net.Conn
	service  Service
	key      string
	isClient bool
	isFar    bool
	sampled  socketInfo // at the last [Endpoint.Sample]
}

// Key returns the fingerprint of the machine at the other end.
func (c *Conn) Key() string { return c.key }

// Socket returns the TCP connection, so that a server can see that its client has left. It must not be read or written.
func (c *Conn) Socket() net.Conn { return c.tcp }

// errRefused is what a client reads from a machine that has not admitted it. In TLS 1.3 its own handshake is over by then.
var errRefused = errors.New("the other machine refuses this one: check with weir machines that both are listed")

// Read implements [net.Conn].
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Stream.Read(p)
	if isAlert(err) {
		err = &net.OpError{Op: "dial", Net: "tcp", Addr: c.RemoteAddr(), Err: errRefused}
	}
	return n, err
}

// isAlert reports whether the other end has sent an alert, for which crypto/tls has no type.
func isAlert(err error) bool {
	if err == nil {
		return false
	}
	e, ok := errors.AsType[*net.OpError](err)
	return ok && e.Op == "remote error"
}

// Close implements [net.Conn].
func (c *Conn) Close() error {
	c.endpoint.mu.Lock()
	delete(c.endpoint.open, c)
	c.endpoint.mu.Unlock()
	return c.Stream.Close()
}

// track lists a connection whose handshake is over.
func (e *Endpoint) track(c *Conn) {
	e.fitToDistance(c)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.open[c] = struct{}{}
}

// Disconnect closes the connections from and to the machines for which revoked returns true, but for those of [Unnamed].
func (e *Endpoint) Disconnect(revoked func(key string) bool) {
	var all []*Conn
	e.mu.Lock()
	for c := range e.open {
		if c.service != Unnamed && revoked(c.key) {
			all = append(all, c)
		}
	}
	e.mu.Unlock()
	for _, c := range all {
		_ = c.Close() // its user sees that
	}
}

// A Route leads to one service of one machine. The zero Route says that a client connects without a tunnel.
type Route struct {
	From    *Endpoint
	Address string // host:port of the other machine's endpoint
	Key     string // the fingerprint of that machine
	Service Service
}

// A Router returns how a client reaches a listener that it knows as host:port, or why it must not.
type Router func(ctx context.Context, address string) (Route, error)

// Direct is the [Router] of a machine without tunnels.
func Direct(context.Context, string) (Route, error) { return Route{}, nil }

// IsDirect reports whether r is the zero Route.
func (r Route) IsDirect() bool { return r.From == nil }

// Why a handshake fails at a port that accepts connections.
var (
	errOtherKey   = errors.New("another machine responds there than the service lists")
	errNotOffered = errors.New("the machine does not offer that now")
	errNoTunnel   = errors.New("another program listens there")
)

// Open makes the handshake on a socket that is connected to r.Address. After an error the socket is closed.
func (r Route) Open(ctx context.Context, socket net.Conn) (net.Conn, error) {
	config := r.From.o.Config(r.Service).Clone()
	config.NextProtos = []string{string(r.Service)}
	config.InsecureSkipVerify = true // no authority vouches for a machine: VerifyConnection decides
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if OtherEnd(&s) != r.Key || s.NegotiatedProtocol != string(r.Service) {
			return errOtherKey
		}
		return nil
	}
	c := &Conn{Stream: NewStream(socket, tls.Client, config), endpoint: r.From, tcp: socket, service: r.Service, key: r.Key, isClient: true}
	if err := c.TLS.HandshakeContext(ctx); err != nil {
		_ = socket.Close() // the handshake's error says more
		return nil, &net.OpError{Op: "dial", Net: "tcp", Addr: socket.RemoteAddr(), Err: fmt.Errorf("%s: %w", r.Service, explain(err))}
	}
	r.From.track(c)
	return c, nil
}

// Identify returns the key that the endpoint behind a socket shows for a service, and closes the socket; "": it is none. The
// key is not proved, and the other end learns nothing of this machine.
func Identify(ctx context.Context, socket net.Conn, s Service) (key string) {
	defer socket.Close()
	config := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{string(s)}, InsecureSkipVerify: true,
		VerifyConnection: func(state tls.ConnectionState) error {
			key = OtherEnd(&state)
			return errOtherKey
		}}
	_ = tls.Client(socket, config).HandshakeContext(ctx) // it always fails
	return key
}

// explain replaces the errors of crypto/tls, which clients would take for a mistake in the certificates of their config.
func explain(err error) error {
	switch {
	case isAlert(err):
		return errNotOffered
	case strings.HasPrefix(err.Error(), "tls: "):
		return errNoTunnel
	}
	return err
}

// A DialFunc opens a TCP connection.
type DialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// Dial returns a function that connects by dial, and through a tunnel where there is one.
func (route Router) Dial(dial DialFunc) DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		r, err := route(ctx, address)
		if err != nil {
			return nil, err
		}
		if r.IsDirect() {
			return dial(ctx, network, address)
		}
		socket, err := dial(ctx, network, r.Address)
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
		defer cancel()
		return r.Open(ctx, socket)
	}
}
