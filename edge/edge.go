// Package edge serves HLS to viewers from a shared cache, which gets what it lacks from other edges and
// from origins.
//
// It promises that a viewer's token is checked before anything else happens, and never leaves the node:
// it is in no cache key, no request to another machine and no log. Requests to upstream do not depend on
// the viewer, so that one request serves all viewers who want the same object at the same time. An edge
// waits only for edges that are nearer to the object's owner, which waits for at most one edge of the shield
// zone, if there is one: so edges never wait for each other in a circle.
//
// [New] takes [Options] and returns an [Edge], which is the handler for viewers. [Edge.PeerHandler] is the
// handler for other edges. What the cache lacks passes through a chain of stages below edge/internal, each
// of which has an answer or asks the next one: live, slicing, peers, origins. Each [Route] has a chain of its own.
//
// # The cache
//
//   - Concurrent requests for a key share one fetch and read its body while it arrives. The key is the path
//     and the _HLS_ directives; with Options.QueryAll also the rest of the query.
//   - One budget covers bodies, headers, fetches and the disk's index. Waiting is limited in number, memory
//     and time.
//   - A truncated body never passes for a complete one. It continues at the same byte from an upstream with
//     the same strong ETag. If there is none, the viewer's connection is cut.
//   - Ranges of a body that is still arriving wait for their last byte. "bytes=0-" does not, because FFmpeg
//     sends it with every request. Between edges an open range follows the body (RFC 8673).
//   - New objects stay in a young tier before ristretto judges them (decision 005). Objects that were
//     requested twice move on to disk (decision 012).
//   - Uncacheable requests are received whole, and repeated only if they are idempotent. The edge
//     invalidates what they may have changed before it responds.
//   - One edge owns all requests for a media playlist, whatever their directives, so that it knows every
//     version. Media and slices are spread over all edges by their own keys.
//
// # Viewers
//
//   - Rate limits keep one number per client (GCRA) in a table of fixed size; the least active client makes
//     room. Connections are counted when they are accepted. A viewer who reads far below a segment's bit
//     rate is disconnected.
//   - A response is private unless any viewer would be admitted to it. A cache in front can still send the segments, if it
//     asks the edge about each request (decision 077).
//   - The answer to a steering request depends only on gossip and on that request, so any edge can continue
//     for another.
//   - Personal playlists are made from the shared copy. If a token limits quality and a rendition is still
//     unknown, the edge reads the multivariant playlist first. Otherwise a viewer who knew the better
//     renditions' names could fetch them from any freshly started edge.
//   - The catalogue is cached once too, and every valid token opens it, but only where weir's origin has
//     marked the response: another origin may have private files under the same paths.
package edge

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/browse"
	"weir/edge/internal/exchange"
	"weir/edge/internal/holding"
	"weir/edge/internal/live"
	"weir/edge/internal/origins"
	"weir/edge/internal/overload"
	"weir/edge/internal/peers"
	"weir/edge/internal/personal"
	"weir/edge/internal/request"
	"weir/edge/internal/slicing"
	"weir/edge/internal/stitch"
	"weir/internal/protocol/presence"
	"weir/internal/transport/web"
)

// An Edge serves viewers. It is a [web.AsyncHandler].
type Edge struct {
	opts    Options
	route   *route // that this Edge serves
	routes  routes // the others, if that is the default one
	cache   request.Cache
	shedder *overload.Shedder
	access  *access.Control
	live    *live.Stage // first stage of the chain that fetches what the cache lacks
	origins *origins.Stage
	writer  *personal.Writer
	reply   *responder
	apps    *appServer
	browser *browse.Server
	proxy   *proxy
	steerer *steerer
	server  *peerServer
	cmsd    cmsd
	blocked blockedRequests
	videos  *holding.Budget
	copies  atomic.Uint64 // numbers the chunks that the cache passed through
	keys    contentKeys

	presence *presence.Reporter
}

// New returns an Edge with only the default route: see [Edge.PrepareRoutes].
func New(o Options) (*Edge, error) {
	if err := o.complete(); err != nil {
		return nil, err
	}
	if o.SliceHeld < 0 {
		return nil, errors.New("edge: SliceHeld must not be negative")
	}
	r := &route{cache: o.Cache, metrics: prometheus.NewRegistry()}
	e, err := assemble(o, r)
	if err == nil && o.Registerer != nil {
		err = o.Registerer.Register(routeMetrics{e, r.metrics})
	}
	return e, err
}

// assemble returns the Edge of a route. It assembles the chain of stages that fetch what the cache lacks,
// beginning with the last one: live playlists, slices of large files, peers, origins.
func assemble(o Options, r *route) (*Edge, error) {
	cors, err := newCORS(o.CORSOrigins, o.QueryAll, o.Log)
	if err != nil {
		return nil, err
	}
	loop := request.Loop{Cluster: o.Cluster, Node: o.Node}
	headers := &request.HeaderPolicy{Tokens: o.Tokens, Subscribers: o.Subscribers != nil && !o.Public, DropCookies: o.DropCookies, Loop: loop}
	if !o.HideVia {
		headers.Via = "1.1 " + o.Node
	}
	parser := request.NewParser(headers, o.QueryAll)
	sender := exchange.New(o.Registerer)
	sender.Route = r.upstream
	shared, ofOrigins := r.parent, o.Registerer
	if shared == nil {
		videos := holding.New(cmp.Or(o.SliceHeld, o.Cache.Load().Limit/2))
		shared = &Edge{videos: videos, shedder: overload.New(o.Usage, videos.Share, o.Log, o.Registerer)}
		ofOrigins = r.metrics
	}
	shedder := shared.shedder
	timeouts := request.Timeouts{Head: o.OriginTimeout, Block: o.BlockTimeout}

	shown := new(stitch.Stitcher)
	origins := origins.New(origins.Options{List: o.Origins, Shown: shown, Loop: loop, Timeouts: timeouts, Hedge: o.Hedge, Probe: o.Probe,
		Encrypted: r.encrypted(&o), RightsFile: r.rightsFile(&o), AreWeir: o.Subscribers != nil && r.parent == nil, AskAtOnce: o.knowsCountries(),
		Sender: sender, Log: o.Log, Registerer: ofOrigins})
	peers := peers.New(peers.Options{Node: o.Node, Cluster: o.Peers, Shield: o.Shield, Ledger: o.Ledger, Loop: loop,
		Timeouts: timeouts, HopTimeout: o.HopTimeout, Fallback: o.Fallback, QueryAll: o.QueryAll,
		Next: origins, Sender: sender, Log: o.Log, Registerer: o.Registerer})
	slices, err := slicing.New(slicing.Options{Cache: r.cache, MinSize: o.SliceOver, SliceSize: o.Slice, Budget: shared.videos, QueryAll: o.QueryAll,
		Owns: peers.Owns, Next: origins.Guard(peers), Registerer: o.Registerer})
	if err != nil {
		return nil, err
	}
	reporter := newReporter(&o, loop, origins)
	playlists := live.New(live.Options{Playlists: o.Aware, Stitcher: shown, Cache: r.cache, QueryAll: o.QueryAll, Steering: func() bool { return o.steering() != nil },
		Headers: headers, Parser: parser, MayPrefetch: shedder.MayPrefetch, Placed: origins.Placed, Responds: origins.Responds, Next: presenceStage{reporter, slices}, Peers: peers, Log: o.Log})

	access := access.New(access.Options{Parser: parser, Shedder: shedder, Tokens: o.Tokens, Clients: o.Clients, Sessions: o.Sessions,
		Videos: shared.videos, Subscribers: o.Subscribers, Public: o.Public, Plays: o.Plays, TokenPlays: o.TokenPlays,
		PublicURL: o.PublicURL, OnPort80: o.OnPort80,
		Default: shared.access, Suffix: r.suffix, Renditions: playlists, Doorkeeper: o.Doorkeeper, OnlyCounts: o.DoorkeeperOnlyCounts,
		Rights: origins, Countries: o.Countries, Strip: r.upstream.Strip, Streams: o.Streams, RenewWith: o.RenewWith, Log: o.Log})
	reply := &responder{slices: slices, live: playlists, patience: o.OriginTimeout, cors: cors,
		status: newCacheStatus(o.Node, o.HideCacheStatus), metrics: newMetrics(o.Registerer, origins.Rights), log: o.Log}
	e := &Edge{
		opts: o, route: r, routes: routes{changed: make(chan struct{}, 1)}, cache: r.cache, shedder: shedder, access: access, live: playlists, origins: origins, reply: reply,
		cmsd:     newCMSD(&o),
		videos:   shared.videos,
		presence: reporter,
		writer:   personal.New(steeringName, entryPathway, o.Packed, o.Registerer),
		proxy:    &proxy{access: access, queryAll: o.QueryAll, headers: headers, origins: origins, cache: r.cache, reply: reply},
		steerer:  &steerer{opts: o.steering, node: o.Node, access: access, reply: reply},
		server: &peerServer{node: o.Node, cluster: o.Peers, shielded: o.Shield != nil, ledger: o.Ledger, vitals: o.Vitals, cache: r.cache,
			parser: parser, live: playlists, slices: slices, peers: peers, shedder: shedder, reply: reply, presence: reporter},
	}
	e.SetPublicKeys(e.opts.PublicKeys)
	e.apps = newAppServer(e, parser)
	e.browser = newBrowser(e)
	return e, nil
}

// Run measures the load periodically until ctx is done. Load shedding needs it.
func (e *Edge) Run(ctx context.Context) error { return e.shedder.Run(ctx) }

// Overload returns the current load level, what is refused, and the usage that led to it.
func (e *Edge) Overload() overload.Overload { return e.shedder.Overload() }

var _ web.AsyncHandler = (*Edge)(nil)

// Purge removes the objects that p selects from the cache of this edge, or makes them stale. A request
// that comes after it has returned never gets an older copy, whatever other edges have cached.
func (e *Edge) Purge(p cache.Purge) error { return e.opts.Cache.Purge(p) }
