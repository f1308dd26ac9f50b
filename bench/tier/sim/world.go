package sim

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/bench"
	"weir/cache"
	"weir/edge"
	"weir/edge/cluster"
	"weir/edge/cluster/memnet"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/token"
)

// A world is the cluster of a scenario.
type world struct {
	ctx    context.Context
	settle func() // returns when everybody waits for something

	slab     *spool.Slab
	network  *memnet.Network
	origins  []*originNode
	edges    []*edgeNode
	encoders map[string][]*bench.Encoder
	feeds    map[string][]*bench.ChunkFeed // encoders by chunks
	clock    bench.Clock                   // theirs

	groups    []*group // of viewers, in the order they came
	stats     bench.Stats
	swarm     int                  // players started
	audiences []context.CancelFunc // of players
	seats     int                  // viewers and players who have an address
	rate      int64                // bytes/s that each edge may send; 0: any number
	memory    int64                // bytes of each edge's cache
	disks     bool                 // each edge has a disk below it
	ramp      time.Duration        // over which an edge comes to its share
	zones     int                  // a, b, c, …, of as many edges each
	size      int                  // of a zone
	shield    string               // the zone that is one for all others; "": none is
	rift      partition
	fetched   fetched       // by edges from each other
	owns      string        // the edge that "owner" stands for
	far, near time.Duration // round trips: to an origin, from edge to edge
	steered   *steeredWorld // nil: edges do not steer players
	stops     []func()
}

type originNode struct {
	name     string
	origin   *origin.Origin
	running  atomic.Pointer[origin.Origin] // the same, for its peer
	end      func()
	ingest   web.Handler
	link     *link        // what edges go through
	peer     *link        // what the other origin of a pair goes through; nil: there is none
	holds    atomic.Int64 // requests that it was to hold until there is another version
	reported int64        // of all requests, and
	heldThen int64        // of those
	lags     bool         // what is pushed to it gets lost
	asked    asked
	fetched  fetched
	stock    inventory
	registry *prometheus.Registry
	rendered float64
}

type edgeNode struct {
	name    string
	fates   map[string]float64 // of viewers' requests, when they were told last
	counts  *prometheus.Registry
	edge    *edge.Edge
	cache   *cache.Cache
	aware   *edge.Aware
	cluster *cluster.Cluster
	viewers *link // what viewers go through
	peers   *link // what other edges go through
	fronts  atomic.Pointer[[]edge.Origin]
	dead    bool
	stop    context.CancelFunc
}

// create is world edges=N origins=N [bandwidth=N] [memory=N] [disk=yes] [ramp=D] [zones=N] [shield=Z] [far=D]
// [near=D] [steering=yes] [pair=yes]: that many nodes, the edges in one gossip cluster, each of which may send N
// bytes a second before it refuses whom it can, and keeps N KiB in memory and the rest on
// a disk. With a ramp an edge comes to its share of the keys bit by bit. With zones the
// first edges are those of zone a, the next those of zone b, and so on. A round trip takes
// far to an origin and near from edge to edge.
// With pair the two origins are peers.
// Time then goes by until they know each other.
func (w *world) create(l line) (string, error) {
	edges, err := l.number("edges", 1)
	if err != nil {
		return "", err
	}
	origins, err := l.number("origins", 1)
	if err != nil {
		return "", err
	}
	rate, err := l.number("bandwidth", 0)
	if err != nil {
		return "", err
	}
	if w.origins != nil {
		return "", fmt.Errorf("there is a world already")
	}
	memory, err := l.number("memory", 64<<10)
	if err != nil {
		return "", err
	}
	if w.zones, err = l.number("zones", 1); err != nil || w.zones < 1 || edges%w.zones != 0 {
		return "", fmt.Errorf("zones: want a number of which edges=%d is a multiple", edges)
	}
	w.size, w.shield = edges/w.zones, l.opts["shield"]
	if d, given := l.opts["ramp"]; given {
		if w.ramp, err = time.ParseDuration(d); err != nil {
			return "", err
		}
	}
	for name, d := range map[string]*time.Duration{"far": &w.far, "near": &w.near} {
		if s := l.opts[name]; s != "" {
			if *d, err = time.ParseDuration(s); err != nil {
				return "", err
			}
		}
	}
	w.rate, w.memory, w.disks = int64(rate), int64(memory)<<10, l.opts["disk"] != ""
	if l.opts["steering"] != "" {
		w.steered = &steeredWorld{loss: map[route]int{}}
	}
	time.Sleep(time.Until(birth))
	w.slab = spool.NewSlab(spool.SlabOptions{Poison: true})
	w.encoders, w.feeds = map[string][]*bench.Encoder{}, map[string][]*bench.ChunkFeed{}
	for i := range origins {
		w.addOrigin(fmt.Sprintf("o%d", i+1))
	}
	if l.opts["pair"] != "" {
		if err := w.pairUp(); err != nil {
			return "", err
		}
	}
	for _, n := range w.origins {
		if err := w.start(n); err != nil {
			return "", err
		}
		w.stops = append(w.stops, func() { n.end() })
	}
	w.network = &memnet.Network{}
	var join []string
	for i := range edges {
		if err := w.addEdge(fmt.Sprintf("e%d", i+1), join); err != nil {
			return "", err
		}
		join = []string{"10.0.0.1:7946"} // the first edge on the simulated network
	}
	w.wait(20 * time.Second)
	return "", nil
}

func (w *world) addOrigin(name string) {
	n := &originNode{name: name}
	n.ingest = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return n.origin.Ingest().Serve(ctx, req)
	})
	n.link = newLink(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if strings.HasPrefix(req.Path, shelves) {
			return n.stock.serve(ctx, req)
		}
		if strings.Contains(req.Query, "_HLS_msn=") {
			n.holds.Add(1)
		}
		n.asked.note(req)
		n.fetched.note("", req)
		return n.origin.Viewers().Serve(ctx, req)
	}), w.slab)
	n.link.trip = w.far
	w.origins = append(w.origins, n)
}

// start starts an origin, which knows nothing. Nobody reaches it meanwhile.
func (w *world) start(n *originNode) error {
	w.settle()
	n.registry, n.rendered = prometheus.NewRegistry(), 0
	o, err := origin.New(origin.Options{OpenIngest: true, Slab: w.slab, Registerer: n.registry, Peer: w.peerOf(n)})
	if err != nil {
		return err
	}
	stop := w.run(o.Run)
	n.running.Store(o)
	n.origin, n.end = o, func() { stop(); _ = o.Close() }
	return nil
}

func (w *world) addEdge(name string, join []string) error {
	n := &edgeNode{name: name, counts: prometheus.NewRegistry(), fates: map[string]float64{}}
	n.aware = edge.NewAware(edge.AwareOptions{Registerer: n.counts})
	var err error
	co := cache.Options{Bytes: w.memory, Slab: w.slab, Judge: n.aware.Judge}
	if w.disks {
		co.Disk = &cache.Disk{Dir: "/cache", Max: 64 << 20, FS: disktest.NewFake().FS()}
	}
	if n.cache, err = cache.New(co); err != nil {
		return err
	}
	public := ""
	if w.steered != nil {
		public = "http://" + name
	}
	n.cluster, err = cluster.New(cluster.Options{Name: name, Public: public, PeerAddr: name + ":8091", Join: join, Transport: w.network.Transport(name),
		Secret: []byte("a secret of the simulated cluster"), RejoinEvery: 5 * time.Second, Ramp: w.ramp, Zone: w.zoneOf(name), Shield: w.shield,
		Dial: func(peer, _ string) web.Handler { return w.reach(name, peer) }, Log: slog.New(slog.DiscardHandler), ApplyRecord: n.applyPurge})
	if err != nil {
		return err
	}
	var upstreams []edge.Origin
	for _, o := range w.origins {
		upstreams = append(upstreams, edge.Origin{Name: o.name, Handler: o.link})
	}
	n.fronts.Store(&upstreams)
	o := edge.Options{Node: name, Cache: n.cache, Origins: func() []edge.Origin { return *n.fronts.Load() },
		Peers: n.cluster, Ledger: n.cluster, Tokens: new(token.Source), Aware: n.aware, Registerer: n.counts}
	if s := n.cluster.Shield(); s != nil {
		o.Shield = s
	}
	if w.rate > 0 {
		o.Usage = func() edge.Usage {
			return edge.Usage{Sent: n.viewers.sent.Load() + n.peers.sent.Load(), MaxRate: w.rate}
		}
	}
	if w.steered != nil {
		w.steer(n, &o)
	}
	if n.edge, err = edge.New(o); err != nil {
		return err
	}
	n.viewers = newLink(n.edge, w.slab)
	n.peers = newLink(n.edge.PeerHandler(), w.slab)
	n.peers.trip = w.near
	n.stop = w.run(n.cluster.Run)
	if w.rate > 0 {
		w.run(n.edge.Run)
	}
	w.edges = append(w.edges, n)
	w.stops = append(w.stops, func() { n.die(); n.cache.Close() })
	return nil
}

// zoneOf returns the zone of an edge: "" where there is but one.
func (w *world) zoneOf(edge string) string {
	n, err := strconv.Atoi(edge[1:])
	if err != nil || w.zones == 1 {
		return ""
	}
	return string(rune('a' + (n-1)/w.size))
}

// die ends the node's part in gossip without a word, and its connections.
func (n *edgeNode) die() {
	if n.dead {
		return
	}
	n.dead = true
	n.viewers.cut()
	n.peers.cut()
	n.stop()
	_ = n.cluster.Close()
}

// run runs f in the background until the world ends or the returned function
// is called.
func (w *world) run(f func(context.Context) error) context.CancelFunc {
	ctx, cancel := context.WithCancel(w.ctx)
	done := make(chan struct{})
	go func() { defer close(done); _ = f(ctx) }()
	stop := func() { cancel(); <-done }
	w.stops = append(w.stops, stop)
	return stop
}

func (w *world) close() {
	for _, g := range w.groups {
		g.cancel()
	}
	for i := len(w.stops) - 1; i >= 0; i-- {
		w.stops[i]()
	}
	w.wait(5 * time.Second) // gossip looks for nodes that are gone, and does not hear that it is over
}

// wait lets time go by, and then everybody come to rest.
func (w *world) wait(d time.Duration) {
	time.Sleep(d)
	w.settle()
}

func (w *world) edge(name string) *edgeNode {
	if name == "owner" {
		name = w.owns
	}
	i := slices.IndexFunc(w.edges, func(e *edgeNode) bool { return e.name == name })
	if i < 0 {
		return nil
	}
	return w.edges[i]
}

// link returns the wire over which other nodes reach a node.
func (w *world) link(name string) (*link, error) {
	for _, o := range w.origins {
		if o.name == name {
			return o.link, nil
		}
	}
	if e := w.edge(name); e != nil {
		return e.peers, nil
	}
	return nil, fmt.Errorf("no node %q", name)
}
