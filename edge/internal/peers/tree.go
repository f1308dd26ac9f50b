package peers

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"weir/edge/internal/request"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// The tree of a hot object (docs/internals/decisions/caching.md). Every edge asks the owner first. An edge that already
// sends the object to as many others as it may refers the next one to some of those, its relays, and they do the
// same. So only edges that want an object carry it, and an object that few edges want has no tree.
//
// A request states its depth in the tree. At depth 1 it goes to the owner, and deeper ones go to relays.
// A request at depth 0 goes to the owner too, but is never referred, and does not make its sender a relay.
const (
	depthDirect = 0
	depthOwner  = 1
	maxDepth    = 16

	maxRelayAsks = 12 // how many relays one fetch asks before it returns to the owner
)

// A referral is the refusal of an edge that sends the object to no more edges.
type referral struct {
	depth  int      // at which the relays are to be asked
	relays []string // names, the preferred one first
}

func (*referral) Error() string { return "the peer refers to the edges that have the object from it" }

const reasonReferred = "referred"

// treeField returns the value of [request.TreeField]: a depth, then names of edges.
func treeField(depth int, names ...string) string {
	return strconv.Itoa(depth) + " " + strings.Join(names, " ")
}

// parseTreeField is the inverse of treeField. It returns no names if the value is invalid.
func parseTreeField(value string) (depth int, names []string) {
	words := strings.SplitN(value, " ", 1+referredRelays+1)
	depth, err := strconv.Atoi(words[0])
	names = words[1:min(len(words), 1+referredRelays)]
	if err != nil || depth < 0 || depth > maxDepth || slices.ContainsFunc(names, func(s string) bool { return !request.IsNodeName(s) }) {
		return 0, nil
	}
	return depth, names
}

// atDepth returns a copy of req that this edge sends at that depth.
func (p *Stage) atDepth(req *web.Request, depth int) *web.Request {
	req = req.Clone()
	req.Header.Set(request.TreeField, treeField(depth, p.opts.Node))
	return req
}

// askTree asks an owner, and the relays to which it refers. If none of them delivers, the owner has to.
// An error is always the owner's.
//
// Two kinds of edges are never referred, and owners keep room for them. The next owner must not receive
// the object through the edges that will ask it for the rest when the owner dies. An owner in another
// zone would pay a long round trip for the referral.
func (p *Stage) askTree(ctx context.Context, owner Peer, whose func(key string) (Peer, bool), r *request.Request, req *web.Request) (*web.Response, error) {
	if peerKind(req) == "peer" && !p.opts.Cluster.Heir(r.OwnerKey()) {
		resp, err := p.askPeer(ctx, owner, whose, r, p.atDepth(req, depthOwner))
		ref, referred := errors.AsType[*referral](err)
		if !referred {
			return resp, err
		}
		if resp := p.askRelays(ctx, ref, r, req); resp != nil {
			p.metrics.referrals.WithLabelValues("relayed").Inc()
			return resp, nil
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		p.metrics.referrals.WithLabelValues("returned").Inc()
	}
	return p.askPeer(ctx, owner, whose, r, p.atDepth(req, depthDirect))
}

// askRelays follows a referral, and further ones, until a relay responds. It returns nil if none does.
func (p *Stage) askRelays(ctx context.Context, first *referral, r *request.Request, req *web.Request) *web.Response {
	path := []*referral{first}
	for asks := 0; len(path) > 0 && asks < maxRelayAsks && ctx.Err() == nil; {
		ref := path[len(path)-1]
		if len(ref.relays) == 0 {
			path = path[:len(path)-1]
			continue
		}
		relay := p.opts.Cluster.Named(ref.relays[0])
		ref.relays = ref.relays[1:]
		if relay == nil {
			continue
		}
		asks++
		resp, err := p.askRelay(ctx, relay, ref.depth, r, req)
		next, referred := errors.AsType[*referral](err)
		switch {
		case err == nil && p.settles(r, resp):
			return resp
		case err == nil:
			resp.Close()
			return nil // other relays would report the same error
		case referred:
			path = append(path, next)
		case errors.Is(err, ErrOverloaded): // the next relay has to serve: if all refused, the owner would serve all edges
			req = req.Clone()
			req.Header.Set(request.InsistField, "1")
		case ctx.Err() == nil && !errors.Is(err, errCircle) && !notPeersFault(err):
			p.opts.Cluster.Failed(relay.Name())
			p.opts.Sender.Failover("peer")
			p.opts.Log.Debug("relay failed", "peer", relay.Name(), "path", redact.Path(r.Path), "error", err)
			if errors.Is(err, request.ErrTimeout) {
				return nil // no time is left for another relay
			}
		}
	}
	return nil
}

// askRelay sends a request to one relay.
func (p *Stage) askRelay(ctx context.Context, relay Peer, depth int, r *request.Request, req *web.Request) (*web.Response, error) {
	done, ok := p.waits.begin(r.OwnerKey(), wait{depth: depth, own: true})
	if !ok {
		return nil, errCircle
	}
	defer done()
	alive := func(string) (Peer, bool) { return p.opts.Cluster.Named(relay.Name()), false }
	return p.askPeer(ctx, relay, alive, r, p.atDepth(req, depth))
}

var errCircle = errors.New("the relay could be waiting for this edge")
