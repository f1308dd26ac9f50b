package originnode

import (
	"context"
	"log/slog"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/protocol/profile"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/secrets"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/encryption"
	"weir/node/operations/admin"
	"weir/node/operations/storemove"
	"weir/node/system/listen"
	"weir/node/titles/channels"
	"weir/origin"
	"weir/origin/link"
	"weir/origin/profiles"
)

// A pairLink forms and ends a pair, at the origin's start or by a reload, and runs the listener for the other origin.
type pairLink struct {
	pairOptions
	log      *slog.Logger
	registry prometheus.Registerer
	slot     *lifecycle.Slot
	sockets  *listen.Sockets

	transport *membership.Transport // nil: the node is no weir serve
}

type pairOptions struct {
	client     *peers.Pair
	replica    replication
	handler    web.Handler // responds to the other origin
	channels   *liveChannels
	encryption *titleEncryption
}

// A replication is what the origins of a pair keep the same, and by which client.
type replication struct {
	client web.Handler
	shared []origin.Shared
	wrap   func(web.Handler) web.Handler // [Options.ToPeer]
}

// peer returns how the origin reaches the other one of its pair; nil: it is alone.
func (r replication) peer(cfg *config.Peer) *origin.Peer {
	if !cfg.On() {
		return nil
	}
	peer := &origin.Peer{Client: r.client, Shared: slices.Clone(r.shared)}
	if r.wrap != nil {
		peer.Client = r.wrap(peer.Client)
	}
	return peer
}

// openPairLink serves the other origin of a pair, if there is one.
func openPairLink(env *partEnv, cfg *config.Peer, o pairOptions) (*pairLink, error) {
	p := &pairLink{pairOptions: o, log: env.log, registry: env.registry, slot: env.life.Reserve("pair"), sockets: env.sockets, transport: env.transport}
	if !cfg.On() {
		return p, nil
	}
	return p, reload.ApplyNow(func(c *reload.Changes) error { return p.prepareLink(c, cfg) })
}

// prepare gets ready what a reload changes of the pair: it forms, ends, or gets other addresses or keys.
func (p *pairLink) prepare(c *reload.Changes, old, new *config.Peer) error {
	switch {
	case slices.Equal(old.Origins, new.Origins) && slices.Equal(old.Keys, new.Keys), !old.On() && !new.On():
		return nil
	case !old.On():
		return p.prepareLink(c, new)
	case !new.On():
		c.Add(p.unpair, nil)
		p.slot.Prepare(c) // which stays empty
		return nil
	}
	apply, err := p.client.Connection().Link.Prepare(linkSettings(new))
	if err == nil {
		c.Add(apply, nil)
	}
	return err
}

// prepareLink gets the link to the other origin ready, and the listener for it.
func (p *pairLink) prepareLink(c *reload.Changes, cfg *config.Peer) (err error) {
	next := new(peers.Connection)
	c.Add(func() { // before the listener serves
		p.client.Connect(next)
		p.channels.origin.Pair(*p.replica.peer(cfg))
	}, nil)
	life := p.slot.Prepare(c)
	next.Link, err = link.New(link.Options{Settings: linkSettings(cfg), Log: p.log, Registerer: p.registry, Router: p.transport.Router(membership.Pair)})
	if err != nil {
		return err
	}
	life.OnStop("peer link", func(context.Context) error { next.Link.Close(); return nil })
	ln, err := listeners.OpenPort(life, listen.Options{Key: "peer.listen", Address: cfg.Listen, Sockets: p.sockets, Log: p.log}, listeners.TunnelOf(p.transport, membership.Pair))
	if err != nil {
		return err
	}
	next.Addr = ln.Addr()
	life.Serve("peer listener", ln)
	life.Background("viewers of the other origin", p.channels.followPeer)
	return ln.Replace(func(bool) (listen.Server, error) { return next.Link.NewServer(p.handler) })
}

// unpair has the origin go on alone.
func (p *pairLink) unpair() {
	p.channels.origin.Unpair()
	p.client.Disconnect()
	p.encryption.forgetPeer()
}

func linkSettings(cfg *config.Peer) link.Settings {
	return link.Settings{Origins: cfg.Origins, Keys: cfg.Keys}
}

// status adds how the origin stands with the other one of its pair. A peer that is away leaves it ready.
func (p *pairLink) status(s admin.Status) admin.Status {
	now := p.client.Connection()
	if now == nil {
		return s
	}
	peer := p.client.Status()
	s.Peer = &admin.PeerStatus{State: string(peer.State), Since: peer.Since, Behind: append([]string{}, peer.Behind...)}
	if peer.State == origin.PeerAway {
		warning := "the other origin is away, so this one has no backup"
		if err := now.Link.Failure(); err != nil {
			warning += ": " + err.Error()
		}
		s.Problems = append(s.Problems, problem.New(problem.PeerAway, "", warning))
	}
	s.Problems = slices.Concat(s.Problems, now.Link.Warnings(), peer.Warnings, p.channels.transcoder.Warnings())
	return s
}

// A pairRouter passes each request of the other origin to the part that it is for.
type pairRouter struct {
	machine, secrets, encryption, mover, preview web.Handler

	profiles *profiles.Server // nil: the origin has no subscribers
	origin   web.Handler      // takes all other paths
}

// Serve implements [web.Handler].
func (r *pairRouter) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	switch {
	case req.Path == admin.PeerMachinePath:
		return r.machine.Serve(ctx, req)
	case req.Path == secrets.PeerPath:
		return r.secrets.Serve(ctx, req)
	case encryption.IsPeerPath(req.Path):
		return r.encryption.Serve(ctx, req)
	case req.Path == storemove.PeerPath:
		return r.mover.Serve(ctx, req)
	case req.Path == channels.PeerPreviewPath:
		return r.preview.Serve(ctx, req)
	case req.Path == profile.Path && r.profiles != nil:
		return r.profiles.PeerHandler().Serve(ctx, req)
	}
	return r.origin.Serve(ctx, req)
}
