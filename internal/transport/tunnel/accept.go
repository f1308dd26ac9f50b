package tunnel

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/outside"
)

const (
	handshakeTimeout = 4 * time.Second
	// maxHandshakes is how many connections may be unproved at once. The next one displaces the oldest, so that idle
	// strangers cannot keep a machine out.
	maxHandshakes = 2048
	// acceptTimeout is how long a connection waits for a service that has a listener, but does not accept yet.
	acceptTimeout = 10 * time.Second
)

// ErrNoKey is why a client is refused that has made no handshake with a key.
var ErrNoKey = errors.New("it is no machine of weir")

// Serve passes the connections of ln to the listeners of their services, until ln is closed. Those that it has passed
// on stay open.
func (e *Endpoint) Serve(ln net.Listener) {
	var handshakes sync.WaitGroup
	defer handshakes.Wait()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for pause := time.Duration(0); ; {
		socket, err := ln.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // such as too many open files, which the node's other listeners report
			pause = backoff.Next(pause, 5*time.Millisecond, time.Second)
			time.Sleep(pause)
			continue
		}
		pause = 0
		if outside.IsClosed() { // production's machines may know its address
			_ = socket.Close()
			continue
		}
		e.enter(socket)
		handshakes.Go(func() { e.accept(ctx, socket) })
	}
}

// enter lists a socket as unproved.
func (e *Endpoint) enter(socket net.Conn) {
	var oldest net.Conn
	e.mu.Lock()
	e.unproved = append(e.unproved, socket)
	if len(e.unproved) > maxHandshakes {
		oldest = e.unproved[0]
		e.unproved = slices.Delete(e.unproved, 0, 1)
	}
	e.mu.Unlock()
	if oldest != nil {
		_ = oldest.Close() // its handshake fails
	}
}

func (e *Endpoint) leave(socket net.Conn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unproved = slices.DeleteFunc(e.unproved, func(other net.Conn) bool { return other == socket })
}

// accept makes the handshake of one socket, and passes the connection on or closes it.
func (e *Endpoint) accept(ctx context.Context, socket net.Conn) {
	c, err := e.handshake(ctx, socket)
	e.leave(socket)
	if err != nil {
		_ = socket.Close() // the client reports that
		return
	}
	e.track(c)
	// Disconnect may have run since the handshake, and before the connection was listed.
	if e.o.Admit(ctx, c.key, c.service) != nil || !e.deliver(ctx, c) {
		_ = c.Close()
	}
}

func (e *Endpoint) handshake(ctx context.Context, socket net.Conn) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	c := &Conn{endpoint: e, tcp: socket}
	var refusal error
	verify := func(s tls.ConnectionState) error {
		c.key = OtherEnd(&s)
		refusal = e.o.Admit(ctx, c.key, c.service)
		return refusal
	}
	choose := func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c.service = serviceOf(hello)
		config := e.o.Config(c.service)
		if config == nil {
			return nil, ErrNoKey
		}
		if e.queue(c.service) == nil {
			return nil, errNotOffered
		}
		config = config.Clone()
		config.VerifyConnection = verify
		if c.service != Unnamed {
			config.NextProtos = []string{string(c.service)}
		}
		return config, nil
	}
	c.Stream = NewStream(socket, tls.Server, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: choose})
	err := c.TLS.HandshakeContext(ctx)
	switch {
	case refusal != nil:
		e.o.Refused(socket.RemoteAddr(), c.service, refusal)
	case err == nil:
	case strings.HasPrefix(err.Error(), "tls: "), errors.Is(err, ErrNoKey):
		e.o.Refused(socket.RemoteAddr(), c.service, ErrNoKey)
	}
	return c, err // the other failures are those of health checks, and of clients that have given up
}

// servicePrefix begins the name of each service but [Unnamed].
const servicePrefix = "weir/"

func serviceOf(hello *tls.ClientHelloInfo) Service {
	for _, name := range hello.SupportedProtos {
		if strings.HasPrefix(name, servicePrefix) {
			return Service(name)
		}
	}
	return Unnamed
}

// deliver reports whether a listener has taken a connection.
func (e *Endpoint) deliver(ctx context.Context, c *Conn) bool {
	q := e.queue(c.service)
	if q == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, acceptTimeout)
	defer cancel()
	select {
	case q.conns <- c:
		return true
	case <-q.ended:
	case <-ctx.Done():
	}
	return false
}

// A queue passes the connections of one service to its listeners. It has two while one server replaces another.
type queue struct {
	conns     chan net.Conn
	ended     chan struct{} // closed with its last listener
	listeners int           // guarded by Endpoint.mu
}

// queue returns that of a service; nil: the service has no listener.
func (e *Endpoint) queue(s Service) *queue {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.queues[s]
}

// Listen returns a listener whose connections are each a [*Conn]. The name of a service begins with "weir/". While a
// service has no listener, its clients fail at once, as they do at a closed port.
func (e *Endpoint) Listen(s Service) net.Listener {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.queues[s] == nil {
		e.queues[s] = &queue{conns: make(chan net.Conn), ended: make(chan struct{})}
	}
	e.queues[s].listeners++
	return &listener{endpoint: e, service: s, queue: e.queues[s], closed: make(chan struct{})}
}

type listener struct {
	endpoint *Endpoint
	service  Service
	queue    *queue
	closed   chan struct{}
	closing  sync.Once
}

// Accept implements [net.Listener].
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.queue.conns:
		return c, nil
	case <-l.closed:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: net.ErrClosed}
	}
}

// Close implements [net.Listener].
func (l *listener) Close() error {
	l.closing.Do(func() {
		close(l.closed)
		l.endpoint.mu.Lock()
		defer l.endpoint.mu.Unlock()
		l.queue.listeners--
		if l.queue.listeners == 0 {
			close(l.queue.ended)
			delete(l.endpoint.queues, l.service)
		}
	})
	return nil
}

// Addr implements [net.Listener].
func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }
