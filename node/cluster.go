package node

import (
	"cmp"
	"context"
	"sync/atomic"

	"weir/edge"
	"weir/edge/acme"
	"weir/edge/cluster"
	"weir/edge/members"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/operations/admin"
	"weir/node/system/listen"
)

// clusterPart is what an edge has as a member of a cluster, which it becomes at its start or by a reload.
type clusterPart struct {
	gossipSlot, peersSlot *slot

	peerSocket atomic.Pointer[listen.Port]           // nil: the edge is alone
	peers      *limitedPort                          // likewise; only reloads use it
	steering   atomic.Pointer[edge.Steering]         // nil: the edge does not steer players
	table      atomic.Pointer[members.SteeringTable] // nil: the edge is alone
}

// openCluster makes the edge a member of its cluster, if there is one.
func (e *edgeNode) openCluster(cfg *config.Edge) error {
	e.gossipSlot = e.life.reserve("cluster")
	e.liveAddrs = append(e.liveAddrs, func(a *Addrs) {
		if c := e.seat.Cluster(); c != nil {
			a.Gossip, a.Peers = c.Addr(), e.peerSocket.Load().Addr()
		}
	})
	if !cfg.Cluster.On() {
		return nil
	}
	return applyNow(func(c *changes) error {
		_, _, err := e.prepareGossip(c, cfg)
		return err
	})
}

// servePeers serves the other edges, if there is a cluster.
func (e *edgeNode) servePeers(cfg *config.Edge) error {
	e.peersSlot = e.life.reserve("services for the cluster")
	if !cfg.Cluster.On() {
		return nil
	}
	if e.expectsRevocations() {
		e.life.onStart(e.revoker.AwaitFirst) // before the listeners for viewers
	}
	return applyNow(func(c *changes) error { return e.preparePeers(c, cfg, e.seat.Cluster(), e.peerSocket.Load()) })
}

// expectsRevocations reports whether the edge checks tokens or subscribers, and joins others that may have shut some out.
func (e *edgeNode) expectsRevocations() bool {
	return len(e.o.Config.Cluster.Join) > 0 && (e.needsTokens() || e.o.Config.Subscribers.On())
}

// prepareCluster gets ready what a reload changes of the cluster: a lone edge becomes a member, or a member gets other addresses.
func (e *edgeNode) prepareCluster(c *changes, cfg *config.Edge) error {
	if member := e.seat.Cluster(); member != nil {
		c.add(func() { e.updateMember(member, &cfg.Cluster) }, nil)
		return nil
	}
	if !cfg.Cluster.On() {
		return nil
	}
	member, ln, err := e.prepareGossip(c, cfg)
	if err != nil {
		return err
	}
	if err := member.Listen(); err != nil { // a port that is taken must refuse the reload, and not stop the node
		return err
	}
	if e.state.Draining() {
		_ = member.Drain(0) // it fails only to inform other members
	}
	return e.preparePeers(c, cfg, member, ln)
}

// updateMember puts a member's seeds and its own addresses in force. The config has checked them as the cluster does.
func (e *edgeNode) updateMember(member *cluster.Cluster, cfg *config.Cluster) {
	member.SetSeeds(cfg.Join)
	if err := member.SetAdvertised(cfg.Advertise, cmp.Or(cfg.AdvertisePeers, e.peerSocket.Load().Addr())); err != nil {
		e.log.Error("the edge's new addresses cannot be used: the previous ones stay in force", "error", err)
	}
}

// prepareGossip returns the edge's membership, and the socket for the other edges.
func (e *edgeNode) prepareGossip(c *changes, cfg *config.Edge) (*cluster.Cluster, *listen.Port, error) {
	life := e.gossipSlot.prepare(c)
	ln, err := openPort(life, listen.Options{Key: "cluster.peers", Address: cfg.Cluster.Peers, Sockets: e.sockets, Log: e.log}, tunnelOf(e.transport, membership.Peers))
	if err != nil {
		return nil, nil, err
	}
	metrics := tentativeMetrics(e.registry)
	o := e.clusterOptions(cfg, ln.Addr())
	o.Registerer = metrics
	member, err := cluster.New(o)
	if err != nil {
		return nil, nil, err
	}
	life.background("gossip", member.Run)
	life.onStopBounded("ledger and peers", member.Close) // it saves which purges were applied, and a disk may hang
	c.add(func() {
		e.peerSocket.Store(ln)
		e.seat.Take(member)
	}, metrics.Undo)
	return member, ln, nil
}

func (e *edgeNode) clusterOptions(cfg *config.Edge, peers string) cluster.Options {
	c := &cfg.Cluster
	secret, accept := clusterSecrets(c)
	o := cluster.Options{
		Name: e.name, Bind: c.Bind, Advertise: c.Advertise, PeerAddr: cmp.Or(c.AdvertisePeers, peers),
		Join: c.Join, StateDir: c.StateDir, Secret: secret, Accept: accept,
		Public: cfg.Steering.Public, Zone: c.Zone, Shield: c.Shield, Weight: c.Weight, Ramp: c.Ramp,
		Ready: func() bool { // to own keys; not called before Run
			up, _ := e.edge.OriginsUp()
			return e.state.Ready() && up > 0
		},
		Dial:        e.dialer.dialPeer,
		ApplyRecord: e.records.apply,
		LostRecords: e.records.lost,
		LedgerState: e.purges.LedgerState(),
		Log:         e.log,
	}
	if cfg.Cache.Disk.Dir != "" {
		o.SaveLedger = e.purges.SaveLedger
	}
	return o
}

// preparePeers gets ready what the edge does together with the other edges, and the listener that they use.
func (e *edgeNode) preparePeers(c *changes, cfg *config.Edge, member *cluster.Cluster, ln *listen.Port) error {
	life := e.peersSlot.prepare(c)
	table, steering := e.openSteering(life, cfg, member)
	life.background("revocations of others", func(ctx context.Context) error { return e.revoker.Pull(ctx, member) })
	server := wire.FastOptions{
		Handler: e.peerHandler(), Name: "peers", Log: e.log.With("listener", "peers"), Registerer: e.registry,
		Meter: &e.meter, AnyPath: true, Vital: true,
		MaxHeader: web.MaxPath, // more than a viewer may send: another edge encodes the viewer's path, and adds a proof of membership
	}
	peers, err := servePort(life, ln, edgeLimits(cfg), func(bool) wire.FastOptions { return server })
	c.add(func() {
		e.peers = peers
		e.steering.Store(steering)
		e.table.Store(table)
	}, nil)
	return err
}

func (e *edgeNode) peerHandler() *peerHandler {
	h := &peerHandler{verify: e.seat.Verify, objects: e.edge.PeerHandler(), drain: admin.PeerDrain(e.changeDrain), revocations: e.revoker, sessions: e.sessions, streams: e.streams, census: e.census}
	h.machine, h.secrets = e.peerMachine(), e.peerSecrets()
	h.history = admin.PeerHistory(e.name, e.changes, e.links)
	if e.profiles != nil {
		h.logins = e.profiles.PeerHandler()
	}
	h.acme = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) { // not called before Run
		orders := e.orders()
		if orders == nil {
			return nil, acme.ErrOff
		}
		return orders.Serve(ctx, req)
	})
	return h
}

// leaveCluster informs the other edges that this one stops.
func (e *edgeNode) leaveCluster(context.Context) error {
	member := e.seat.Cluster()
	if member == nil {
		return nil
	}
	if err := member.Leave(leaveTimeout); err != nil {
		e.log.Warn("no other edge knows yet that this one leaves: they notice within seconds that it is gone", "error", err)
	}
	return nil
}

// alivePeers returns the other edges in all zones, without those that are lost. The edge must be in a cluster.
func (e *edgeNode) alivePeers() (peers []cluster.Peer) {
	member := e.seat.Cluster()
	for _, m := range member.Members() {
		if p := member.Peer(m.Name); p != nil && m.State != cluster.Lost {
			peers = append(peers, p)
		}
	}
	return peers
}

// setClusterSecrets puts the cluster's secrets in force. The config has checked them as the cluster
// does; a member starts or stops using any only by a restart.
func (e *edgeNode) setClusterSecrets(c *config.Cluster) {
	member := e.seat.Cluster()
	if member == nil || c.Secret == "" {
		return
	}
	secret, accept := clusterSecrets(c)
	if err := member.SetSecrets(append([][]byte{secret}, accept...)); err != nil {
		e.log.Error("the cluster's new secrets cannot be used: the previous ones stay in force", "error", err)
	}
}
