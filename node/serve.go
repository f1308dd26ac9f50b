package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/transport/handover"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/secrets"
	"weir/node/operations/admin"
)

// A PartError says which part of a node of [NewServe] could not be made.
type PartError struct {
	Part string // origin or edge, as in the config
	Err  error
}

func (e *PartError) Error() string { return e.Part + ": " + e.Err.Error() }
func (e *PartError) Unwrap() error { return e.Err }

// NewServe assembles an origin and an edge in one node, and opens its listeners; Run serves them. The config must come
// from [config.LoadServe]. The edge starts after the origin, and stops before it. A machine that has joined as an edge or
// an encoder has only that part.
func NewServe(o Options[config.Serve]) (*Node, error) {
	if c := o.Config; c != nil {
		o.state = c.State
		switch c.Role() {
		case api.PartEdge:
			return newJoined(o, func(c *config.Serve) *config.Edge { return &c.Edge }, NewEdge)
		case api.PartEncoder:
			return newJoined(o, func(c *config.Serve) *config.Origin { return &c.Origin }, NewEncoder)
		}
	}
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := n.assembleServe(&o); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// assembleServe makes the origin and the edge of a weir serve. After an error the caller closes n.
func (n *Node) assembleServe(o *Options[config.Serve]) (err error) {
	if err := n.core.openAdmin(o.Config.Edge.Admin.Listen); err != nil {
		return &PartError{Part: "edge", Err: err}
	}
	n.core.secrets.ledger, err = secrets.OpenLedger(&o.Config.Origin, &o.Config.Edge)
	if err != nil {
		return err
	}
	read := o.Config
	layers := openLayers(n, o, false)
	s, err := newServeNode(n.core, serveNodeOptions{Config: read, Loaded: layers.loaded,
		PrepareRestart: func(ctx context.Context) error { return n.prepareRestart(ctx, o.Reread) }})
	if err != nil {
		return err
	}
	n.origin, n.edge = s.origin, s.edge
	return layers.govern(n, s, s.role())
}

// serveNodeOptions configure the origin and the edge of one node.
type serveNodeOptions struct {
	Config         *config.Serve
	Loaded         func() *config.Serve        // returns the config with the service's settings as they are now
	PrepareRestart func(context.Context) error // for a move into a database
}

// serveNode joins the origin and the edge of one node.
type serveNode struct {
	*coreNode
	origin *originNode
	edge   *edgeNode
	outer  outerListener

	sync.Mutex                              // held during a reload
	current    atomic.Pointer[config.Serve] // as it was read last; its parts have the keys that are in force
}

// A localEdge is what an origin knows of the edge in its node.
type localEdge struct {
	config         func() *config.Edge // in force
	tls            func() *tls.Config  // of its viewers
	checkDomain    func(now, next config.Domain) error
	knowsCountries func() bool
}

// attachEdge gives the origin the edge of its node, before that runs.
func (b *originNode) attachEdge(e localEdge) {
	b.lineup.Edge = e.config
	b.edge.bind(&e)
}

// outerServer returns the place for a further listener like the origin's own, and the options of that one's server.
func (b *originNode) outerServer() (*slot, wire.FastOptions) {
	return b.delivery.outerSlot, b.delivery.server
}

// asMember returns what the node's member needs of the origin. The caller adds what only it knows.
func (b *originNode) asMember() *membership.Origin {
	o := &membership.Origin{Records: b.records.store, Sync: b.records.sync, Publishers: &b.publishers,
		Operators: b.admin.accounts, LacksMedia: b.titles.LacksMedia, InSync: b.records.isInSync}
	if b.others.Fleet != nil {
		o.Fleet = b.others.Fleet
	}
	return o
}

// newServeNode makes the parts of an origin and of an edge in n. After an error the caller closes n.
func newServeNode(n *coreNode, o serveNodeOptions) (_ *serveNode, err error) {
	s, bodies := &serveNode{coreNode: n}, new(handover.Table)
	s.outer.isSeparate = o.Config.Origin.Listen == config.PrivateListen || s.transport.IsJoined()
	s.origin, err = newOriginNode(n, originNodeOptions{Config: &o.Config.Origin, handover: bodies, private: s.outer.isSeparate,
		prepareRestart: o.PrepareRestart})
	if err != nil {
		return nil, &PartError{"origin", err}
	}
	cfg := o.Loaded() // with the settings in the origin's records
	s.current.Store(cfg)
	a := &s.addrs
	a.Origin, a.OriginTLS = a.Viewers, a.ViewersTLS
	a.Viewers, a.ViewersTLS = "", ""
	if err := s.openOuterListener(&cfg.Origin); err != nil {
		return nil, &PartError{"origin", err}
	}
	s.life.onStart(s.origin.placeChannels)

	s.edge, err = newEdgeNode(n, edgeNodeOptions{Config: s.edgeConfig(cfg), records: s.origin.parts().Records, handover: bodies})
	if err != nil {
		return nil, &PartError{"edge", err}
	}
	edge := s.edge.parts()
	s.origin.attachEdge(localEdge{config: s.edge.inForce().get, checkDomain: edge.CheckDomain, knowsCountries: edge.Countries.Loaded,
		tls: func() *tls.Config { return edge.Viewers.certificates.Config() }})
	s.life.background("idle live media", func(ctx context.Context) error { return s.dropIdleLive(ctx, edge.Cache) })

	member := s.origin.asMember()
	member.Config, member.Files = s.withPorts, s.filesFor
	member.LacksHistoryOf, member.SeesFetches = edge.Census.LacksHistoryOf, s.outer.isSeparate
	s.membership.ofOrigin = member
	return s, nil
}

// refresh puts in force the secrets that count now.
func (s *serveNode) refresh() error {
	s.Lock()
	defer s.Unlock()
	return errors.Join(s.origin.inForce().refresh(), s.edge.inForce().refresh())
}

// liveIdle is how long the edge keeps live media after their last request. Players are up to three segments behind the
// newest, which the edge fetches ahead.
const liveIdle = 8 * time.Second

// dropIdleLive keeps the cache from holding what the origin of this process has too. With further origins, a miss
// would cost more than the memory.
func (s *serveNode) dropIdleLive(ctx context.Context, c *cache.Cache) error {
	for range loop.Every(ctx, time.Second/4) {
		if s.edge.inForce().get().Upstreams() == 1 {
			c.DropIdleLive(liveIdle)
		}
	}
	return nil
}

// edgeConfig returns the edge's part of cfg, with the port that the origin really has.
func (s *serveNode) edgeConfig(cfg *config.Serve) *config.Edge {
	e := cfg.Edge
	e.Origins = append([]string{config.LocalURL(s.addrs.Origin)}, e.Origins[1:]...)
	return &e
}

// stage gets ready what a reload changes of both parts.
func (s *serveNode) stage(c *changes, next *config.Serve) (done api.Reload, err error) {
	origin, err := s.stageOrigin(c, &next.Origin)
	if err != nil {
		return done, &PartError{"origin", err}
	}
	edge, err := s.edge.inForce().stage(c, s.edgeConfig(next))
	if err != nil {
		return done, &PartError{"edge", err}
	}
	c.add(func() { s.current.Store(next) }, nil)
	return api.Reload{Live: fullKeys(origin.Live, edge.Live), Restart: fullKeys(origin.Restart, edge.Restart)}, nil
}

// fullKeys returns the keys of both parts as weir.yaml has them.
func fullKeys(origin, edge []string) (all []string) {
	for _, key := range origin {
		if !config.Shared(key) {
			all = append(all, "origin."+key)
		}
	}
	for _, key := range edge {
		all = append(all, "edge."+key)
	}
	return all
}

// role returns that of the edge, with what the origin adds. It is called once.
func (s *serveNode) role() role {
	r, origin := s.edge.role(), s.origin.role().admin
	o := &r.admin
	o.Origin, o.Closed = &origin, true // with a domain, the Internet reaches the listener
	maps.Copy(o.Debug, origin.Debug)
	o.Page.Media = origin.Page.Media
	ofEdge := o.Status
	o.Status = func() admin.Status { return joinStatus(ofEdge(), origin.Status()) }
	o.Config = func() []byte {
		c := *s.current.Load()
		c.Origin, c.Edge = *s.origin.inForce().get(), *s.edge.inForce().get()
		c.Origin.Listen = cmp.Or(s.outer.addr(), c.Origin.Listen)
		return c.Effective()
	}
	return r
}

// joinStatus returns what /-/ready shows. Both parts report the reasons and warnings of the node.
func joinStatus(all, origin admin.Status) admin.Status {
	all.Streams, all.Store, all.Peer = origin.Streams, origin.Store, origin.Peer
	all.Reasons = union(all.Reasons, origin.Reasons)
	all.Problems = append(all.Problems, slices.DeleteFunc(origin.Problems, all.Problems.Contains)...)
	return all
}

func union(a, b []string) []string {
	return append(a, slices.DeleteFunc(b, func(s string) bool { return slices.Contains(a, s) })...)
}
