package link

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

// A Server serves the other origin.
type Server struct {
	gate *gate
	http *wire.Net
}

// NewServer returns the server that passes the other origin's requests to h. A request's body reaches h as it
// arrives. The context of a request without a body ends when the other origin cancels it.
func (l *Link) NewServer(h web.Handler) (*Server, error) {
	return newServer(l.gate, h, "peers", l.opts.Registerer)
}

func newServer(g *gate, h web.Handler, name string, reg prometheus.Registerer) (*Server, error) {
	s, err := wire.NewNet(wire.NetOptions{
		Handler: h, Name: name, Log: g.log.With("listener", name), Registerer: reg, Vital: true,
		MaxConns: 4*maxRequests + maxHandshakes, MaxHeader: maxHeader, MaxBody: maxBody,
		// The client closes idle connections first, also spare ones that it has never used.
		HeaderTimeout: 2 * keepIdle, IdleTimeout: 2 * keepIdle,
		ProgressTimeout: stallAfter, WriteStall: stallAfter,
	})
	return &Server{g, s}, err
}

// Serve accepts connections from ln until Shutdown, which makes it return nil.
func (s *Server) Serve(ln net.Listener) error { return s.http.Serve(gatedListener{ln, s.gate}) }

// shutdownWithin is how long requests under way may delay a stop: the origin publishes no more by then.
const shutdownWithin = 250 * time.Millisecond

// Shutdown stops accepting, and closes all connections: those with a request under way after a moment.
func (s *Server) Shutdown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, shutdownWithin)
	defer cancel()
	if err := s.http.Shutdown(ctx); !errors.Is(err, ctx.Err()) {
		return err
	}
	return nil // the other origin repeats what was cut off, when this one is back
}

type gatedListener struct {
	net.Listener
	gate *gate
}

// Accept implements [net.Listener].
func (l gatedListener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	if _, admitted := socket.(*tunnel.Conn); admitted {
		return socket, nil
	}
	return l.gate.enter(socket), nil
}
