package node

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

// A peerClient sends requests to the other origin of a pair, and knows how that origin is. Every origin has one, since
// a reload can give it a peer.
type peerClient struct {
	config  func() *config.Origin // in force
	status  func() origin.PeerStatus
	current atomic.Pointer[pairing] // nil: the origin is alone

	// ranAlone says that the origin has had no peer at some time since its start. It then waits for no peer's records.
	ranAlone atomic.Bool
}

// A pairing is the connection to one other origin.
type pairing struct {
	link *link.Link
	addr string // of peer.listen
}

var errNoPeer = errors.New("this origin has no peer (peer.origins)")

// newPeerClient returns a client without a connection. It does not call status yet.
func newPeerClient(inForce func() *config.Origin, status func() origin.PeerStatus) *peerClient {
	p := &peerClient{config: inForce, status: status}
	p.ranAlone.Store(!p.isPaired())
	return p
}

// Serve implements [web.Handler].
func (p *peerClient) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if now := p.current.Load(); now != nil {
		return now.link.Serve(ctx, req)
	}
	return nil, errNoPeer
}

// connect sends all further requests over a link.
func (p *peerClient) connect(to *pairing) { p.current.Store(to) }

// disconnect has the origin go on alone.
func (p *peerClient) disconnect() {
	p.current.Store(nil)
	p.ranAlone.Store(true)
}

// connection returns the one in force; nil: the origin is alone.
func (p *peerClient) connection() *pairing { return p.current.Load() }

// hasRunAlone reports whether the origin has had no peer at some time since its start.
func (p *peerClient) hasRunAlone() bool { return p.ranAlone.Load() }

// isPaired reports whether the origin is one of a pair now.
func (p *peerClient) isPaired() bool { return p.config().Peer.On() }

// responds reports whether the origin is one of a pair whose other origin is not known to be away.
func (p *peerClient) responds() bool { return p.isPaired() && p.status().State != origin.PeerAway }

// reachable returns the other origin by its name, unless it is away, which is a warning already.
func (p *peerClient) reachable() map[string]web.Handler {
	if !p.responds() {
		return nil
	}
	return map[string]web.Handler{admin.PeerName: p}
}

// neighbours returns the other origin for the exchange of secrets.
func (p *peerClient) neighbours() map[string]secrets.Neighbour {
	if !p.isPaired() {
		return nil
	}
	if p.status().State == origin.PeerAway {
		return map[string]secrets.Neighbour{admin.PeerName: secrets.Away()}
	}
	return map[string]secrets.Neighbour{admin.PeerName: secrets.Peer(p)}
}
