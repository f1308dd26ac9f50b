package scale

import (
	"context"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge"
	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/cluster"
	"weir/edge/cluster/memnet"
	"weir/edge/profiles"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/base/loop"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// What the edges' config says: docs/capacity.md's overload.bandwidth, and otherwise the defaults of deploy/edge.yaml.
const (
	bandwidthShare   = 0.92
	edgeWeight       = 10
	maxConnections   = 200_000
	fetchConnections = 256
	steeringTTL      = 10 * time.Second
	steeringInterval = 250 * time.Millisecond
)

const clusterSecret = "a secret of the simulated cluster"

// cacheBytes holds half a minute of the small segments. The caches take most of a run's memory.
const cacheBytes = 16 << 20

func edgeName(n int) string { return fmt.Sprintf("e%d", n+1) }

// An edgeNode is an edge, assembled as in node, on its machine.
type edgeNode struct {
	*machine
	edge     *edge.Edge
	cache    *cache.Cache
	cluster  *cluster.Cluster
	cdns     *cdn.Set                      // nil: there is no overflow
	services []func(context.Context) error // run while the machine is alive

	cohorts  map[string]*cohort     // by target
	regulars map[following]identity // the last viewer whom the edge admitted
	made     map[document]bool      // whose making has been charged

	offloaded, delegated atomic.Int64 // bytes that the CDN, and that autoscaled edges, have sent to the edge's viewers

	autoscaled bool
	draining   atomic.Bool

	noting    sync.Mutex // guards playbacks
	playbacks []audience.Playback

	strained atomic.Int64 // until when, in Unix seconds, all its players request their own steering manifests

	redirects atomic.Pointer[reach.Table]

	mu     sync.Mutex // guards the steering table below
	roll   steering.Roll
	table  []steering.Edge
	tabled time.Time
}

// startEdges assembles all edges, and starts the lasting ones.
func (w *world) startEdges() error {
	var all []*edgeNode
	for i := range w.Edges + w.Autoscaled {
		e := &edgeNode{machine: w.newMachine(edgeName(i), i%w.Zones), autoscaled: i >= w.Edges,
			cohorts: map[string]*cohort{}, regulars: map[following]identity{}, made: map[document]bool{}}
		all, w.hosts[e.name] = append(all, e), e
	}
	w.edges, w.scaled = all[:w.Edges], all[w.Edges:]
	listed := w.edges
	if w.Entrances > 0 {
		listed = w.edges[:w.Entrances]
	}
	w.listed.Store(&listed)
	network, delivered := &memnet.Network{}, newDeliveries(len(all))
	var join []string
	for _, e := range all {
		if err := e.assemble(gossipLink{network.Transport(e.name), delivered}, join); err != nil {
			return err
		}
		join = []string{"10.0.0.1:7946"} // the first edge of the network
	}
	for _, e := range w.edges {
		e.start()
	}
	return nil
}

func (e *edgeNode) start() {
	e.w.run(e.ctx, e.cluster.Run)
	e.w.run(e.ctx, e.edge.Run)
	e.w.run(e.ctx, e.edge.RunProbes)
	for _, service := range e.services {
		e.w.run(e.ctx, service)
	}
}

func (e *edgeNode) assemble(link gossipLink, join []string) (err error) {
	w, aware := e.w, edge.NewAware(edge.AwareOptions{})
	if e.cache, err = cache.New(cache.Options{Bytes: cacheBytes, Slab: w.slab, Judge: aware.Judge}); err != nil {
		return err
	}
	gossip := cluster.Options{Name: e.name, Zone: strconv.Itoa(e.zone), PeerAddr: e.name + ":8091", Join: join, Transport: link,
		Secret: []byte(clusterSecret), Dial: e.dial}
	o := edge.Options{Node: e.name, Cache: e.cache, Aware: aware, Usage: e.usage, Log: e.log()}
	if w.Lowering || w.overflows() {
		o.Quality = func() edge.QualityPolicy { return edge.QualityPolicy{Auto: w.Lowering} }
	}
	if w.Steering {
		o.Steering = &edge.Steering{TTL: steeringTTL, Scheme: "https", Edges: e.steeringTable}
	}
	if w.Steering || w.Redirects {
		gossip.Public = "https://" + e.name
		o.Redirects = e.redirects.Load
		e.services = append(e.services, e.announceLoad)
	}
	if e.cluster, err = cluster.New(gossip); err != nil {
		e.cache.Close()
		return err
	}
	e.cluster.SetAutoscaled(e.autoscaled)
	w.run(e.ctx, func(ctx context.Context) error {
		<-ctx.Done()
		defer e.cache.Close()
		return e.cluster.Close()
	})
	origins := e.dialOrigins()
	o.Origins, o.Peers, o.Ledger = func() []edge.Origin { return origins }, e.cluster, e.cluster
	if w.Subscribers {
		e.admitSubscribers(&o)
	}
	if w.overflows() {
		if err := e.openCDN(); err != nil {
			return err
		}
		o.CDNs = e.cdns
		e.services = append(e.services, e.cdns.Run)
	}
	e.edge, err = edge.New(o)
	return err
}

// admitSubscribers has the edge serve only subscribers, with their profiles and the Xtream Codes API.
func (e *edgeNode) admitSubscribers(o *edge.Options) {
	o.Subscribers = e.w.subscribers
	o.Xtream = func() *time.Location { return time.UTC }
	o.Service = func() viewerapi.Service { return viewerapi.Service{Profiles: true, History: true} }
	o.Audience = audience.New(audience.Options{Edge: e.name})
	o.Profiles = profiles.New(profiles.Options{Subscribers: o.Subscribers, Origins: o.Origins, Keeper: e.cluster.Keeper,
		Settings: func() profiles.Settings { return profiles.Settings{Serve: true, History: true} },
		Edge:     e.name, Playbacks: e.takePlaybacks, Log: o.Log})
	followLineup := func(ctx context.Context) error { return e.edge.RunLineup(ctx) } // the edge is made later
	e.services = append(e.services, o.Audience.Run, o.Profiles.Run, followLineup)
}

func (e *edgeNode) log() *slog.Logger { return e.logAs("an edge") }

func (e *edgeNode) dial(name, _ string) web.Handler {
	peer := e.w.hosts[name]
	return &wire{from: e.machine, to: peer.machine, handler: peer.edge.PeerHandler(), count: func(req *web.Request, resp *web.Response, bytes float64) {
		e.w.record.fromPeer(peer.machine, req, resp, bytes)
	}}
}

// usage gives the edge the bytes and requests of all the viewers that its players stand for.
func (e *edgeNode) usage() edge.Usage {
	load := e.cache.Load()
	u := edge.Usage{Requests: e.requests.Load(), MaxRequests: maxConnections, Sent: e.sent.Load(), MaxRate: int64(bandwidthShare * e.w.Link / 8),
		Fills: load.InAir, MaxFills: int64(fetchConnections * (e.w.Origins + e.cluster.Alive() - 1)),
		Waiters: load.Waiters, MaxWaiters: load.MaxWaiters, Held: load.Held, MaxHeld: load.Limit}
	if e.w.WatchesCPU {
		u.Processor, u.MaxProcessor = math.Float64frombits(e.cpuShare.Load()), 1
	}
	return u
}

// announceLoad does what a node's table of edges does: it probes the others, and tells them this edge's load.
func (e *edgeNode) announceLoad(ctx context.Context) error {
	var gauge steering.Gauge
	var claims []reach.EdgeSite
	var others []reach.Target
	var listed time.Time
	rush := &reach.Rush{FixedRate: int64(e.w.Bitrate)}
	pulses := map[string]*reach.Pulse{}
	checker := reach.NewChecker(e.probeSite, e.log())
	defer checker.Wait()
	for now := range loop.Every(ctx, steeringInterval) {
		if now.Sub(listed) >= time.Second { // as in steeringTable
			claims, others = e.targets(checker)
			e.addPulses(others, pulses)
			listed = now
		}
		o := e.edge.Overload()
		rush.Advance(steeringInterval, o.Usage.MaxRate/int64(e.w.Party)) // each start stands for a party
		self := steering.Edge{Name: e.name, Zone: strconv.Itoa(e.zone), Weight: edgeWeight,
			Used: int(100 * o.Ahead), Closed: e.draining.Load(), Autoscaled: e.autoscaled}
		table := &reach.Table{Self: self, Others: others, Rush: rush, Secrets: reach.Secrets{clusterSecret}}
		for _, pulse := range pulses {
			pulse.Watch(now)
		}
		checker.Round(ctx, claims, e.needOf(table.Now()))
		e.redirects.Store(table)
		used := steering.Announced(gauge.Tell(now, o.Ahead), slices.Contains(o.Refused, "joining"))
		if self.Closed {
			used = cluster.Closed
		}
		e.cluster.SetUsed(uint8(used))
		if used >= strainedLoad {
			e.strained.Store(time.Now().Add(steeringTTL).Unix()) // the other edges learn late that it is over
		}
	}
	return nil
}

// needOf returns how often the edge has to probe the others.
func (e *edgeNode) needOf(self steering.Edge) reach.Need {
	switch {
	case !self.Keeps(self.Zone):
		return reach.Redirecting
	case e.w.Steering:
		return reach.Steering
	}
	return reach.Resting
}

// targets returns the sites of the other edges, and those of the edges that starting players can be redirected to.
func (e *edgeNode) targets(checker *reach.Checker) (claims []reach.EdgeSite, reached []reach.Target) {
	for _, d := range e.cluster.Frontends() {
		if d.Self {
			continue
		}
		claim := reach.EdgeSite{Edge: d.Name, Site: d.Public}
		claims = append(claims, claim)
		if result := checker.Of(claim); result.Err == nil {
			to := reach.Target{Edge: edgeOf(d), Sites: []string{d.Public}}
			to.Silent = to.Silent || result.Slow
			reached = append(reached, to)
		}
	}
	return claims, reached
}

// probeSite stands for a request to another edge's site, which takes no time while that is alive.
func (e *edgeNode) probeSite(ctx context.Context, c reach.EdgeSite) (private bool, _ error) {
	switch {
	case e.w.hosts[c.Edge].ctx.Err() == nil:
		return false, nil
	case !e.w.scenario.Silent:
		return false, errRefused
	}
	<-ctx.Done()
	return false, ctx.Err()
}

func edgeOf(d cluster.Frontend) steering.Edge {
	return steering.Edge{Name: d.Name, Run: "1", Host: d.Name, Zone: d.Zone, Weight: d.Weight, Lacks: d.Lacks,
		Used: d.Used, Closed: d.Closed, Silent: d.Failing, Autoscaled: d.Autoscaled}
}

// steeringTable returns the edges as this one knew them up to a second ago. A node renews its table every
// steeringInterval, which would take much of the run's time.
func (e *edgeNode) steeringTable() []steering.Edge {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now := time.Now(); now.Sub(e.tabled) >= time.Second {
		e.table = e.table[:0] // the only caller, the clock's goroutine, is done with it
		for _, d := range e.cluster.Frontends() {
			e.table = append(e.table, edgeOf(d))
		}
		e.table, e.tabled = e.roll.Call(now, e.table), now
	}
	return e.table
}

// joined reports whether each edge knows all others.
func (w *world) joined() bool {
	return !slices.ContainsFunc(w.edges, func(e *edgeNode) bool { return e.cluster.Alive() < w.Edges })
}

// playlistOwner returns the edge that fetches the most popular media playlist for a zone.
func (w *world) playlistOwner(zone int) *edgeNode {
	key := strings.TrimSuffix(channelPath(0), "index.m3u8") + topName + "/index.m3u8"
	for _, e := range w.edges {
		if _, self := e.cluster.Owner(key); self && e.zone == zone && !e.lost() {
			return e
		}
	}
	return w.edges[zone]
}
