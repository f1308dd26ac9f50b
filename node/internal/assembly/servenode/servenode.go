// Package servenode joins an origin and an edge in one node, for weir serve.
//
// It promises that the edge starts after the origin and stops before it, and that a reload changes both or neither.
package servenode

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
	"weir/node/config"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/edgenode"
	"weir/node/internal/assembly/originnode"
	"weir/node/internal/assembly/reload"
	"weir/node/operations/admin"
)

// A PartError says which part of a weir serve could not be made.
type PartError struct {
	Part string // origin or edge, as in the config
	Err  error
}

func (e *PartError) Error() string { return e.Part + ": " + e.Err.Error() }
func (e *PartError) Unwrap() error { return e.Err }

// Options configure the origin and the edge of one node.
type Options struct {
	Config         *config.Serve
	Loaded         func() *config.Serve        // returns the config with the service's settings as they are now
	PrepareRestart func(context.Context) error // for a move into a database
}

// A Part is the origin and the edge of one node, as one role.
type Part struct {
	*core.Node
	Origin *originnode.Part
	Edge   *edgenode.Part
	outer  outerListener

	sync.Mutex                              // held during a reload
	current    atomic.Pointer[config.Serve] // as it was read last; its parts have the keys that are in force
}

// New makes the parts of an origin and of an edge in n. After an error the caller closes n.
func New(n *core.Node, o Options) (_ *Part, err error) {
	s, bodies := &Part{Node: n}, new(handover.Table)
	s.outer.isSeparate = o.Config.Origin.Listen == config.PrivateListen || s.Transport.IsJoined()
	s.Origin, err = originnode.New(n, originnode.Options{Config: &o.Config.Origin, Handover: bodies, Private: s.outer.isSeparate,
		PrepareRestart: o.PrepareRestart})
	if err != nil {
		return nil, &PartError{"origin", err}
	}
	cfg := o.Loaded() // with the settings in the origin's records
	s.current.Store(cfg)
	a := &s.Addrs
	a.Origin, a.OriginTLS = a.Viewers, a.ViewersTLS
	a.Viewers, a.ViewersTLS = "", ""
	if err := s.openOuterListener(&cfg.Origin); err != nil {
		return nil, &PartError{"origin", err}
	}
	s.Life.OnStart(s.Origin.PlaceChannels)

	s.Edge, err = edgenode.New(n, edgenode.Options{Config: s.edgeConfig(cfg), Records: s.Origin.Components().Records, Handover: bodies})
	if err != nil {
		return nil, &PartError{"edge", err}
	}
	edge := s.Edge.Components()
	s.Origin.AttachEdge(originnode.LocalEdge{Config: s.Edge.Config().Get, CheckDomain: edge.CheckDomain, KnowsCountries: edge.Countries.Loaded,
		TLS: func() *tls.Config { return edge.Viewers.Certificates.Config() }})
	s.Life.Background("idle live media", func(ctx context.Context) error { return s.dropIdleLive(ctx, edge.Cache) })

	member := s.Origin.AsMember()
	member.Config, member.Files = s.withPorts, s.filesFor
	member.LacksHistoryOf, member.SeesFetches = edge.Census.LacksHistoryOf, s.outer.isSeparate
	s.Membership.OfOrigin = member
	return s, nil
}

// RefreshSecrets puts in force the secrets that count now.
func (s *Part) RefreshSecrets() error {
	s.Lock()
	defer s.Unlock()
	return errors.Join(s.Origin.Config().RefreshSecrets(), s.Edge.Config().RefreshSecrets())
}

// liveIdle is how long the edge keeps live media after their last request. Players are up to three segments behind the
// newest, which the edge fetches ahead.
const liveIdle = 8 * time.Second

// dropIdleLive keeps the cache from holding what the origin of this process has too. With further origins, a miss
// would cost more than the memory.
func (s *Part) dropIdleLive(ctx context.Context, c *cache.Cache) error {
	for range loop.Every(ctx, time.Second/4) {
		if s.Edge.Config().Get().Upstreams() == 1 {
			c.DropIdleLive(liveIdle)
		}
	}
	return nil
}

// edgeConfig returns the edge's part of cfg, with the port that the origin really has.
func (s *Part) edgeConfig(cfg *config.Serve) *config.Edge {
	e := cfg.Edge
	e.Origins = append([]string{config.LocalURL(s.Addrs.Origin)}, e.Origins[1:]...)
	return &e
}

// Stage gets ready what a reload changes of both parts.
func (s *Part) Stage(c *reload.Changes, next *config.Serve) (done api.Reload, err error) {
	origin, err := s.stageOrigin(c, &next.Origin)
	if err != nil {
		return done, &PartError{"origin", err}
	}
	edge, err := s.Edge.Config().Stage(c, s.edgeConfig(next))
	if err != nil {
		return done, &PartError{"edge", err}
	}
	c.Add(func() { s.current.Store(next) }, nil)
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

// Role returns that of the edge, with what the origin adds. It is called once.
func (s *Part) Role() core.Role {
	r, origin := s.Edge.Role(), s.Origin.Role().Admin
	o := &r.Admin
	o.Origin, o.Closed = &origin, true // with a domain, the Internet reaches the listener
	maps.Copy(o.Debug, origin.Debug)
	o.Page.Media = origin.Page.Media
	ofEdge := o.Status
	o.Status = func() admin.Status { return joinStatus(ofEdge(), origin.Status()) }
	o.Config = func() []byte {
		c := *s.current.Load()
		c.Origin, c.Edge = *s.Origin.Config().Get(), *s.Edge.Config().Get()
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
