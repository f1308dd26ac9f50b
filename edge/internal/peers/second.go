package peers

import (
	"context"
	"errors"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// Load shedding between edges. An overloaded owner sends its peers to the second owner of the key,
// before it refuses viewers. That is for media only, since a playlist needs one edge that knows all
// versions. First it refuses objects that it would have to fetch, then also those in its cache. A peer
// that both owners have refused insists, and the first one serves it. So overload never sends edges to
// the origin, which gets at most two requests for an object.
//
// A draining owner also sends its peers to the second owner, but only for objects that it would have to fetch.
const (
	ShedUncachedLevel = 2 // load level from which on objects that are not cached are refused
	ShedCachedLevel   = 4 // load level from which on cached objects are refused, too
)

// ErrOverloaded says that an overloaded peer has refused the request, and that the second owner is to be
// asked.
var ErrOverloaded = errors.New("the peer is overloaded: ask the second owner of the key")

// CountShed counts a peer's request that this edge has refused because of overload.
func (p *Stage) CountShed() { p.metrics.shed.WithLabelValues("refused").Inc() }

// errNoSecond says that no second owner serves the request.
var errNoSecond = errors.New("no second owner serves the request")

// askSecond asks the second owner of the key after first, the owner, refused because of overload. It returns neither a
// response nor an error if the next upstream is to be asked.
func (p *Stage) askSecond(ctx context.Context, of Ring, first Peer, r *request.Request, req *web.Request) (*web.Response, error) {
	second, self := of.Second(r.OwnerKey())
	switch {
	case self && r.Range == nil:
		p.metrics.shed.WithLabelValues("self").Inc()
		return nil, request.ErrBecameOwner // so that one fetch serves all edges that come for the same reason
	case self:
		return nil, nil
	case second == nil || second.Name() == first.Name():
		return nil, errNoSecond
	}
	p.metrics.shed.WithLabelValues("second").Inc()
	whose := func(key string) (Peer, bool) {
		if isOwner(of, second, key) { // the first has drained
			return second, false
		}
		return of.Second(key)
	}
	resp, err := p.askTree(ctx, second, whose, r, req)
	switch {
	case err == nil && serves(r, resp):
		return resp, nil
	case err == nil:
		resp.Close()
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case !notPeersFault(err):
		p.opts.Cluster.Failed(second.Name())
	}
	return nil, errNoSecond
}

// isOwner reports whether a peer is the first owner of a key.
func isOwner(of Ring, peer Peer, key string) bool {
	owner, _ := of.Owner(key)
	return owner != nil && owner.Name() == peer.Name()
}

// insist asks an overloaded owner again, so that it does not refuse. An error of that owner leaves the request to the next
// upstream.
func (p *Stage) insist(ctx context.Context, of Ring, owner Peer, r *request.Request, req *web.Request) (*web.Response, error) {
	p.metrics.shed.WithLabelValues("insisted").Inc()
	req = req.Clone()
	req.Header.Set(request.InsistField, "1")
	resp, err := p.askTree(ctx, owner, of.Owner, r, req)
	if err == nil && !serves(r, resp) {
		resp.Close()
		return nil, ErrOverloaded
	}
	return resp, err
}

// serves reports whether the response of one of the two owners is the one to pass on.
func serves(r *request.Request, resp *web.Response) bool {
	return resp.Status < 500 || r.PeerHeldUntilTimeout(resp)
}
