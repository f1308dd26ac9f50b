// Package link connects the two origins of a pair, and the nodes of a fleet: HTTP/1.1 over TLS 1.3, on connections that are kept.
// Between joined machines a tunnel takes the place of the link's own TLS, and of the shared key.
//
// It promises that only a process with the shared key gets requests or responses, whatever the clocks say; that an origin
// never takes itself for its peer; that connections which died in a partition do not delay the peer's return; and
// that a wrong key or address gives a warning with the config key to change.
package link

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/transport/dns"
	"weir/internal/transport/tunnel"
	"weir/internal/transport/web"
)

// Settings are what a reload may change.
type Settings struct {
	Origins []string // host:port of the other origin, or of both
	Keys    []string // any key that both origins have will do
}

// Options configures a [Link].
type Options struct {
	Settings
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: metrics are kept but not registered

	// Router may lead connections through a tunnel. nil: none does.
	Router tunnel.Router
	// Dial opens a TCP connection to a host and port. nil: by the system.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Bounds that both ends know.
const (
	maxRequests = 2048 // at once, and as many blocking ones again
	maxHeader   = 64 << 10
	maxBody     = 1 << 62 // in effect none: a live stream is one body, and other handlers have bounds of their own
	keepIdle    = time.Minute
	stallAfter  = tunnel.StallAfter // a body that makes no progress is cut
)

// A Link is one origin's end. As a [web.Handler] it sends requests to the other origin, and its [Server] answers
// those of the other origin.
type Link struct {
	opts     Options
	identity *identity
	dialer   *dialer
	client   *client
	gate     *gate
}

// New returns a Link. It connects to nothing yet.
func New(o Options) (*Link, error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	if o.Dial == nil {
		o.Dial = dns.Dial(dialTimeout)
	}
	if o.Router == nil {
		o.Router = tunnel.Direct
	}
	id, err := newIdentity()
	if err != nil {
		return nil, err
	}
	l := &Link{opts: o, identity: id, dialer: newDialer(id, o.Dial, o.Router, o.Log), gate: newGate(id, o.Log, pairAdvice)}
	if l.client, err = newClient(l.dialer.dial); err != nil {
		return nil, err
	}
	apply, err := l.Prepare(o.Settings)
	if err != nil {
		return nil, err
	}
	apply()
	return l, nil
}

// Prepare returns a function that puts s in force. Requests under way go on, but for those of an origin that has
// shown none of the new keys.
func (l *Link) Prepare(s Settings) (apply func(), err error) {
	if len(s.Origins) < 1 || len(s.Origins) > 2 {
		return nil, fmt.Errorf("peer.origins: %d origins are named: allowed are the other origin, or both", len(s.Origins))
	}
	if len(s.Keys) == 0 || slices.Contains(s.Keys, "") {
		return nil, errors.New("peer.key_file: the origins of a pair need a key")
	}
	c, err := l.identity.certify(s.Keys)
	if err != nil {
		return nil, fmt.Errorf("peer.key_file: %w", err)
	}
	return func() {
		l.identity.current.Store(c)
		l.dialer.setOrigins(s.Origins)
		l.client.upstream.Renew() // new connections show the new keys, so that the peer may drop the old ones
		l.gate.closeUnproved()
	}, nil
}

// Serve implements [web.Handler]: it sends a request to the other origin. It streams both bodies, and does not read
// the request's after it has returned. Requests with Blocks have connections of their own.
func (l *Link) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	return l.client.Serve(ctx, req)
}

// Warnings returns what is wrong with the keys or the addresses. A peer that is merely away is not among them.
func (l *Link) Warnings() problem.List { return slices.Concat(l.dialer.warnings(), l.gate.warnings()) }

// Failure returns why the last connection to the other origin could not be made; nil: it was.
func (l *Link) Failure() error { return l.dialer.lastFailure() }

// Close closes the connections to the other origin; those in use close at the end of their request.
func (l *Link) Close() {
	l.dialer.close()
	l.client.upstream.Close()
}
