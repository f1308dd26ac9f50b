package node

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"

	"weir/internal/transport/web"
	"weir/node/admin"
	"weir/node/config"
	"weir/node/listen"
	"weir/origin"
	"weir/origin/link"
)

// pairPart is what an origin has as one of a pair, which it becomes at its start or by a reload. As a [web.Handler] it
// sends requests to the other origin.
type pairPart struct {
	slot    *slot
	handler web.Handler             // responds to the other origin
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

// Serve implements [web.Handler].
func (p *pairPart) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if now := p.current.Load(); now != nil {
		return now.link.Serve(ctx, req)
	}
	return nil, errNoPeer
}

// isPaired reports whether the origin is one of a pair now.
func (b *originNode) isPaired() bool { return b.live.get().Peer.On() }

// peerResponds reports whether the origin is one of a pair whose other origin is not known to be away.
func (b *originNode) peerResponds() bool {
	return b.isPaired() && b.origin.PeerStatus().State != origin.PeerAway
}

// peer returns how the origin reaches the other one of its pair; nil: it is alone.
func (b *originNode) peer(cfg *config.Peer) *origin.Peer {
	if !cfg.On() {
		return nil
	}
	peer := &origin.Peer{Client: &b.pair, Shared: append(slices.Clip(b.shared), &b.demand)}
	if b.o.toPeer != nil {
		peer.Client = b.o.toPeer(peer.Client)
	}
	return peer
}

// servePeer serves the other origin of a pair, if there is one, and has readiness wait for the catch-up.
func (b *originNode) servePeer(cfg *config.Peer) error {
	b.pair.slot = b.life.reserve("pair")
	b.pair.handler = b.shareHealthWithPeer(b.origin.PeerHandler())
	b.liveAddrs = append(b.liveAddrs, func(a *Addrs) {
		switch now := b.pair.current.Load(); {
		case now == nil:
		case b.isBehindEdge():
			a.OriginPeer = now.addr
		default:
			a.Peers = now.addr
		}
	})
	if !cfg.On() {
		return nil
	}
	b.state.caughtUp.Store(new(func() bool { return b.origin.PeerStatus().Ready }))
	return applyNow(func(c *changes) error { return b.prepareLink(c, cfg) })
}

// preparePair gets ready what a reload changes of the pair: it forms, ends, or gets other addresses or keys.
func (b *originNode) preparePair(c *changes, old, new *config.Peer) error {
	switch {
	case slices.Equal(old.Origins, new.Origins) && slices.Equal(old.Keys, new.Keys), !old.On() && !new.On():
		return nil
	case !old.On():
		return b.prepareLink(c, new)
	case !new.On():
		c.add(b.unpair, nil)
		b.pair.slot.prepare(c) // which stays empty
		return nil
	}
	apply, err := b.pair.current.Load().link.Prepare(linkSettings(new))
	if err == nil {
		c.add(apply, nil)
	}
	return err
}

// prepareLink gets the link to the other origin ready, and the listener for it.
func (b *originNode) prepareLink(c *changes, cfg *config.Peer) (err error) {
	next := new(pairing)
	c.add(func() { // before the listener serves
		b.pair.current.Store(next)
		b.origin.Pair(*b.peer(cfg))
	}, nil)
	life := b.pair.slot.prepare(c)
	if next.link, err = link.New(link.Options{Settings: linkSettings(cfg), Log: b.log, Registerer: b.o.Registry}); err != nil {
		return err
	}
	life.onStop("peer link", func(context.Context) error { next.link.Close(); return nil })
	ln, err := openSocket(life, listen.Options{Key: "peer.listen", Address: cfg.Listen, Log: b.log})
	if err != nil {
		return err
	}
	next.addr = ln.Addr()
	s, err := next.link.NewServer(b.pair.handler)
	if err != nil {
		return err
	}
	life.serve("peer listener", ln)
	life.background("viewers of the other origin", func(ctx context.Context) error { return b.demand.FollowPeer(ctx, b.origin) })
	return ln.Replace(s)
}

// unpair has the origin go on alone.
func (b *originNode) unpair() {
	b.origin.Unpair()
	b.pair.current.Store(nil)
	b.pair.ranAlone.Store(true)
	if b.fleet == nil {
		b.encryption.Policy.Learn() // the other origin's config file no longer counts
	}
}

func linkSettings(cfg *config.Peer) link.Settings {
	return link.Settings{Origins: cfg.Origins, Keys: cfg.Keys}
}

// peerStatus adds how the origin stands with the other one of its pair. A peer that is away leaves it ready.
func (b *originNode) peerStatus(s admin.Status) admin.Status {
	now := b.pair.current.Load()
	if now == nil {
		return s
	}
	peer := b.origin.PeerStatus()
	s.Peer = &admin.PeerStatus{State: string(peer.State), Since: peer.Since, Behind: append([]string{}, peer.Behind...)}
	if peer.State == origin.PeerAway {
		warning := "the other origin is away, so this one has no backup"
		if err := now.link.Failure(); err != nil {
			warning += ": " + err.Error()
		}
		s.Warnings = append(s.Warnings, warning)
	}
	s.Warnings = slices.Concat(s.Warnings, now.link.Warnings(), peer.Warnings, b.transcoder.Warnings())
	return s
}
