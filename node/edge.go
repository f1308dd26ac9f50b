package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"time"

	"weir/cache"
	"weir/edge"
	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/census"
	"weir/edge/cluster"
	"weir/edge/hooks"
	"weir/edge/keys"
	"weir/edge/members"
	"weir/edge/profiles"
	"weir/edge/purge"
	"weir/edge/report"
	"weir/edge/streamlimit"
	"weir/edge/subscribers"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/transport/handover"
	"weir/internal/transport/limit"
	"weir/internal/transport/spool"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/internal/viewers/player"
	"weir/node/operations/admin"
	"weir/node/system/listen"
)

// leaveTimeout limits how long an edge that leaves the cluster waits until another one knows. Gossip repeats
// each message for up to 0.8 s, and there are two: that it drains, and that it is gone.
const leaveTimeout = 2 * time.Second

// NewEdge assembles an edge and opens its listeners; Run serves them.
func NewEdge(o Options[config.Edge]) (*Node, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := o.Config.Check(); err != nil && o.state == "" { // weir serve has checked it by its own rules
		return nil, err
	}
	if o.Config.Upstreams() == 0 {
		return nil, errors.New("origins: no origin is configured")
	}
	n.core.secrets.ledger, err = secrets.OpenLedger(nil, o.Config)
	if err != nil {
		return nil, err
	}
	if err := n.core.openAdmin(o.Config.Admin.Listen); err != nil {
		return nil, err
	}
	layers := openLayers(n, &o, false)
	n.edge, err = newEdgeNode(n.core, edgeNodeOptions{Config: o.Config, Generated: o.Generated, diskPatience: o.diskPatience, ledgerDisk: o.ledgerDisk})
	if err == nil {
		err = layers.govern(n, n.edge.inForce(), n.edge.role())
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// edgeNodeOptions configure an edge.
type edgeNodeOptions struct {
	Config    *config.Edge
	Generated *Generated // nil: the edge has only its real history

	// These are nil unless the node has an origin too.
	records  records.Store   // of that origin
	handover *handover.Table // has its bodies

	diskPatience time.Duration // for tests: how long the cache waits for its disk; 0: the default
	ledgerDisk   disk.FS       // for tests: takes the ledger of purges; nil: the real one
}

// edgeNode assembles the parts of an edge, and changes them at a reload. The parts do not know it.
type edgeNode struct {
	*coreNode
	o      edgeNodeOptions
	live   live[config.Edge]
	slab   *spool.Slab
	dialer *dialer
	meter  wire.Meter // of all viewer and peer listeners
	entryPart

	viewers     *viewerListeners
	domain      domainPart
	usual       usualPort
	clients     *limit.Clients
	origins     *originClients // of the default route
	routed      edgeRoutes
	playlists   *edge.Aware // nil: playlists are not read
	cache       *cache.Cache
	revocations *keys.Revocations
	countries   *keys.Countries
	verifier    *keys.Verifier
	signer      *keys.Signer
	purges      *purge.Applier
	records     *clusterRecords
	hooks       *hooks.Hooks // nil: there are none
	streams     *streamlimit.Limiter
	subscribers *subscribers.Copy // nil: there are none
	profiles    *profiles.Service // likewise
	capacity    *capacity
	audience    *audience.Counter
	cdns        *cdn.Set
	edge        *edge.Edge
	player      *player.Handler // in front of edge

	clusterPart
	drainPart

	// What operators use.
	reporter *members.Reporter
	revoker  *keys.Revoker
	purger   *purge.Purger
	sessions *members.SessionList
	census   *census.Census
	changes  *admin.Changes
	links    *admin.Links
}

// newEdgeNode makes the parts of an edge in n. After an error the caller closes n.
func newEdgeNode(n *coreNode, o edgeNodeOptions) (*edgeNode, error) {
	e := &edgeNode{coreNode: n, o: o, slab: spool.NewSlab(spool.SlabOptions{Sendable: int64(o.Config.Cache.Memory)})}
	e.live = live[config.Edge]{prepare: e.prepare, secrets: n.secrets.ledger.Edge, checkOpen: (*config.Edge).CheckOpen}
	e.o.Config = e.live.start(o.Config)
	e.dialer = &dialer{fetch: o.Config.Fetch, slab: e.slab, log: n.log, reg: n.registry, transport: n.transport}
	if o.handover != nil {
		e.dialer.local, e.dialer.handover = o.Config.Origins[0], o.handover
	} else { // an origin in the node has the settings in its records
		n.settings.follow = func(ctx context.Context) error {
			return n.settings.FollowDirectories(ctx, e.edge.AnnouncedSettings, e.live.get)
		}
	}
	n.limitHeap(e.slab)
	return e, e.assemble(e.o.Config)
}

// inForce returns the edge's config, through which it is reloaded.
func (e *edgeNode) inForce() *live[config.Edge] { return &e.live }

// role returns what the edge gives its node. It is called once.
func (e *edgeNode) role() role {
	return role{admin: e.adminOptions(), exposure: e.exposure, viewers: e.viewers, drain: func() config.Drain { return e.live.get().Drain }}
}

// edgeParts are those of an edge that an origin in its node uses, or that tests of whole nodes inspect.
type edgeParts struct {
	Edge        *edge.Edge
	Cache       *cache.Cache
	Census      *census.Census
	Countries   *keys.Countries
	Verifier    *keys.Verifier
	Subscribers *subscribers.Copy // nil: there are none
	Profiles    *profiles.Service // likewise
	Viewers     *viewerListeners
	Report      func() *report.Reporter
	Origins     func() []edge.Origin  // of the default route
	Peers       func() []cluster.Peer // the other edges that are alive
	PeerPort    func() *listen.Port   // nil: the edge is alone

	// CheckDomain refuses a first domain whose ports this process cannot open.
	CheckDomain func(now, next config.Domain) error
}

// parts returns the edge's parts.
func (e *edgeNode) parts() edgeParts {
	return edgeParts{Edge: e.edge, Cache: e.cache, Census: e.census, Countries: e.countries, Verifier: e.verifier,
		Subscribers: e.subscribers, Profiles: e.profiles, Viewers: e.viewers, Report: e.viewersReporter,
		Origins: e.origins.List, Peers: e.alivePeers, PeerPort: e.peerSocket.Load, CheckDomain: e.domain.checkPorts}
}

// assemble makes all parts, in the order that stopping reverses.
func (e *edgeNode) assemble(cfg *config.Edge) error {
	// This stops after hooks and cluster: once a disk that hangs has used up the stop's patience, later steps get little.
	e.life.background("totals of viewers", func(ctx context.Context) error { return e.census.RunDisk(ctx) })
	if !cfg.SharePort { // with share_port the system would send viewers here from now on, and other processes can serve them already
		if err := e.openViewers(cfg); err != nil {
			return err
		}
	}
	e.name = edgeName(cfg, cmp.Or(e.addrs.Viewers, e.addrs.ViewersTLS, cfg.Listen))
	e.membership.edge = e.name
	e.clients = limit.New(clientRules(&cfg.Clients))
	for _, open := range []func(*config.Edge) error{
		e.openOrigins, e.openCache, e.openTokens, e.openCluster, e.openHooks, e.openCDNs, e.openEdge, e.openRoutes, e.openPlayer, e.openOperations, e.eraseNames, e.openCensus, e.shelveGenerated, e.openHistory, e.addSecrets, e.addReports, e.servePeers, e.serveViewers, e.openDrain, e.runCDNs,
	} {
		if err := open(cfg); err != nil {
			return err
		}
	}
	e.life.onStop("viewers", e.finishViewers)
	e.life.onStop("leave the cluster", e.leaveCluster)
	return nil
}

// listenOptions returns what all sockets for viewers have in common.
func (e *edgeNode) listenOptions(cfg *config.Edge) listen.Options {
	return listen.Options{SharePort: cfg.SharePort, Sockets: e.sockets, Log: e.log}
}

func (e *edgeNode) openViewers(cfg *config.Edge) (err error) {
	if e.viewers, err = openViewers(e.life, e.listenOptions(cfg), cfg.Listen, &cfg.TLS); err == nil {
		e.addrs.Viewers, e.addrs.ViewersTLS = e.viewers.addrs()
	}
	return err
}

func (e *edgeNode) openOrigins(cfg *config.Edge) error {
	e.origins = newOriginClients(e.dialer, false)
	e.life.onStop("connections to origins", func(context.Context) error { e.origins.Close(); return nil })
	var c changes
	_, err := e.origins.prepare(&c, cfg, config.RouteS3{})
	c.commit()
	return err
}

// openCache opens the cache, and before it what reads playlists: that decides for how long they are
// fresh.
func (e *edgeNode) openCache(cfg *config.Edge) (err error) {
	var judge func(cache.Query, *web.Response, web.Freshness) web.Freshness
	if p := cfg.Playlists; p.Read {
		o := awareOptions(&p)
		o.Registerer = e.registry
		e.playlists = edge.NewAware(o)
		judge = e.playlists.Judge
	}
	o := cacheOptions(cfg)
	o.Slab, o.Judge, o.Registerer, o.Log = e.slab, judge, e.registry, e.log
	if o.Disk != nil {
		o.Disk.Patience = e.o.diskPatience
	}
	e.cache, err = cache.New(o)
	if errors.Is(err, cache.ErrDisk) {
		return fmt.Errorf("cache.disk.dir: %w", err)
	}
	if err != nil {
		return err
	}
	e.life.onStop("cache", func(context.Context) error { e.cache.Close(); return nil })
	e.purges = purge.NewApplier(purge.ApplierOptions{Cache: e.cache, Dir: cfg.Cache.Disk.Dir, FS: e.o.ledgerDisk, Log: e.log})
	return nil
}

// openTokens opens what checks viewers' tokens, and what signs them.
func (e *edgeNode) openTokens(cfg *config.Edge) (err error) {
	e.revocations, err = keys.NewRevocations(keys.RevocationsOptions{File: func() string { return e.live.get().Tokens.RevokedFile },
		Defaults: func() []string { return e.live.get().RevokedFiles() }, Log: e.log})
	if err != nil {
		return err
	}
	e.revocations.Inherit(e.sockets.Carry("revocations", e.revocations.Unsaved))
	e.life.background("revocations", e.revocations.Run)
	e.countries, err = keys.NewCountries(keys.CountriesOptions{File: cfg.Tokens.CountriesFile, Log: e.log, Registerer: e.registry,
		Load: func(file string) (keys.CountryDatabase, error) { return config.LoadCountries(file) }})
	if err != nil {
		return err
	}
	e.life.background("countries", e.countries.Run)
	e.verifier, err = keys.NewVerifier(keys.VerifierOptions{Settings: verifierSettingsOf(cfg), Revoked: &e.revocations.Set, Country: e.countries.Of, Log: e.log, Registerer: e.registry})
	if err != nil {
		return err
	}
	e.life.background("key sets", e.verifier.Run)
	e.records = &clusterRecords{e.purges, e.revocations, e.log}
	e.signer, err = keys.NewSigner(keys.SignerOptions{Settings: signerSettingsOf(cfg), Revoked: &e.revocations.Set, Log: e.log, Registerer: e.registry})
	return err
}

// openHooks opens what tracks sessions, if it is on.
func (e *edgeNode) openHooks(cfg *config.Edge) error {
	h := &cfg.Hooks
	if !h.On() {
		return nil
	}
	o := hooks.Options{Timeout: h.Timeout, Edge: e.name, Log: e.log, Registerer: e.registry}
	switch h.OnFailure {
	case config.HookAllows:
		o.OnFailure = hooks.AllowAll
	case config.HookRefuses:
		o.OnFailure = hooks.RefuseAll
	}
	for _, s := range []struct {
		key, url string
		service  **hooks.Service
	}{{"hooks.authorize", h.Authorize, &o.Authorize}, {"hooks.events", h.Events, &o.Events}} {
		if s.url == "" {
			continue
		}
		u, err := url.Parse(s.url)
		if err != nil {
			return fmt.Errorf("%s: %w", s.key, err)
		}
		client, err := e.dialer.dial(upstream.Options{Name: "hook", Base: &url.URL{Scheme: u.Scheme, Host: u.Host}, Private: !cfg.Fetch.TrustNetwork})
		if err != nil {
			return fmt.Errorf("%s: %w", s.key, err)
		}
		e.life.onStop("connections to "+s.key, func(context.Context) error { client.Close(); return nil })
		*s.service = &hooks.Service{Client: client, Path: max(u.Path, "/"), Query: u.RawQuery, Secret: h.Secret}
	}
	e.hooks = hooks.New(o)
	e.life.background("hooks", e.hooks.Run)
	return nil
}

// openEdge makes what serves viewers of all the parts before it.
func (e *edgeNode) openEdge(cfg *config.Edge) (err error) {
	e.capacity = &capacity{config: e.live.get, meter: &e.meter, cache: e.cache, machine: e.machine, members: e.seat.Alive,
		uplink: e.openUplink(), ignoreMachine: ignoresMachine()}
	e.streams = streamlimit.New(streamlimit.Options{Keeper: e.seat.Keeper, Edges: e.seat.Alive, Log: e.log, Registerer: e.registry,
		RefuseNewest: func() bool { return e.live.get().Tokens.Streams == config.StreamsRefuseNewest }})
	e.life.background("streams", e.streams.Run)
	e.audience = audience.New(audience.Options{Edge: e.name, Country: e.countries.Lookup, Edges: e.seat.Alive, Registerer: e.registry,
		HarmlessPaths: func() []string { return e.live.get().Log.HarmlessPaths }})
	e.life.background("audience", e.audience.Run)
	o := edgeOptions(cfg)
	o.Audience = e.audience
	o.CDNs = e.cdns
	o.Node = e.name
	o.Cache, o.CacheDir = e.cache, cfg.Cache.Disk.Dir
	o.Endless = &e.state.endless
	o.Origins = e.origins.List
	o.Tokens = e.verifier.Source()
	o.Aware = e.playlists
	o.Clients, o.Revoked = e.clients, &e.revocations.Set
	o.Usage = e.capacity.Usage
	o.Quality = e.qualityPolicy
	o.Vitals = func() string { return e.reporter.Vitals() } // made below; not called before Run
	o.Streams = e.streams.ByAddress
	o.RenewWith = e.signer.Key
	o.QueryVariables = func() bool { return e.live.get().Tokens.QueryVariables }
	o.PublicURL = func() string { return e.live.get().PublicURL }
	o.OnPort80 = config.OnPort80(cfg.Listen)
	o.CDNChecksViewers = func() bool { return e.live.get().CDN.ChecksViewers }
	o.Countries, o.RightsFile = e.countries, cfg.StateFile("rights.json")
	o.Log = e.log
	o.Registerer = e.registry
	if e.playlists != nil {
		o.MinRate = minRate(e.playlists.Rate, e.live.get)
	}
	if e.hooks != nil {
		o.Doorkeeper, o.DoorkeeperOnlyCounts = e.hooks, cfg.Hooks.Authorize == ""
	}
	o.Peers, o.Ledger, o.CurrentSteering = &e.seat, &e.seat, e.steering.Load
	o.Redirects = e.redirects
	e.avoidStallsAtADistance(&o)
	if c := e.seat.Cluster(); c != nil && c.Shield() != nil {
		o.Shield = c.Shield()
	}
	e.serveViewerAPI(cfg, &o)
	e.admitSubscribers(cfg, &o)
	if e.edge, err = edge.New(o); err != nil {
		return err
	}
	e.life.readFirst("saved EPG", func(context.Context) { e.edge.ReadSavedEPG() })
	e.life.background("revoked viewers", func(ctx context.Context) error { return e.revocations.CheckWaiting(ctx, e.edge.Readmit) })
	e.life.background("probes", e.edge.RunProbes)
	e.life.onStart(e.edge.AwaitEncryption) // before the listeners
	e.life.background("overload", e.edge.Run)
	return nil
}

// openOperations makes what the operator's API uses.
func (e *edgeNode) openOperations(cfg *config.Edge) error {
	e.reporter = members.NewReporter(members.Options{Name: e.name, Zone: cfg.Cluster.Zone, Version: e.version, Weight: cfg.Cluster.Weight,
		Cluster: e.seat.Cluster, Edge: e.edge, State: &e.state, Requests: e.capacity.Requests, MissingKeys: e.missingKeys, Intake: e.intake,
		Remaining: e.remaining, Counted: e.counted.Load, Expendable: e.isExpendable, Log: e.log})
	ledger := &edgeLedger{edge: e.name, records: e.records, seat: &e.seat, run: uint64(time.Now().UnixNano())}
	e.purger = purge.NewPurger(purge.PurgerOptions{Applier: e.purges, Ledger: ledger, Locate: e.edge.Locate})
	e.revoker = keys.NewRevoker(keys.RevokerOptions{Revocations: e.revocations, Ledger: ledger, Log: e.log})
	e.sessions = &members.SessionList{Edge: e.name, Own: e.audience, Peers: e.reporter.Peers, Log: e.log, Revoked: &e.revocations.Set}
	if e.subscribers != nil {
		e.sessions.Subscriber = e.subscribers.Named
	}
	if e.hooks != nil {
		e.sessions.Own = e.hooks
	}
	return nil
}

// openCensus opens what counts the viewers of all edges. It stops after the viewers' listeners, so that its last
// count has all, and before the cluster, so that it can inform the others.
func (e *edgeNode) openCensus(cfg *config.Edge) error {
	mayVanish := func(name string) bool {
		if name == e.name {
			return e.isAutoscaled()
		}
		return e.isExpendable(name)
	}
	e.census = census.New(census.Options{Edge: e.name, Own: e.audience, Peers: e.reporter.Peers, Dir: cfg.ViewersDir(), Log: e.log, Registerer: e.registry,
		HistoryMax: int64(cfg.Viewers.HistoryMax), Autoscaled: mayVanish, KeysDir: cfg.StateFile("history-keys"),
		Secrets:        func() []string { return historySecrets(e.live.get()) },
		ClusterSecrets: func() []string { return censusSecrets(e.live.get()) }})
	e.life.background("census", e.census.Run)
	return nil
}

// routes returns the operator's API.
func (e *edgeNode) routes() []admin.Route {
	return slices.Concat(admin.ClusterRoutes(e.reporter), admin.PurgeRoutes(e.purger), admin.SessionRoutes(e.sessions), admin.ViewerRoutes(e.census),
		admin.CDNRoutes(cdnService{e.cdns, e.census, e.cdnPrices}), admin.ReportRoutes(e.viewersReporter()))
}

// serveViewers serves the listeners that viewers use.
func (e *edgeNode) serveViewers(cfg *config.Edge) error {
	if e.viewers == nil {
		if err := e.openViewers(cfg); err != nil {
			return err
		}
	}
	balancer := func(a netip.Addr) bool { return e.live.get().Balancers.Has(a) }
	o := wire.FastOptions{Handler: e.player, Log: e.log, Registerer: e.registry, Meter: &e.meter, AnyPath: true, Gate: e.clients, Balancer: balancer,
		Streams: e.carried}
	e.life.onStart(e.awaitServable)
	e.serveDomain(o)
	e.life.background("entry", e.followEntry)
	if err := e.serveUsualPort(cfg, o); err != nil {
		return err
	}
	return e.viewers.serve(e.life, o, edgeLimits(cfg), e.identity(cfg))
}

func (e *edgeNode) identity(cfg *config.Edge) identity {
	lasting := func() bool { return !e.isAutoscaled() }
	return identity{tls: &cfg.TLS, cluster: &cfg.Cluster, name: e.name, peers: e.alivePeers, lasting: lasting}
}

// prepare gets ready what a reload changes.
func (e *edgeNode) prepare(c *changes, old, new *config.Edge) error {
	verifier, err := e.verifier.Prepare(verifierSettingsOf(new))
	if err != nil {
		return err
	}
	// The default route gains tokens and origins before it takes over requests from other routes, and loses them after.
	tokens, origins := c, c
	var late changes
	if !new.Tokens.On() {
		tokens = &late
	}
	if len(new.Origins) == 0 {
		origins = &late
	}
	tokens.add(verifier, nil)
	signer, err := e.signer.Prepare(signerSettingsOf(new))
	if err != nil {
		return err
	}
	c.add(signer, nil)
	countries, err := e.countries.Prepare(new.Tokens.CountriesFile)
	if err != nil {
		return err
	}
	c.add(countries, nil)
	cdns, err := e.cdns.Prepare(providersOf(new))
	if err != nil {
		return err
	}
	c.add(cdns, nil)
	if err := e.prepareCluster(c, new); err != nil { // before the certificates get the cluster's secret
		return err
	}
	if err := e.viewers.prepare(c, edgeLimits(old), edgeLimits(new), e.identity(new)); err != nil {
		return err
	}
	if err := e.usual.prepare(c, edgeLimits(old), edgeLimits(new)); err != nil {
		return err
	}
	if err := e.peers.prepare(c, edgeLimits(old), edgeLimits(new)); err != nil {
		return err
	}
	if _, err := e.origins.prepare(origins, new, config.RouteS3{}); err != nil {
		return err
	}
	if err := e.prepareAdmin(c, &new.Admin.Admin); err != nil {
		return err
	}
	if err := e.prepareRoutes(c, new); err != nil {
		return err
	}
	if err := e.preparePlayer(c, new); err != nil {
		return err
	}
	c.add(late.commit, late.discard)
	c.add(func() {
		e.clients.Store(clientRules(&new.Clients))
		e.edge.SetPublicKeys(new.DRM.Public || e.o.Config.Hooks.Authorize != "") // hooks change only with the process
		e.setClusterSecrets(&new.Cluster)
		e.setSubscribersSecrets(new)
		e.setLogLevel(new.Log)
	}, nil)
	return nil
}
