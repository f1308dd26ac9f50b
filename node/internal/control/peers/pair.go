package peers

import (
	"context"
	"errors"
	"sync/atomic"

	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/operations/admin"
	"weir/origin"
	"weir/origin/link"
)

// A Pair sends requests to the other origin of a pair, and knows how that origin is. Every origin has one, since
// a reload can give it a peer.
type Pair struct {
	config  func() *config.Origin // in force
	Status  func() origin.PeerStatus
	current atomic.Pointer[Connection] // nil: the origin is alone

	// ranAlone says that the origin has had no peer at some time since its start. It then waits for no peer's records.
	ranAlone atomic.Bool
}

// A Connection is the connection to one other origin.
type Connection struct {
	Link *link.Link
	Addr string // of peer.listen
}

var errNoPeer = errors.New("this origin has no peer (peer.origins)")

// NewPair returns a client without a connection. It does not call status yet.
func NewPair(inForce func() *config.Origin, status func() origin.PeerStatus) *Pair {
	p := &Pair{config: inForce, Status: status}
	p.ranAlone.Store(!p.IsPaired())
	return p
}

// Serve implements [web.Handler].
func (p *Pair) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if now := p.current.Load(); now != nil {
		return now.Link.Serve(ctx, req)
	}
	return nil, errNoPeer
}

// Connect sends all further requests over a link.
func (p *Pair) Connect(to *Connection) { p.current.Store(to) }

// Disconnect has the origin go on alone.
func (p *Pair) Disconnect() {
	p.current.Store(nil)
	p.ranAlone.Store(true)
}

// Connection returns the one in force; nil: the origin is alone.
func (p *Pair) Connection() *Connection { return p.current.Load() }

// HasRunAlone reports whether the origin has had no peer at some time since its start.
func (p *Pair) HasRunAlone() bool { return p.ranAlone.Load() }

// IsPaired reports whether the origin is one of a pair now.
func (p *Pair) IsPaired() bool { return p.config().Peer.On() }

// Responds reports whether the origin is one of a pair whose other origin is not known to be away.
func (p *Pair) Responds() bool { return p.IsPaired() && p.Status().State != origin.PeerAway }

// Reachable returns the other origin by its name, unless it is away, which is a warning already.
func (p *Pair) Reachable() map[string]web.Handler {
	if !p.Responds() {
		return nil
	}
	return map[string]web.Handler{admin.PeerName: p}
}

// Neighbours returns the other origin for the exchange of secrets.
func (p *Pair) Neighbours() map[string]secrets.Neighbour {
	if !p.IsPaired() {
		return nil
	}
	if p.Status().State == origin.PeerAway {
		return map[string]secrets.Neighbour{admin.PeerName: secrets.Away()}
	}
	return map[string]secrets.Neighbour{admin.PeerName: secrets.Peer(p)}
}
