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

	"weir/internal/base/loop"
	"weir/internal/protocol/api"
	"weir/internal/transport/handover"
	"weir/node/config"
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
	o.handover = new(handover.Table)
	s := &serveNode{Node: n, o: o}
	if err := s.assemble(o.Config); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// serveNode joins the origin and the edge of one node.
type serveNode struct {
	*Node
	o      Options[config.Serve]
	origin *originNode
	edge   *edgeNode
	outer  outerListener

	reloading sync.Mutex
	current   atomic.Pointer[config.Serve] // as it was read last; its parts have the keys that are in force
}

// A localEdge is what an origin knows of the edge in its node.
type localEdge struct {
	domain         *domainPart
	knowsCountries func() bool
}

func (s *serveNode) assemble(cfg *config.Serve) (err error) {
	if err := s.openAdmin(cfg.Edge.Admin.Listen); err != nil {
		return &PartError{"edge", err}
	}
	s.secrets.ledger, err = OpenLedger(&cfg.Origin, &cfg.Edge)
	if err != nil {
		return err
	}
	layers := openLayers(s.Node, &s.o, false)
	s.edgeTLS = func() *tls.Config { return s.edge.viewers.certificates.Config() } // not called before Run
	var local late[localEdge]
	s.outer.isSeparate = cfg.Origin.Listen == config.PrivateListen || s.transport.IsJoined()
	ofOrigin := partOptions(&s.o, &cfg.Origin)
	ofOrigin.private = s.outer.isSeparate
	if s.origin, err = s.addOrigin(ofOrigin, &local); err != nil {
		return &PartError{"origin", err}
	}
	cfg = layers.loaded() // with the settings in the origin's records
	s.current.Store(cfg)
	a := &s.addrs
	a.Origin, a.OriginTLS = a.Viewers, a.ViewersTLS
	a.Viewers, a.ViewersTLS = "", ""
	if err := s.openOuterListener(&cfg.Origin); err != nil {
		return &PartError{"origin", err}
	}
	s.restart.prepare = s.prepareRestart
	s.life.onStart(s.placeChannels)
	ofEdge := partOptions(&s.o, s.edgeConfig(cfg))
	ofEdge.records = s.origin.records.store
	if s.edge, err = s.addEdge(ofEdge); err != nil {
		return &PartError{"edge", err}
	}
	s.origin.lineup.Edge = s.edge.live.get
	local.bind(&localEdge{domain: &s.edge.domain, knowsCountries: s.edge.countries.Loaded})
	s.life.background("idle live media", s.dropIdleLive)
	layers.govern(s.Node, &s.reloading, s.stage)
	s.refresh = func() error {
		s.reloading.Lock()
		defer s.reloading.Unlock()
		return errors.Join(s.origin.live.refresh(), s.edge.live.refresh())
	}
	s.membership.ofOrigin = s.memberOrigin()
	return s.serveAdmin(s.adminOptions(), s.o.Registry, s.edge.exposure, s.edge.viewers)
}

// liveIdle is how long the edge keeps live media after their last request. Players are up to three segments behind the
// newest, which the edge fetches ahead.
const liveIdle = 8 * time.Second

// dropIdleLive keeps the cache from holding what the origin of this process has too. With further origins, a miss
// would cost more than the memory.
func (s *serveNode) dropIdleLive(ctx context.Context) error {
	for range loop.Every(ctx, time.Second/4) {
		if s.edge.live.get().Upstreams() == 1 {
			s.edge.cache.DropIdleLive(liveIdle)
		}
	}
	return nil
}

func partOptions[C config.Origin | config.Edge](o *Options[config.Serve], cfg *C) Options[C] {
	return Options[C]{Config: cfg, Log: o.Log, Level: o.Level, Registry: o.Registry, Version: o.Version,
		handover: o.handover}
}

// edgeConfig returns the edge's part of cfg, with the port that the origin really has.
func (s *serveNode) edgeConfig(cfg *config.Serve) *config.Edge {
	e := cfg.Edge
	e.Origins = append([]string{config.LocalURL(s.addrs.Origin)}, e.Origins[1:]...)
	return &e
}

// stage gets ready what a reload changes of both parts.
func (s *serveNode) stage(c *changes, next *config.Serve) (done Applied, err error) {
	origin, err := s.stageOrigin(c, &next.Origin)
	if err != nil {
		return done, &PartError{"origin", err}
	}
	edge, err := s.edge.live.stage(c, s.edgeConfig(next))
	if err != nil {
		return done, &PartError{"edge", err}
	}
	c.add(func() { s.current.Store(next) }, nil)
	return Applied{Live: fullKeys(origin.Live, edge.Live), Restart: fullKeys(origin.Restart, edge.Restart)}, nil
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

// adminOptions returns those of the edge, with what the origin adds.
func (s *serveNode) adminOptions() admin.Options {
	o, origin := s.edge.adminOptions(), s.origin.adminOptions()
	o.Origin, o.Closed = &origin, true // with a domain, the Internet reaches the listener
	maps.Copy(o.Debug, origin.Debug)
	o.Page.Media = origin.Page.Media
	o.Status = s.status
	o.Config = func() []byte {
		c := *s.current.Load()
		c.Origin, c.Edge = *s.origin.live.get(), *s.edge.live.get()
		c.Origin.Listen = cmp.Or(s.outer.addr(), c.Origin.Listen)
		return c.Effective()
	}
	return o
}

// status is what /-/ready shows. Both parts report the reasons and warnings of the node.
func (s *serveNode) status() admin.Status {
	all, origin := s.edge.status(), s.origin.status()
	all.Streams, all.Store, all.Peer = origin.Streams, origin.Store, origin.Peer
	all.Reasons = union(all.Reasons, origin.Reasons)
	all.Problems = append(all.Problems, slices.DeleteFunc(origin.Problems, all.Problems.Contains)...)
	return all
}

func union(a, b []string) []string {
	return append(a, slices.DeleteFunc(b, func(s string) bool { return slices.Contains(a, s) })...)
}
