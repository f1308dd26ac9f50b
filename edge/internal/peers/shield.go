package peers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// Origin shield: one zone of the cluster can be the shield of the others. Their edges ask the owner of
// the key in the shield zone instead of the origins, which get one request for each object and not one
// from each zone.
//
// An edge either has a shield or belongs to it. One that belongs to it asks only the origins on behalf
// of others, so that no request waits in a circle. Therefore an edge that has a shield refuses to act as
// one: then a wrong configuration cannot cause a loop either.

// askShield asks the owners of the key in the shield zone. It returns neither a response nor an error if
// the origins are to be asked.
func (p *Stage) askShield(ctx context.Context, r *request.Request, req *web.Request) (*web.Response, error) {
	if p.opts.Shield == nil || p.shieldSkipped(r.OwnerKey()) {
		return nil, nil
	}
	req = req.Clone()
	req.Header.Set(request.ShieldField, "1")
	return p.askOwners(ctx, p.opts.Shield, r, req)
}

// errShieldDown ends a pending request to the shield when another one has found the shield unreachable.
var errShieldDown = fmt.Errorf("the shield zone is unreachable: %w", exchange.ErrCancelled)

// shieldSkipped reports whether the circuit breaker of the shield is open.
func (p *Stage) shieldSkipped(key string) bool {
	open, probe := p.shieldBreaker.skip(key)
	if probe {
		go p.probeShield()
	}
	return open
}

// probeShield sends a health check to the shield, and closes the circuit breaker or schedules the next
// check. The checks do not wait for requests: the request that started one would go to an origin
// although the shield is back, and an edge that owns few keys sends one only every few seconds.
func (p *Stage) probeShield() {
	key, ok := p.shieldBreaker.nextProbe()
	switch {
	case !ok:
	case p.shieldAlive(context.Background(), key):
		p.shieldBreaker.reset()
		p.opts.Log.Info("shield zone reachable again")
	default:
		time.AfterFunc(breakerProbeInterval, p.probeShield)
	}
}

// checkShield reports whether the shield may be asked for key. It sends a health check, and opens the
// circuit breaker if that fails. It waits no longer if another request opens the breaker meanwhile.
func (p *Stage) checkShield(ctx context.Context, key string) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer p.shieldBreaker.onOpen(cancel)()
	if p.shieldAlive(ctx, key) {
		return true
	}
	if ctx.Err() != nil {
		return false // cancelled by this edge
	}
	news, probe := p.shieldBreaker.trip(key)
	if news {
		p.opts.Log.Warn("shield zone unreachable, asking the origins directly")
	}
	if probe {
		go p.probeShield()
	}
	return false
}

// shieldAlive sends a health check to the owner of key in the shield zone. If it fails, the edge is not
// reported as failed: it would be skipped for long after its return.
func (p *Stage) shieldAlive(ctx context.Context, key string) bool {
	peer, _ := p.opts.Shield.Owner(key)
	return peer != nil && p.checkAlive(ctx, peer) == nil
}

// shieldRefused logs that a peer has refused to act as the shield of this edge.
func (p *Stage) shieldRefused(peer Peer) error {
	if ok, before := p.quiet.Allow(reasonNoShield, time.Second); ok {
		p.opts.Log.Warn("shield edge skipped, since it has a shield itself: cluster.shield must name the same zone on all edges",
			"peer", peer.Name(), "suppressed", before)
	}
	return ErrNoShield
}

const reasonNoShield = "no_shield"

// ErrNoShield refuses a request to an edge as a shield.
var ErrNoShield = &web.Error{Status: http.StatusMisdirectedRequest, Reason: reasonNoShield,
	Err: errors.New("this edge cannot be a shield, since it has one itself: cluster.shield must name the same zone on all edges")}

// peerKind returns the kind of upstream that a request between edges is for: "shield" or "peer".
func peerKind(req *web.Request) string {
	if req.Header.Has(request.ShieldField) {
		return "shield"
	}
	return "peer"
}
