package edge

import (
	"cmp"

	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/internal/origins"
	"weir/edge/internal/personal"
	"weir/edge/internal/picking"
	"weir/edge/internal/placement"
	"weir/edge/internal/request"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
)

// A route has parts of its own, so that it knows nothing of the playlists, origins and tokens of another. All routes
// share the cache's memory and disk, the peers, and what limits load and clients.
type route struct {
	spec       *routeSpec
	viewers    *dispatcher
	peerServer *peerServer
	origins    *origins.Stage
	access     *access.Control
	objects    *sharedObjects
	picker     *picking.Picker
	reply      *responder
}

// name returns the name of the route.
func (r *route) name() string { return cmp.Or(r.spec.settings.Name, DefaultRoute) }

// newRoute assembles a route: its chain, and the handlers for viewers and for peers in front of that.
func newRoute(s *routeSpec, shared sharedState, routes appRouter) (*route, error) {
	c, err := newChain(s, shared)
	if err != nil {
		return nil, err
	}
	c.headers.Guarded = routes.isGuarded
	o := &s.opts
	var viewers *dispatcher // its placer needs access control, which calls it only for requests
	control := access.New(access.Options{Parser: c.parser, Shedder: shared.shedder, Videos: shared.videos,
		Tokens: o.Tokens, RenewWith: o.RenewWith, Clients: o.Clients, Revoked: o.Revoked, Sessions: o.Sessions,
		Subscribers: o.Subscribers, Public: o.Public, Plays: o.Plays, TokenPlays: o.TokenPlays, Streams: o.Streams,
		PublicURL: o.PublicURL, OnPort80: o.OnPort80, Doorkeeper: o.Doorkeeper, OnlyCounts: o.DoorkeeperOnlyCounts,
		Default: s.defaultAccess, Suffix: s.suffix, Strip: s.upstream.Strip,
		Redirects: o.redirects, IsMedia: func(key string) bool { return c.live.Media(&request.Target{Key: key}) },
		RateOf:     func(path string) int64 { return c.live.Rates(path).Expected() },
		Renditions: c.live, Rights: c.origins, Countries: o.Countries, Log: o.Log, Relieves: o.CDNs.Relieves,
		Offloaded: func(req *web.Request, q access.Request) bool { return viewers.placer.Offloads(req, &q) }})
	refusals := newRefusalNoter(s, control, func() *lineup.Lineup { return viewers.apps.lineups.Load() })
	reply := &responder{slices: c.slices, live: c.live, patience: o.OriginTimeout, cors: s.cors, log: o.Log, refusals: refusals,
		status: newCacheStatus(o.Node, o.HideCacheStatus), metrics: newMetrics(o.Registerer, c.origins.Rights)}
	objects := &sharedObjects{parser: c.parser, cache: s.cache, live: c.live, origins: c.origins, reply: reply}
	viewers = newDispatcher(s, shared, c, control, objects, reply, routes)
	return &route{
		spec: s, origins: c.origins, access: control, objects: objects, picker: c.picker, reply: reply,
		viewers: viewers,
		peerServer: &peerServer{node: o.Node, cluster: o.Peers, shielded: o.Shield != nil, ledger: o.Ledger,
			vitals: o.Vitals, cache: s.cache, parser: c.parser, live: c.live, slices: c.slices, peers: c.peers,
			shedder: shared.shedder, reply: reply, presence: c.presence},
	}, nil
}

// newDispatcher assembles the parts that serve the viewers of a route. Each gets only parts that were made before it.
func newDispatcher(
	s *routeSpec, shared sharedState, c *chain,
	control *access.Control, objects *sharedObjects, reply *responder, routes appRouter,
) *dispatcher {
	o := &s.opts

	// What several kinds of request need.
	sharing := &sharingPolicy{access: control, cdnChecksViewers: o.CDNChecksViewers}
	counter := &counting.Counter{Audience: o.Audience, Suffix: s.suffix, Live: c.live, Shedder: shared.shedder,
		IsWeir: c.origins.AreWeir, CMSD: counting.NewCMSD(o.publicName())}
	watcher := &watcher{access: control, counter: counter, metrics: reply.metrics, refusals: reply.refusals}
	videos := &videoBudget{held: shared.videos, suffix: s.suffix, access: control, shedder: shared.shedder,
		metrics: reply.metrics}
	writer := personal.New(placement.SteeringName, placement.EntryPathway, o.Packed, o.Registerer)
	placer := placement.New(placement.Options{Control: shared.placement, Access: control, Live: c.live, Presence: c.presence,
		Counter: counter, Writer: writer, CORS: s.cors, Objects: objects, Picker: c.picker, Reply: reply,
		Steering: o.steering, Redirects: o.redirects, Node: o.Node, QueryAll: o.QueryAll, CDNs: o.CDNs, Countries: o.Countries,
		CDNChecksViewers: o.CDNChecksViewers, TooFar: o.TooFar, Registerer: o.Registerer})

	// Apps and the catalogue.
	backend := &appBackend{subscribers: o.Subscribers, access: control, objects: objects, routes: routes,
		isDefault: s.isDefault()}
	appServer := newAppServer(o, backend, writer, sharing, reply)
	catalog := &catalogFilter{routeID: s.upstream.ID, queryAll: o.QueryAll, access: control, apps: appServer.api,
		writer: writer, reply: reply}

	// From a cached object to a response.
	personaliser := &personaliser{writer: writer, access: control, live: c.live, placer: placer,
		queryVariables: o.QueryVariables, publicURL: o.PublicURL}
	delegator := &delegator{routeID: s.upstream.ID, metrics: reply.metrics}
	deliverer := &deliverer{placer: placer, access: control, live: c.live, presence: c.presence, catalog: catalog, minRate: o.MinRate,
		personaliser: personaliser, delegator: delegator, videos: videos, counter: counter, picker: c.picker, sharing: sharing, reply: reply}

	// Requests that may wait for upstream.
	proxy := &proxy{access: control, queryAll: o.QueryAll, headers: c.headers, origins: c.origins, cache: s.cache,
		picker: c.picker, sharing: sharing, reply: reply}
	misses := &missServer{placer: placer, queryAll: o.QueryAll, honourRequests: o.HonourRequests, access: control, cache: s.cache,
		live: c.live, objects: objects, proxy: proxy, watcher: watcher, deliverer: deliverer, counter: counter,
		sharing: sharing, reply: reply}
	negotiator := &negotiator{queryAll: o.QueryAll, honourRequests: o.HonourRequests, cache: s.cache, live: c.live,
		proxy: proxy, misses: misses, deliverer: deliverer}
	progressive := &progressiveServer{access: control, parser: c.parser, objects: objects, endless: o.Endless,
		presence: c.presence, watcher: watcher, videos: videos, deliverer: deliverer, reply: reply,
		placer: placer, picker: c.picker}
	keys := &keyServer{strip: s.upstream.Strip, originTimeout: o.OriginTimeout, access: control, parser: c.parser,
		origins: c.origins, objects: objects, reply: reply, public: shared.publicKeys}

	return &dispatcher{
		access: control, placer: placer, live: c.live, counter: counter, sharing: sharing, reply: reply,
		deliverer: deliverer, misses: misses, negotiator: negotiator, progressive: progressive, proxy: proxy,
		keys: keys, apps: appServer,
		reports:  &reportServer{access: control, shedder: shared.shedder, counter: counter, reply: reply},
		profiles: newProfileServer(o, control, reply),
		browser:  newBrowseServer(s, appServer.api, backend, reply),
	}
}
