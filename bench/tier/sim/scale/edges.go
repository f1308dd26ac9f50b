package scale

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge"
	"weir/edge/cluster"
	"weir/edge/cluster/memnet"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/base/loop"
	"weir/internal/transport/web"
)

// What the edges' config says: docs/capacity.md's overload.bandwidth, and otherwise the defaults of deploy/edge.yaml.
const (
	bandwidthShare   = 0.92
	maxConnections   = 200_000
	fetchConnections = 256
	steeringTTL      = 10 * time.Second
	steeringInterval = 250 * time.Millisecond
)

// An edgeNode is an edge, assembled as in node, on its machine.
type edgeNode struct {
	*machine
	edge    *edge.Edge
	cache   *cache.Cache
	cluster *cluster.Cluster

	cohorts  map[string]*cohort // by path
	regulars []netip.AddrPort   // by channel: the last viewer whom the edge admitted

	strained atomic.Int64 // until when, in Unix seconds, all its players request their own steering manifests

	redirects atomic.Pointer[reach.Table]

	mu     sync.Mutex // guards the steering table below
	roll   steering.Roll
	table  []steering.Edge
	tabled time.Time
}

func (w *world) startEdges() error {
	network, delivered := &memnet.Network{}, newDeliveries(w.Edges)
	for i := range w.Edges {
		e := &edgeNode{machine: w.newMachine(fmt.Sprintf("e%d", i+1), i%w.Zones), cohorts: map[string]*cohort{}, regulars: make([]netip.AddrPort, w.Channels)}
		w.edges, w.hosts[e.name] = append(w.edges, e), e
	}
	w.listed = w.edges
	var join []string
	for _, e := range w.edges {
		if err := e.assemble(gossipLink{network.Transport(e.name), delivered}, join); err != nil {
			return err
		}
		join = []string{"10.0.0.1:7946"} // the first edge of the network
	}
	for _, e := range w.edges {
		w.run(e.ctx, e.cluster.Run)
		w.run(e.ctx, e.edge.Run)
		w.run(e.ctx, e.edge.RunProbes)
		if w.Steering {
			w.run(e.ctx, e.announceLoad)
		}
	}
	return nil
}

func (e *edgeNode) assemble(link gossipLink, join []string) (err error) {
	w, aware := e.w, edge.NewAware(edge.AwareOptions{})
	if e.cache, err = cache.New(cache.Options{Bytes: 32 << 20, Slab: w.slab, Judge: aware.Judge}); err != nil {
		return err
	}
	gossip := cluster.Options{Name: e.name, Zone: strconv.Itoa(e.zone), PeerAddr: e.name + ":8091", Join: join, Transport: link,
		Secret: []byte("a secret of the simulated cluster"), Dial: e.dial}
	o := edge.Options{Node: e.name, Cache: e.cache, Aware: aware, Usage: e.usage}
	if w.Steering {
		gossip.Public = "https://" + e.name
		o.Steering = &edge.Steering{TTL: steeringTTL, Scheme: "https", Edges: e.steeringTable}
		o.Redirects = e.redirects.Load
	}
	if e.cluster, err = cluster.New(gossip); err != nil {
		e.cache.Close()
		return err
	}
	w.run(e.ctx, func(ctx context.Context) error {
		<-ctx.Done()
		defer e.cache.Close()
		return e.cluster.Close()
	})
	origins := e.dialOrigins()
	o.Origins, o.Peers, o.Ledger = func() []edge.Origin { return origins }, e.cluster, e.cluster
	e.edge, err = edge.New(o)
	return err
}

func (e *edgeNode) dial(name, _ string) web.Handler {
	peer := e.w.hosts[name]
	return &wire{from: e.machine, to: peer.machine, handler: peer.edge.PeerHandler(), count: func(req *web.Request, resp *web.Response, bytes float64) {
		e.w.record.fromPeer(peer.machine, req, resp, bytes)
	}}
}

// usage gives the edge the bytes and requests of all the viewers that its players stand for.
func (e *edgeNode) usage() edge.Usage {
	load := e.cache.Load()
	return edge.Usage{Requests: e.requests.Load(), MaxRequests: maxConnections, Sent: e.sent.Load(), MaxRate: int64(bandwidthShare * e.w.Link / 8),
		Fills: load.InAir, MaxFills: int64(fetchConnections * (e.w.Origins + e.cluster.Alive() - 1)),
		Waiters: load.Waiters, MaxWaiters: load.MaxWaiters, Held: load.Held, MaxHeld: load.Limit}
}

func (e *edgeNode) announceLoad(ctx context.Context) error {
	var gauge steering.Gauge
	var others []reach.Target
	var listed time.Time
	rush := new(reach.Rush)
	for now := range loop.Every(ctx, steeringInterval) {
		o := e.edge.Overload()
		if now.Sub(listed) >= time.Second { // as in steeringTable
			others, listed = e.targets(), now
		}
		rush.Pass(steeringInterval, o.Usage.MaxRate/int64(e.w.Party)) // each start stands for a party
		self := steering.Edge{Name: e.name, Zone: strconv.Itoa(e.zone), Used: int(100 * o.Load)}
		e.redirects.Store(&reach.Table{Self: self, Others: others, Rush: rush})
		used := steering.Announced(gauge.Tell(now, o.Load), slices.Contains(o.Refused, "joining"))
		e.cluster.SetUsed(uint8(used))
		if used >= strainedLoad {
			e.strained.Store(time.Now().Add(steeringTTL).Unix()) // the other edges learn late that it is over
		}
	}
	return nil
}

// targets returns the edges that starting players can be redirected to. No probes run, so only gossip tells of a lost one.
func (e *edgeNode) targets() (all []reach.Target) {
	for _, d := range e.cluster.Doors() {
		if !d.Self {
			all = append(all, reach.Target{Edge: edgeOf(d), Sites: []string{d.Public}})
		}
	}
	return all
}

func edgeOf(d cluster.Door) steering.Edge {
	return steering.Edge{Name: d.Name, Run: "1", Host: d.Name, Zone: d.Zone, Weight: d.Weight, Lacks: d.Lacks,
		Used: d.Used, Closed: d.Closed, Silent: d.Failing}
}

// steeringTable returns the edges as this one knew them up to a second ago. A node renews its table every
// steeringInterval, which would take much of the run's time.
func (e *edgeNode) steeringTable() []steering.Edge {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now := time.Now(); now.Sub(e.tabled) >= time.Second {
		e.table = e.table[:0] // the only caller, the clock's goroutine, is done with it
		for _, d := range e.cluster.Doors() {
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
