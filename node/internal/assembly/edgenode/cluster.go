package edgenode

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
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/lifecycle"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/operations/admin"
	"weir/node/system/listen"
)

// clusterPart is what an edge has as a member of a cluster, which it becomes at its start or by a reload.
type clusterPart struct {
	gossipSlot, peersSlot *lifecycle.Slot

	peerSocket atomic.Pointer[listen.Port]           // nil: the edge is alone
	peers      *listeners.Port                       // likewise; only reloads use it
	steering   atomic.Pointer[edge.Steering]         // nil: the edge does not steer players
	table      atomic.Pointer[members.SteeringTable] // nil: the edge is alone
}

// openCluster makes the edge a member of its cluster, if there is one.
func (e *Part) openCluster(cfg *config.Edge) error {
	e.gossipSlot = e.Life.Reserve("cluster")
	e.DynamicAddrs = append(e.DynamicAddrs, func(a *core.Addrs) {
		if c := e.Seat.Cluster(); c != nil {
			a.Gossip, a.Peers = c.Addr(), e.peerSocket.Load().Addr()
		}
	})
	if !cfg.Cluster.On() {
		return nil
	}
	return reload.ApplyNow(func(c *reload.Changes) error {
		_, _, err := e.prepareGossip(c, cfg)
		return err
	})
}

// servePeers serves the other edges, if there is a cluster.
func (e *Part) servePeers(cfg *config.Edge) error {
	e.peersSlot = e.Life.Reserve("services for the cluster")
	if !cfg.Cluster.On() {
		return nil
	}
	if e.expectsRevocations() {
		e.Life.OnStart(e.revoker.AwaitFirst) // before the listeners for viewers
	}
	return reload.ApplyNow(func(c *reload.Changes) error { return e.preparePeers(c, cfg, e.Seat.Cluster(), e.peerSocket.Load()) })
}

// expectsRevocations reports whether the edge checks tokens or subscribers, and joins others that may have shut some out.
func (e *Part) expectsRevocations() bool {
	return len(e.o.Config.Cluster.Join) > 0 && (e.needsTokens() || e.o.Config.Subscribers.On())
}

// prepareCluster gets ready what a reload changes of the cluster: a lone edge becomes a member, or a member gets other addresses.
func (e *Part) prepareCluster(c *reload.Changes, cfg *config.Edge) error {
	if member := e.Seat.Cluster(); member != nil {
		c.Add(func() { e.updateMember(member, &cfg.Cluster) }, nil)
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
	if e.State.Draining() {
		_ = member.Drain(0) // it fails only to inform other members
	}
	return e.preparePeers(c, cfg, member, ln)
}

// updateMember puts a member's seeds and its own addresses in force. The config has checked them as the cluster does.
func (e *Part) updateMember(member *cluster.Cluster, cfg *config.Cluster) {
	member.SetSeeds(cfg.Join)
	if err := member.SetAdvertised(cfg.Advertise, cmp.Or(cfg.AdvertisePeers, e.peerSocket.Load().Addr())); err != nil {
		e.Log.Error("the edge's new addresses cannot be used: the previous ones stay in force", "error", err)
	}
}

// prepareGossip returns the edge's membership, and the socket for the other edges.
func (e *Part) prepareGossip(c *reload.Changes, cfg *config.Edge) (*cluster.Cluster, *listen.Port, error) {
	life := e.gossipSlot.Prepare(c)
	ln, err := listeners.OpenPort(life, listen.Options{Key: "cluster.peers", Address: cfg.Cluster.Peers, Sockets: e.Sockets, Log: e.Log}, listeners.TunnelOf(e.Transport, membership.Peers))
	if err != nil {
		return nil, nil, err
	}
	metrics := tentativeMetrics(e.Registry)
	o := e.clusterOptions(cfg, ln.Addr())
	o.Registerer = metrics
	member, err := cluster.New(o)
	if err != nil {
		return nil, nil, err
	}
	life.Background("gossip", member.Run)
	life.OnStopBounded("ledger and peers", member.Close) // it saves which purges were applied, and a disk may hang
	c.Add(func() {
		e.peerSocket.Store(ln)
		e.Seat.Take(member)
	}, metrics.Undo)
	return member, ln, nil
}

func (e *Part) clusterOptions(cfg *config.Edge, peers string) cluster.Options {
	c := &cfg.Cluster
	secret, accept := clusterSecrets(c)
	o := cluster.Options{
		Name: e.Name, Bind: c.Bind, Advertise: c.Advertise, PeerAddr: cmp.Or(c.AdvertisePeers, peers),
		Join: c.Join, StateDir: c.StateDir, Secret: secret, Accept: accept,
		Public: cfg.Steering.Public, Zone: c.Zone, Shield: c.Shield, Weight: c.Weight, Ramp: c.Ramp,
		Ready: func() bool { // to own keys; not called before Run
			up, _ := e.edge.OriginsUp()
			return e.State.Ready() && up > 0
		},
		Dial:        e.dialer.dialPeer,
		ApplyRecord: e.records.apply,
		LostRecords: e.records.lost,
		LedgerState: e.purges.LedgerState(),
		Log:         e.Log,
	}
	if cfg.Cache.Disk.Dir != "" {
		o.SaveLedger = e.purges.SaveLedger
	}
	return o
}

// preparePeers gets ready what the edge does together with the other edges, and the listener that they use.
func (e *Part) preparePeers(c *reload.Changes, cfg *config.Edge, member *cluster.Cluster, ln *listen.Port) error {
	life := e.peersSlot.Prepare(c)
	table, steering := e.openSteering(life, cfg, member)
	life.Background("revocations of others", func(ctx context.Context) error { return e.revoker.Pull(ctx, member) })
	server := wire.FastOptions{
		Handler: e.peerHandler(), Name: "peers", Log: e.Log.With("listener", "peers"), Registerer: e.Registry,
		Meter: &e.meter, AnyPath: true, Vital: true,
		MaxHeader: web.MaxPath, // more than a viewer may send: another edge encodes the viewer's path, and adds a proof of membership
	}
	peers, err := listeners.ServePort(life, ln, listeners.EdgeLimits(cfg), func(bool) wire.FastOptions { return server })
	c.Add(func() {
		e.peers = peers
		e.steering.Store(steering)
		e.table.Store(table)
	}, nil)
	return err
}

func (e *Part) peerHandler() *peerHandler {
	h := &peerHandler{verify: e.Seat.Verify, objects: e.edge.PeerHandler(), drain: admin.PeerDrain(e.changeDrain), revocations: e.revoker, sessions: e.sessions, streams: e.streams, census: e.census}
	h.machine, h.secrets = e.PeerMachine(), e.PeerSecrets()
	h.history = admin.PeerHistory(e.Name, e.changes, e.links)
	if e.profiles != nil {
		h.logins = e.profiles.PeerHandler()
	}
	h.acme = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) { // not called before Run
		orders := e.acmeManager()
		if orders == nil {
			return nil, acme.ErrOff
		}
		return orders.Serve(ctx, req)
	})
	return h
}

// LeaveCluster informs the other edges that this one stops.
func (e *Part) LeaveCluster(context.Context) error {
	member := e.Seat.Cluster()
	if member == nil {
		return nil
	}
	if err := member.Leave(leaveTimeout); err != nil {
		e.Log.Warn("no other edge knows yet that this one leaves: they notice within seconds that it is gone", "error", err)
	}
	return nil
}

// alivePeers returns the other edges in all zones, without those that are lost. The edge must be in a cluster.
func (e *Part) alivePeers() (peers []cluster.Peer) {
	member := e.Seat.Cluster()
	for _, m := range member.Members() {
		if p := member.Peer(m.Name); p != nil && m.State != cluster.Lost {
			peers = append(peers, p)
		}
	}
	return peers
}

// setClusterSecrets puts the cluster's secrets in force. The config has checked them as the cluster
// does; a member starts or stops using any only by a restart.
func (e *Part) setClusterSecrets(c *config.Cluster) {
	member := e.Seat.Cluster()
	if member == nil || c.Secret == "" {
		return
	}
	secret, accept := clusterSecrets(c)
	if err := member.SetSecrets(append([][]byte{secret}, accept...)); err != nil {
		e.Log.Error("the cluster's new secrets cannot be used: the previous ones stay in force", "error", err)
	}
}
