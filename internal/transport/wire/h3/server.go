// Package h3 serves a [weir/internal/transport/web.Handler] over HTTP/3 (RFC 9114), by quic-go.
//
// It promises what the adapters of [weir/internal/transport/wire] promise, and passes their suite: a body is sent
// while it grows, an aborted one resets its stream, a Body is closed exactly once, and a client that is
// too slow loses that stream and no other. It accepts no request before the handshake is complete (no
// 0-RTT), so none can be replayed, and it charges an address only for connections that came from there.
package h3

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"weir/internal/base/faultlog"
	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// Options configures a [Server].
type Options struct {
	Handler    web.Handler           // required
	Config     func() *tls.Config    // required; asked at each handshake, so that certificates can change
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered
	Name       string                // value of the metrics' label "listener"

	Limits  Limits
	AnyPath bool           // paths are read by web.ParsePath instead of web.CleanPath: the Handler hands them on
	AltSvc  string         // the Alt-Svc field of every response; "": none
	Gate    Gate           // asked about each connection; nil: all pass
	Meter   *adapter.Meter // measures what goes out; nil: nobody looks

	youth time.Duration // for tests. 0: the constant
}

// A Gate bounds the connections of each address.
type Gate interface {
	Enter(netip.Addr) bool // counts a connection, or refuses it
	Leave(netip.Addr)      // once for each that was counted
}

// A Server serves one UDP socket.
type Server struct {
	o           Options
	calls       adapter.Calls
	settings    atomic.Pointer[settings]
	connLimiter connLimiter
	metrics     *metrics
	faults      faultlog.Log
	uploaded    atomic.Int64 // bytes of requests' bodies that the handlers of open exchanges have read

	draining context.Context // done when Shutdown has begun
	drain    context.CancelFunc
	cut      context.Context // done when Shutdown waits no longer
	cutOff   context.CancelFunc

	mu        sync.Mutex      // guards transport, and orders Serve and Shutdown
	transport *quic.Transport // nil: not served yet
	running   sync.WaitGroup  // Serve and the connections
}

// New returns a Server. It starts nothing.
func New(o Options) (*Server, error) {
	if o.Handler == nil || o.Config == nil {
		return nil, errors.New("h3.Options: Handler and Config are required")
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &Server{o: o, calls: adapter.Calls{Handler: o.Handler}, metrics: newMetrics(o.Registerer, o.Name)}
	s.connLimiter = connLimiter{gate: o.Gate, limits: func() *Limits { return &s.settings.Load().Limits }, log: o.Log, metrics: s.metrics}
	commit, err := s.Prepare(o.Limits)
	if err != nil {
		return nil, err
	}
	commit()
	s.draining, s.drain = context.WithCancel(context.Background())
	s.cut, s.cutOff = context.WithCancel(context.Background())
	return s, nil
}

// Prepare checks other limits. What it returns puts them in force without closing a connection: for the
// next request, and MaxHeader, IdleTimeout and Streams for the next connection.
func (s *Server) Prepare(l Limits) (commit func(), err error) {
	next, err := newSettings(l, &s.o)
	if err != nil {
		return nil, err
	}
	return func() { s.settings.Store(next) }, nil
}

// Serve accepts connections on socket until Shutdown, which makes it return nil. The caller closes
// socket after Shutdown has returned: connections that drain still use it.
func (s *Server) Serve(socket net.PacketConn) error {
	ln, err := s.listen(socket)
	if ln == nil {
		return err
	}
	defer s.running.Done()
	for {
		qc, err := ln.Accept(s.draining)
		if err != nil {
			_ = ln.Close() // refuses the handshakes under way
			s.serveQueued(ln)
			if s.draining.Err() != nil {
				return nil
			}
			return fmt.Errorf("accept QUIC connections: %w", err)
		}
		s.running.Go(func() { s.serve(qc) })
	}
}

// listen returns nil and no error after Shutdown.
func (s *Server) listen(socket net.PacketConn) (*quic.Listener, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		return nil, nil
	}
	s.transport = &quic.Transport{Conn: socket, ConnectionIDLength: 8, VerifySourceAddress: s.connLimiter.mustValidate, ConnContext: s.connLimiter.beginHandshake}
	ln, err := s.transport.Listen(
		&tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			c := s.o.Config().Clone()
			c.NextProtos, c.MinVersion = []string{http3.NextProtoH3}, tls.VersionTLS13
			return c, nil
		}},
		&quic.Config{GetConfigForClient: func(*quic.ClientInfo) (*quic.Config, error) { return s.settings.Load().quic(), nil }})
	if err != nil {
		return nil, fmt.Errorf("listen for QUIC: %w", err)
	}
	s.running.Add(1)
	return ln, nil
}

// serveQueued serves the connections that a closed listener still holds. Their handshakes are complete, so their
// first requests are on the way.
func (s *Server) serveQueued(ln *quic.Listener) {
	for {
		qc, err := ln.Accept(context.Background())
		if err != nil {
			return
		}
		s.running.Go(func() { s.serve(qc) })
	}
}

// serve serves a connection whose handshake is complete, if there is room for it.
func (s *Server) serve(qc *quic.Conn) {
	if !s.connLimiter.admit(qc.Context()) {
		closeWith(qc, http3.ErrCodeExcessiveLoad)
		return
	}
	newConn(s, qc).serve()
}

// Shutdown stops accepting, tells clients to send no more requests (GOAWAY) and waits for the exchanges
// under way. When ctx is done before they are, it ends their contexts with [adapter.ErrShutdown], closes
// their connections and returns ctx's error. A new connection has up to 2 s for its first request before GOAWAY.
func (s *Server) Shutdown(ctx context.Context) (err error) {
	s.mu.Lock()
	s.drain()
	transport := s.transport
	s.mu.Unlock()
	if transport == nil {
		return nil
	}
	done := make(chan struct{})
	go func() { s.running.Wait(); close(done) }()
	select {
	case <-done:
	case <-ctx.Done():
		err = ctx.Err()
		s.cutOff()
		select {
		case <-done:
		case <-time.After(time.Second): // a handler that ignores its context does not hold up the node's end
		}
	}
	return errors.Join(err, transport.Close())
}

func closeWith(qc *quic.Conn, code http3.ErrCode) {
	_ = qc.CloseWithError(quic.ApplicationErrorCode(code), "")
}
