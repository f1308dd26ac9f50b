package edge

import (
	"cmp"
	"sync/atomic"

	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/internal/holding"
	"weir/edge/internal/origins"
	"weir/edge/internal/overload"
	"weir/edge/internal/personal"
	"weir/edge/internal/quality"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// sharedState is what holds for all routes together.
type sharedState struct {
	shedder    *overload.Shedder
	videos     *holding.Budget
	overflow   *overflow
	quality    *qualityControl
	publicKeys *atomic.Bool // as Options.PublicKeys
}

func newSharedState(o *Options) sharedState {
	videos := holding.New(cmp.Or(o.SliceHeld, o.Cache.Load().Limit/2))
	governor := new(quality.Governor)
	shedder := overload.New(withLowered(o.Usage, governor), videos.Share, o.Log, o.Registerer)
	publicKeys := new(atomic.Bool)
	publicKeys.Store(o.PublicKeys)
	overflow := &overflow{table: o.redirects}
	return sharedState{shedder: shedder, videos: videos, publicKeys: publicKeys, overflow: overflow,
		quality: newQualityControl(o, governor, shedder, overflow.hasRoom)}
}

// A route has parts of its own, so that it knows nothing of the playlists, origins and tokens of another. All routes
// share the cache's memory and disk, the peers, and what limits load and clients.
type route struct {
	spec       *routeSpec
	viewers    *dispatcher
	peerServer *peerServer
	origins    *origins.Stage
	access     *access.Control
	objects    *sharedObjects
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
	offloader := &offloader{cdns: o.CDNs, countries: o.Countries, live: c.live, presence: c.presence, titles: &titleReader{live: c.live}}
	control := access.New(access.Options{Parser: c.parser, Shedder: shared.shedder, Videos: shared.videos,
		Tokens: o.Tokens, RenewWith: o.RenewWith, Clients: o.Clients, Sessions: o.Sessions,
		Subscribers: o.Subscribers, Public: o.Public, Plays: o.Plays, TokenPlays: o.TokenPlays, Streams: o.Streams,
		PublicURL: o.PublicURL, OnPort80: o.OnPort80, Doorkeeper: o.Doorkeeper, OnlyCounts: o.DoorkeeperOnlyCounts,
		Default: s.defaultAccess, Suffix: s.suffix, Strip: s.upstream.Strip,
		Redirects: o.redirects, IsMedia: func(key string) bool { return c.live.Media(&request.Target{Key: key}) },
		Renditions: c.live, Rights: c.origins, Countries: o.Countries, Log: o.Log,
		Offloaded: func(req *web.Request, q access.Request) bool { return offloader.takes(req, &q) }})
	reply := &responder{slices: c.slices, live: c.live, patience: o.OriginTimeout, cors: s.cors, log: o.Log, refusals: newRefusalNoter(o),
		status: newCacheStatus(o.Node, o.HideCacheStatus), metrics: newMetrics(o.Registerer, c.origins.Rights)}
	objects := &sharedObjects{parser: c.parser, cache: s.cache, live: c.live, reply: reply}
	return &route{
		spec: s, origins: c.origins, access: control, objects: objects, reply: reply,
		viewers: newDispatcher(s, shared, c, control, objects, reply, offloader, routes),
		peerServer: &peerServer{node: o.Node, cluster: o.Peers, shielded: o.Shield != nil, ledger: o.Ledger,
			vitals: o.Vitals, cache: s.cache, parser: c.parser, live: c.live, slices: c.slices, peers: c.peers,
			shedder: shared.shedder, reply: reply, presence: c.presence},
	}, nil
}

// newDispatcher assembles the parts that serve the viewers of a route. Each gets only parts that were made before it.
func newDispatcher(
	s *routeSpec, shared sharedState, c *chain,
	control *access.Control, objects *sharedObjects, reply *responder, offloader *offloader, routes appRouter,
) *dispatcher {
	o := &s.opts

	// What several kinds of request need.
	sharing := &sharingPolicy{access: control, cdnChecksViewers: o.CDNChecksViewers}
	counter := &counting.Counter{Audience: o.Audience, Suffix: s.suffix, Live: c.live, Shedder: shared.shedder,
		IsWeir: c.origins.AreWeir, CMSD: counting.NewCMSD(o.publicName())}
	offloader.access, offloader.counter, offloader.reply = control, counter, reply
	watcher := &watcher{access: control, counter: counter, metrics: reply.metrics, refusals: reply.refusals}
	videos := &videoBudget{held: shared.videos, suffix: s.suffix, access: control, shedder: shared.shedder,
		metrics: reply.metrics}
	writer := personal.New(steeringName, entryPathway, o.Packed, o.Registerer)
	steerer := &steerer{opts: o.steering, redirects: o.redirects, node: o.Node, access: control, reply: reply,
		quality: &qualitySteerer{governor: shared.quality.Governor, access: control, live: c.live, writer: writer,
			counter: counter, sharing: sharing, queryAll: o.QueryAll}}
	redirector := &redirector{table: o.redirects, queryAll: o.QueryAll, access: control, steerer: steerer,
		overflow: shared.overflow, reply: reply}

	// Apps and the catalogue.
	backend := &appBackend{subscribers: o.Subscribers, access: control, objects: objects, routes: routes,
		isDefault: s.isDefault()}
	appServer := newAppServer(o, backend, writer, sharing, reply)
	catalog := &catalogFilter{routeID: s.upstream.ID, queryAll: o.QueryAll, access: control, apps: appServer.api,
		writer: writer, reply: reply}

	// From a cached object to a response.
	personaliser := &personaliser{writer: writer, access: control, live: c.live, steerer: steerer,
		queryVariables: o.QueryVariables, publicURL: o.PublicURL, governor: shared.quality.Governor, counter: counter}
	adviser := &adviser{governor: shared.quality.Governor, live: c.live, counter: counter, sharing: sharing}
	delegator := &delegator{routeID: s.upstream.ID, metrics: reply.metrics}
	deliverer := &deliverer{titles: offloader.titles, access: control, live: c.live, presence: c.presence, catalog: catalog, minRate: o.MinRate,
		personaliser: personaliser, adviser: adviser, delegator: delegator, videos: videos, counter: counter, reply: reply,
		signer: newPlaylistSigner(offloader)}

	// Requests that may wait for upstream.
	proxy := &proxy{access: control, queryAll: o.QueryAll, headers: c.headers, origins: c.origins, cache: s.cache,
		reply: reply}
	misses := &missServer{titles: offloader.titles, queryAll: o.QueryAll, honourRequests: o.HonourRequests, access: control, cache: s.cache,
		live: c.live, objects: objects, proxy: proxy, watcher: watcher, deliverer: deliverer, counter: counter,
		sharing: sharing, reply: reply}
	negotiator := &negotiator{queryAll: o.QueryAll, honourRequests: o.HonourRequests, cache: s.cache, live: c.live,
		proxy: proxy, misses: misses, deliverer: deliverer}
	progressive := &progressiveServer{access: control, parser: c.parser, objects: objects, endless: o.Endless,
		presence: c.presence, watcher: watcher, videos: videos, deliverer: deliverer, reply: reply,
		governor: shared.quality.Governor}
	keys := &keyServer{strip: s.upstream.Strip, originTimeout: o.OriginTimeout, access: control, parser: c.parser,
		origins: c.origins, objects: objects, reply: reply, public: shared.publicKeys}

	return &dispatcher{
		titles: offloader.titles,
		access: control, live: c.live, counter: counter, sharing: sharing, reply: reply,
		deliverer: deliverer, misses: misses, negotiator: negotiator, progressive: progressive, proxy: proxy,
		steerer: steerer, redirector: redirector, offloader: offloader, keys: keys, apps: appServer, tooFar: o.TooFar,
		substituter: &substituter{adviser: adviser, access: control, objects: objects, reply: reply},
		reports:     &reportServer{access: control, shedder: shared.shedder, counter: counter, reply: reply},
		profiles:    newProfileServer(o, control, reply),
		browser:     newBrowseServer(s, appServer.api, backend, reply),
	}
}
