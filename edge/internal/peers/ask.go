package peers

import (
	"context"
	"errors"
	"math"
	"net/http"
	"sync/atomic"
	"time"

	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// askOwners asks the edge of a ring that owns the key, and if that is unreachable its successor. It
// returns neither a response nor an error if the next upstream is to be asked.
func (p *Stage) askOwners(ctx context.Context, of Ring, r *request.Request, req *web.Request) (*web.Response, error) {
	who, silent := peerKind(req), false
	for range 3 {
		peer, self := of.Owner(r.OwnerKey())
		if self || peer == nil {
			return nil, nil
		}
		asked := time.Now()
		resp, err := p.askTree(ctx, peer, of.Owner, r, req)
		if errors.Is(err, ErrOverloaded) && !isOwner(of, peer, r.OwnerKey()) {
			continue // this edge has heard of its drain meanwhile, so the second owner is now the first
		}
		if errors.Is(err, ErrOverloaded) {
			if resp, err := p.askSecond(ctx, of, peer, r, req); !errors.Is(err, errNoSecond) {
				return resp, err
			}
			resp, err = p.insist(ctx, of, peer, r, req)
		}
		switch {
		case err == nil && p.settles(r, resp):
			return resp, nil
		case err == nil: // it could not get the object, but another upstream may have it
			resp.Close()
			p.opts.Sender.Failover(who)
			return nil, nil
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case errors.Is(err, request.ErrOwnerChanged):
			continue
		case notPeersFault(err):
			p.opts.Sender.Failover(who)
			return nil, nil
		}
		p.opts.Cluster.Failed(peer.Name())
		p.opts.Sender.Failover(who)
		p.opts.Log.Debug("peer failed", "peer", peer.Name(), "path", redact.Path(r.Path), "error", err)
		switch {
		case errors.Is(err, request.ErrTimeout) && r.Blocking:
			return nil, err // no time is left for any other upstream
		case errors.Is(err, request.ErrPeerSilent) && who == "peer" && !silent:
			silent = true // the next owner has its turn: else each edge that waited would request the object from an origin
		case errors.Is(err, request.ErrTimeout), errors.Is(err, request.ErrPeerSilent) && !r.Blocking && who == "peer":
			return nil, nil // no time is left for another peer
		case who == "shield" && time.Since(asked) >= p.opts.HopTimeout/2 && !p.checkShield(ctx, r.OwnerKey()):
			return nil, context.Cause(ctx) // no time is left for another edge that may be as silent
		}
	}
	return nil, nil
}

// settles reports whether a peer's response ends the fetch, so that no other upstream is asked.
func (p *Stage) settles(r *request.Request, resp *web.Response) bool {
	return r.Range != nil || p.isFinal(resp) || r.PeerHeldUntilTimeout(resp) || resp.Get(request.BehindField) != "" || time.Since(r.Started) >= p.opts.Timeouts.Head
}

// askPeer sends a request to one peer. If the peer has missed a purge, it is sent the purge, and the
// request again.
func (p *Stage) askPeer(ctx context.Context, peer Peer, whose func(key string) (Peer, bool), r *request.Request, req *web.Request) (*web.Response, error) {
	resp, err := p.askPeerOnce(ctx, peer, whose, r, req)
	if !errors.Is(err, errMissedPurges) {
		return resp, err
	}
	if err := p.opts.Ledger.Catch(ctx, peer.Name()); err != nil {
		p.opts.Log.Debug("purges could not be sent to a peer", "peer", peer.Name(), "error", err)
		return nil, errMissedPurges
	}
	return p.askPeerOnce(ctx, peer, whose, r, req)
}

// askPeerOnce sends a request to one peer. The peer may take as long as the origin that it asks, and a
// little longer, so that the peer is the first to notice when an origin is too slow. If the peer were
// treated as failed for that, the edges would separate just when the origin is slow, and each would ask
// it for everything. While the request is pending, the peer has to answer health checks, and with a
// blocking request to remain the owner of the key according to whose.
func (p *Stage) askPeerOnce(ctx context.Context, peer Peer, whose func(key string) (Peer, bool), r *request.Request, req *web.Request) (*web.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	o, who := &p.opts, peerKind(req)
	patience := o.Timeouts.Of(r) + o.HopTimeout
	if o.Shield != nil && who == "peer" && !r.Blocking {
		patience += 2 * o.HopTimeout // it may have to find out first that the shield is down
	}
	var answered func() bool
	if r.Blocking {
		looked := time.Now()
		answered = poll(min(ownerCheckInterval, o.HopTimeout/2), cancel, func() error {
			if err := p.checkOwner(ctx, r, peer, whose); err != nil || time.Since(looked) < o.HopTimeout/2 {
				return err
			}
			looked = time.Now()
			return p.checkAlive(ctx, peer)
		})
	} else {
		answered = poll(o.HopTimeout/2, cancel, func() error { return p.checkAlive(ctx, peer) })
	}
	sent := p.withPurgeVersion(req)
	resp, err := p.send(ctx, cancel, peer, who, sent, patience)
	if !answered() && err == nil {
		resp.Close()
		err = request.ErrOwnerChanged
	}
	if err == nil && missesPurges(resp) {
		resp.Close()
		return nil, errMissedPurges
	}
	if err == nil && (resp.Get(request.NodeField) == "" || resp.Get(request.RefusedField) != "") {
		resp.Close()
		err = ErrNotPeer
		switch {
		case resp.Get(request.RefusedField) == request.ReasonBusy:
			err = ErrOverloaded
		case resp.Get(request.RefusedField) == reasonReferred:
			depth, relays := parseTreeField(resp.Get(request.TreeField))
			err = &referral{depth, relays}
		case resp.Get(request.RefusedField) == reasonNoShield:
			err = p.shieldRefused(peer)
		case resp.Status == http.StatusRequestHeaderFieldsTooLarge:
			err = errHeaderTooLong
		}
	}
	if err != nil {
		return nil, err
	}
	return p.fromPeer(resp, peer, r, req), nil
}

// send is [exchange.Sender.Send]. A request to the shield ends when the circuit breaker opens: it need
// not find out again what another request has found, perhaps one that the same viewer has waited for.
func (p *Stage) send(ctx context.Context, cancel context.CancelCauseFunc, peer Peer, who string, req *web.Request, patience time.Duration) (*web.Response, error) {
	if who != "shield" {
		return p.opts.Sender.Send(ctx, cancel, peer, who, req, patience)
	}
	stop := p.shieldBreaker.onOpen(func() { cancel(errShieldDown) })
	resp, err := p.opts.Sender.Send(ctx, cancel, peer, who, req, patience)
	if !stop() && err == nil {
		resp.Close()
		return nil, errShieldDown
	}
	return resp, err
}

// ownerCheckInterval is how often an edge that waits for a peer checks whether that peer still owns the
// key: the peer may have died silently.
const ownerCheckInterval = 500 * time.Millisecond

// poll calls check periodically, and cancels with the error that it returns. The caller ends that by
// answered, which reports false if the request was cancelled before.
func poll(pause time.Duration, cancel context.CancelCauseFunc, check func() error) (answered func() bool) {
	var over atomic.Bool // the goroutine that sets it has decided
	var timer *time.Timer
	timer = time.AfterFunc(math.MaxInt64, func() {
		err := check()
		switch {
		case over.Load():
		case err == nil:
			timer.Reset(pause)
		case over.CompareAndSwap(false, true):
			cancel(err)
		}
	})
	timer.Reset(pause) // only now, since the function reads timer
	return func() bool {
		timer.Stop()
		return over.CompareAndSwap(false, true)
	}
}

// checkOwner returns [request.ErrOwnerChanged] if the peer does not own the key any more. A dead owner takes its keys back
// for each trial, so a new owner has to pass a health check before a request leaves for it.
func (p *Stage) checkOwner(ctx context.Context, r *request.Request, peer Peer, whose func(key string) (Peer, bool)) error {
	now, self := whose(r.OwnerKey())
	switch {
	case self || now == nil:
		return request.ErrOwnerChanged
	case now.Name() == peer.Name():
		return nil
	case p.checkAlive(ctx, now) == nil:
		return request.ErrOwnerChanged
	case ctx.Err() == nil:
		p.opts.Cluster.Failed(now.Name())
	}
	return nil
}

// checkAlive is a health check: it returns an error if the peer does not respond to OPTIONS.
func (p *Stage) checkAlive(ctx context.Context, peer Peer) error {
	ctx, cancel := context.WithTimeout(ctx, p.opts.HopTimeout/2)
	defer cancel()
	resp, err := peer.Serve(ctx, &web.Request{Method: http.MethodOptions, Path: "/"})
	switch {
	case web.ReasonOf(err) == request.ReasonPool:
		return nil // no connection was free: that says nothing about the peer
	case err != nil:
		return request.ErrPeerSilent
	}
	resp.Close()
	if resp.Get(request.NodeField) == "" {
		return ErrNotPeer
	}
	return nil
}

// isFinal reports whether a peer's response is that of an origin, and not to be replaced by asking
// another upstream. An HLS origin responds with 5xx while it starts, or if it knows less than others;
// with QueryAll the error of an origin is a response like any other. A response of the peer itself,
// because it reached no origin, has no Cache-Status.
func (p *Stage) isFinal(resp *web.Response) bool {
	switch resp.Status {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return p.opts.QueryAll && resp.Joined("Cache-Status") != ""
	}
	return resp.Status < 500 || p.opts.QueryAll
}

// notPeersFault reports whether an error of askPeer is no reason to treat the peer as failed.
func notPeersFault(err error) bool {
	return web.ReasonOf(err) == request.ReasonPool || // it was not asked: no connection was free
		errors.Is(err, request.ErrOwnerChanged) || errors.Is(err, ErrOverloaded) ||
		errors.Is(err, errShieldDown) || // another request has failed, not this one
		errors.Is(err, errMissedPurges) || // it has not received a purge
		errors.Is(err, errHeaderTooLong) // else viewers could make peers fail by sending long headers
}

var ErrNotPeer = errors.New("no edge of this cluster responds at the peer's address, or it refused this edge")

// errHeaderTooLong says that a request exceeds limits.header of the peer, though not that of this edge.
var errHeaderTooLong = errors.New("the request header exceeds the peer's limits.header")

// fromPeer is resumable for the response of a peer, which counts as failed if it cuts the body short.
func (p *Stage) fromPeer(resp *web.Response, peer Peer, r *request.Request, req *web.Request) *web.Response {
	if h, ok := resp.Body.(*exchange.UpstreamBody); ok {
		h.OnCut = func(ctx context.Context, why error) { p.bodyCut(ctx, peer, why) }
	}
	resp = p.resumable(resp, r, req)
	if s, ok := resp.Body.(*resumableBody); ok {
		s.peer = peer
	}
	return resp
}

// bodyCut handles a body that a peer has cut short. If the peer does not answer a health check any more,
// it counts as failed. Otherwise it probably passes on what its own upstream did: treating it as failed
// would separate the edges because of an origin that cuts bodies, and each edge would ask that origin. A
// peer whose body stalled counts as failed in any case.
func (p *Stage) bodyCut(ctx context.Context, peer Peer, why error) {
	if errors.Is(why, request.ErrPeerSilent) || web.StatusOf(why) == http.StatusGatewayTimeout || p.checkAlive(ctx, peer) != nil && ctx.Err() == nil {
		p.opts.Cluster.Failed(peer.Name())
	}
}
