package link

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/transport/tunnel"
)

const (
	// maxHandshakes is how many connections may be unproved at once. The next one displaces the oldest, so that idle
	// strangers cannot keep the peer out.
	maxHandshakes = 512
	// warnFor is how long a refused key is shown. The other origin tries several times a second.
	warnFor = 5 * time.Second
)

// A gate lets only the other origin's connections through to the server.
type gate struct {
	identity *identity
	log      *slog.Logger
	advice   advice
	faults   faultlog.Log

	mu        sync.Mutex   // guards what follows
	unproved  []*gatedConn // the oldest first
	proved    map[*gatedConn]tls.ConnectionState
	refused   string // the host of the last origin with another key
	refusedAt time.Time
}

// An advice is what a gate logs of a connection that has another key, and of one from another program.
type advice struct{ key, stranger string }

var (
	pairAdvice = advice{"connection refused: it comes from an origin with another key; give both origins the same peer.key_file",
		"connection refused: peer.listen is for the other origin alone; edges and viewers connect to listen, encoders push to ingest.listen"}
	fleetAdvice = advice{"connection refused: it comes from a node with another database, or has peer.origins where peer.listen is meant",
		"connection refused: fleet.listen is for the nodes of the fleet alone; edges and viewers connect to listen, encoders to ingest.listen"}
)

func newGate(id *identity, log *slog.Logger, a advice) *gate {
	return &gate{identity: id, log: log, advice: a, proved: map[*gatedConn]tls.ConnectionState{}}
}

// A gatedConn makes its handshake at the first Read, and reads as empty if that fails.
type gatedConn struct {
	*tunnel.Stream
	admitted func() bool
	forget   func()
}

// enter returns an accepted socket as the server reads it.
func (g *gate) enter(socket net.Conn) net.Conn {
	c := &gatedConn{Stream: tunnel.NewStream(socket, tls.Server, g.identity.config())}
	c.admitted, c.forget = sync.OnceValue(func() bool { return g.admit(c) }), func() { g.forget(c) }
	var oldest *gatedConn
	g.mu.Lock()
	g.unproved = append(g.unproved, c)
	if len(g.unproved) > maxHandshakes {
		oldest = g.unproved[0]
	}
	g.mu.Unlock()
	if oldest != nil {
		_ = oldest.Close() // its handshake fails
	}
	return c
}

// Read implements [net.Conn].
func (c *gatedConn) Read(p []byte) (int, error) {
	if !c.admitted() {
		return 0, io.EOF
	}
	return c.Stream.Read(p)
}

// Close implements [net.Conn].
func (c *gatedConn) Close() error {
	c.forget()
	return c.Stream.Close()
}

func (g *gate) forget(c *gatedConn) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.proved, c)
	g.unproved = slices.DeleteFunc(g.unproved, func(o *gatedConn) bool { return o == c })
}

// admit makes the handshake, and reports whether the other end is the other origin.
func (g *gate) admit(c *gatedConn) bool {
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	err := c.TLS.HandshakeContext(ctx)
	state := c.TLS.ConnectionState()
	if err != nil {
		g.report(host, state.NegotiatedProtocol == protocol, err)
		return false
	}
	if publicKeyOf(state).Equal(g.identity.public) {
		return false // this origin finds out which entry of peer.origins it is
	}
	g.mu.Lock()
	i := slices.Index(g.unproved, c)
	if i >= 0 { // else it was closed
		g.unproved, g.proved[c] = slices.Delete(g.unproved, i, i+1), state
	}
	if g.refused == host {
		g.refused = ""
	}
	g.mu.Unlock()
	return i >= 0 && g.identity.verify(state) == nil // again: closeUnproved may have run before it was listed
}

// report logs a handshake that failed. A client checks the key first, so an origin with another one sends an alert.
func (g *gate) report(host string, isOrigin bool, err error) {
	switch text := err.Error(); { // crypto/tls has no types for most of its errors
	case errors.Is(err, errWrongKey), isOrigin && strings.Contains(text, "tls: bad certificate"):
		g.mu.Lock()
		g.refused, g.refusedAt = host, time.Now()
		g.mu.Unlock()
		g.faults.Any("key").Among(host).Warn(g.log, g.advice.key, "remote", host)
	case errors.Is(err, errNoOrigin), strings.Contains(text, "tls: "):
		g.faults.Any("stranger").Among(host).Warn(g.log, g.advice.stranger, "remote", host)
	default: // a health check, or an attempt that the other origin gave up
		g.log.Debug("connection from another node ended before its handshake", "remote", host, "error", err)
	}
}

// closeUnproved closes the connections that have shown none of the keys in force.
func (g *gate) closeUnproved() {
	var stale []*gatedConn
	g.mu.Lock()
	for c, state := range g.proved {
		if g.identity.verify(state) != nil {
			stale = append(stale, c)
		}
	}
	g.mu.Unlock()
	for _, c := range stale {
		_ = c.Close() // the other end sees that
	}
}

func (g *gate) warnings() problem.List {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.refused == "" || time.Since(g.refusedAt) > warnFor {
		return nil
	}
	return problem.List{problem.Newf(problem.PeerRefused, "",
		"an origin at %s connects with another key: give both origins the same peer.key_file", g.refused)}
}
