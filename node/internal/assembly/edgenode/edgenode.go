// Package edgenode assembles an edge from its config, and changes its parts at a reload.
//
// edgenode.go makes the parts in the order that stopping reverses, and options.go says what the config means to them.
package edgenode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"time"

	"weir/cache"
	"weir/edge"
	"weir/edge/audience"
	"weir/edge/cdn"
	"weir/edge/census"
	"weir/edge/hooks"
	"weir/edge/keys"
	"weir/edge/members"
	"weir/edge/profiles"
	"weir/edge/purge"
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
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/viewers/player"
	"weir/node/operations/admin"
	"weir/node/system/listen"
)

// leaveTimeout limits how long an edge that leaves the cluster waits until another one knows. Gossip repeats
// each message for up to 0.8 s, and there are two: that it drains, and that it is gone.
const leaveTimeout = 2 * time.Second

// Options configure an edge.
type Options struct {
	Config    *config.Edge
	Generated *Generated // nil: the edge has only its real history

	// These are nil unless the node has an origin too.
	Records  records.Store   // of that origin
	Handover *handover.Table // has its bodies

	DiskPatience time.Duration // for tests: how long the cache waits for its disk; 0: the default
	LedgerDisk   disk.FS       // for tests: takes the ledger of purges; nil: the real one
}

// A Part is the edge of a node. It assembles the parts of that edge, and changes them at a reload. The parts do not know it.
type Part struct {
	*core.Node
	o      Options
	live   reload.Config[config.Edge]
	slab   *spool.Slab
	dialer *dialer
	meter  wire.Meter // of all viewer and peer listeners
	entryPart

	viewers     *listeners.Viewers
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

// New makes the parts of an edge in n. After an error the caller closes n.
func New(n *core.Node, o Options) (*Part, error) {
	e := &Part{Node: n, o: o, slab: spool.NewSlab(spool.SlabOptions{Sendable: int64(o.Config.Cache.Memory)})}
	e.live = reload.Config[config.Edge]{Prepare: e.prepare, Secrets: n.Secrets.Ledger.Edge, CheckOpen: (*config.Edge).CheckOpen}
	e.o.Config = e.live.Start(o.Config)
	e.dialer = &dialer{fetch: o.Config.Fetch, slab: e.slab, log: n.Log, reg: n.Registry, transport: n.Transport}
	if o.Handover != nil {
		e.dialer.local, e.dialer.handover = o.Config.Origins[0], o.Handover
	} else { // an origin in the node has the settings in its records
		n.Settings.Follow = func(ctx context.Context) error {
			return n.Settings.FollowDirectories(ctx, e.edge.AnnouncedSettings, e.live.Get)
		}
	}
	n.LimitHeap(e.slab)
	return e, e.assemble(e.o.Config)
}

// Config returns the edge's config, through which it is reloaded.
func (e *Part) Config() *reload.Config[config.Edge] { return &e.live }

// Role returns what the edge gives its node. It is called once.
func (e *Part) Role() core.Role {
	return core.Role{Admin: e.adminOptions(), Exposure: e.exposure, Viewers: e.viewers, Drain: func() config.Drain { return e.live.Get().Drain }}
}

// assemble makes all parts, in the order that stopping reverses.
func (e *Part) assemble(cfg *config.Edge) error {
	// This stops after hooks and cluster: once a disk that hangs has used up the stop's patience, later steps get little.
	e.Life.Background("totals of viewers", func(ctx context.Context) error { return e.census.RunDisk(ctx) })
	if !cfg.SharePort { // with share_port the system would send viewers here from now on, and other processes can serve them already
		if err := e.openViewers(cfg); err != nil {
			return err
		}
	}
	e.Name = edgeName(cfg, cmp.Or(e.Addrs.Viewers, e.Addrs.ViewersTLS, cfg.Listen))
	e.Membership.Edge = e.Name
	e.clients = limit.New(clientRules(&cfg.Clients))
	for _, open := range []func(*config.Edge) error{
		e.openOrigins, e.openCache, e.openTokens, e.openCluster, e.openHooks, e.openCDNs, e.openEdge, e.openRoutes, e.openPlayer, e.openOperations, e.eraseNames, e.openCensus, e.addGeneratedHistory, e.openHistory, e.addSecrets, e.addReports, e.servePeers, e.serveViewers, e.openDrain, e.runCDNs,
	} {
		if err := open(cfg); err != nil {
			return err
		}
	}
	e.Life.OnStop("viewers", e.finishViewers)
	e.Life.OnStop("leave the cluster", e.LeaveCluster)
	return nil
}

// listenOptions returns what all sockets for viewers have in common.
func (e *Part) listenOptions(cfg *config.Edge) listen.Options {
	return listen.Options{SharePort: cfg.SharePort, Sockets: e.Sockets, Log: e.Log}
}

func (e *Part) openViewers(cfg *config.Edge) (err error) {
	if e.viewers, err = listeners.OpenViewers(e.Life, e.listenOptions(cfg), cfg.Listen, &cfg.TLS); err == nil {
		e.Addrs.Viewers, e.Addrs.ViewersTLS = e.viewers.Addrs()
	}
	return err
}

func (e *Part) openOrigins(cfg *config.Edge) error {
	e.origins = newOriginClients(e.dialer, false)
	e.Life.OnStop("connections to origins", func(context.Context) error { e.origins.Close(); return nil })
	var c reload.Changes
	_, err := e.origins.prepare(&c, cfg, config.RouteS3{})
	c.Commit()
	return err
}

// openCache opens the cache, and before it what reads playlists: that decides for how long they are
// fresh.
func (e *Part) openCache(cfg *config.Edge) (err error) {
	var judge func(cache.Query, *web.Response, web.Freshness) web.Freshness
	if p := cfg.Playlists; p.Read {
		o := awareOptions(&p)
		o.Registerer = e.Registry
		e.playlists = edge.NewAware(o)
		judge = e.playlists.Judge
	}
	o := cacheOptions(cfg)
	o.Slab, o.Judge, o.Registerer, o.Log = e.slab, judge, e.Registry, e.Log
	if o.Disk != nil {
		o.Disk.Patience = e.o.DiskPatience
	}
	e.cache, err = cache.New(o)
	if errors.Is(err, cache.ErrDisk) {
		return fmt.Errorf("cache.disk.dir: %w", err)
	}
	if err != nil {
		return err
	}
	e.Life.OnStop("cache", func(context.Context) error { e.cache.Close(); return nil })
	e.purges = purge.NewApplier(purge.ApplierOptions{Cache: e.cache, Dir: cfg.Cache.Disk.Dir, FS: e.o.LedgerDisk, Log: e.Log})
	return nil
}

// openTokens opens what checks viewers' tokens, and what signs them.
func (e *Part) openTokens(cfg *config.Edge) (err error) {
	e.revocations, err = keys.NewRevocations(keys.RevocationsOptions{File: func() string { return e.live.Get().Tokens.RevokedFile },
		Defaults: func() []string { return e.live.Get().RevokedFiles() }, Log: e.Log})
	if err != nil {
		return err
	}
	e.revocations.Inherit(e.Sockets.Carry("revocations", e.revocations.Unsaved))
	e.Life.Background("revocations", e.revocations.Run)
	e.countries, err = keys.NewCountries(keys.CountriesOptions{File: cfg.Tokens.CountriesFile, Log: e.Log, Registerer: e.Registry,
		Load: func(file string) (keys.CountryDatabase, error) { return config.LoadCountries(file) }})
	if err != nil {
		return err
	}
	e.Life.Background("countries", e.countries.Run)
	e.verifier, err = keys.NewVerifier(keys.VerifierOptions{Settings: verifierSettingsOf(cfg), Revoked: &e.revocations.Set, Country: e.countries.Of, Log: e.Log, Registerer: e.Registry})
	if err != nil {
		return err
	}
	e.Life.Background("key sets", e.verifier.Run)
	e.records = &clusterRecords{e.purges, e.revocations, e.Log}
	e.signer, err = keys.NewSigner(keys.SignerOptions{Settings: signerSettingsOf(cfg), Revoked: &e.revocations.Set, Log: e.Log, Registerer: e.Registry})
	return err
}

// openHooks opens what tracks sessions, if it is on.
func (e *Part) openHooks(cfg *config.Edge) error {
	h := &cfg.Hooks
	if !h.On() {
		return nil
	}
	o := hooks.Options{Timeout: h.Timeout, Edge: e.Name, Log: e.Log, Registerer: e.Registry}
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
		e.Life.OnStop("connections to "+s.key, func(context.Context) error { client.Close(); return nil })
		*s.service = &hooks.Service{Client: client, Path: max(u.Path, "/"), Query: u.RawQuery, Secret: h.Secret}
	}
	e.hooks = hooks.New(o)
	e.Life.Background("hooks", e.hooks.Run)
	return nil
}

// openEdge makes what serves viewers of all the parts before it.
func (e *Part) openEdge(cfg *config.Edge) (err error) {
	e.capacity = &capacity{config: e.live.Get, meter: &e.meter, cache: e.cache, machine: e.Machine, members: e.Seat.Alive,
		uplink: e.openUplink(), ignoreMachine: core.IgnoresMachine()}
	e.streams = streamlimit.New(streamlimit.Options{Keeper: e.Seat.Keeper, Edges: e.Seat.Alive, Log: e.Log, Registerer: e.Registry,
		RefuseNewest: func() bool { return e.live.Get().Tokens.Streams == config.StreamsRefuseNewest }})
	e.Life.Background("streams", e.streams.Run)
	e.audience = audience.New(audience.Options{Edge: e.Name, Country: e.countries.Lookup, Edges: e.Seat.Alive, Registerer: e.Registry,
		HarmlessPaths: func() []string { return e.live.Get().Log.HarmlessPaths }})
	e.Life.Background("audience", e.audience.Run)
	o := edgeOptions(cfg)
	o.Audience = e.audience
	o.CDNs = e.cdns
	o.Node = e.Name
	o.Cache, o.CacheDir = e.cache, cfg.Cache.Disk.Dir
	o.Endless = &e.State.Endless
	o.Origins = e.origins.List
	o.Tokens = e.verifier.Source()
	o.Aware = e.playlists
	o.Clients, o.Revoked = e.clients, &e.revocations.Set
	o.Usage = e.capacity.Usage
	o.Quality = e.qualityPolicy
	o.Vitals = func() string { return e.reporter.Vitals() } // made below; not called before Run
	o.Streams = e.streams.ByAddress
	o.RenewWith = e.signer.Key
	o.QueryVariables = func() bool { return e.live.Get().Tokens.QueryVariables }
	o.PublicURL = func() string { return e.live.Get().PublicURL }
	o.OnPort80 = config.OnPort80(cfg.Listen)
	o.CDNChecksViewers = func() bool { return e.live.Get().CDN.ChecksViewers }
	o.Countries, o.RightsFile = e.countries, cfg.StateFile("rights.json")
	o.Log = e.Log
	o.Registerer = e.Registry
	if e.playlists != nil {
		o.MinRate = minRate(e.playlists.Rate, e.live.Get)
	}
	if e.hooks != nil {
		o.Doorkeeper, o.DoorkeeperOnlyCounts = e.hooks, cfg.Hooks.Authorize == ""
	}
	o.Peers, o.Ledger, o.CurrentSteering = &e.Seat, &e.Seat, e.steering.Load
	o.Redirects = e.redirects
	e.adaptToDistance(&o)
	if c := e.Seat.Cluster(); c != nil && c.Shield() != nil {
		o.Shield = c.Shield()
	}
	e.serveViewerAPI(cfg, &o)
	e.admitSubscribers(cfg, &o)
	if e.edge, err = edge.New(o); err != nil {
		return err
	}
	e.Life.ReadFirst("saved EPG", func(context.Context) { e.edge.ReadSavedEPG() })
	e.Life.Background("revoked viewers", func(ctx context.Context) error { return e.revocations.CheckWaiting(ctx, e.edge.Readmit) })
	e.Life.Background("probes", e.edge.RunProbes)
	e.Life.OnStart(e.edge.AwaitEncryption) // before the listeners
	e.Life.Background("overload", e.edge.Run)
	return nil
}

// openOperations makes what the operator's API uses.
func (e *Part) openOperations(cfg *config.Edge) error {
	e.reporter = members.NewReporter(members.Options{Name: e.Name, Zone: cfg.Cluster.Zone, Version: e.Version, Weight: cfg.Cluster.Weight,
		Cluster: e.Seat.Cluster, Edge: e.edge, State: &e.State, Requests: e.capacity.Requests, MissingKeys: e.missingKeys, Intake: e.intake,
		Remaining: e.remaining, Counted: e.counted.Load, Expendable: e.isExpendable, Log: e.Log})
	ledger := &edgeLedger{edge: e.Name, records: e.records, seat: &e.Seat, run: uint64(time.Now().UnixNano())}
	e.purger = purge.NewPurger(purge.PurgerOptions{Applier: e.purges, Ledger: ledger, Locate: e.edge.Locate})
	e.revoker = keys.NewRevoker(keys.RevokerOptions{Revocations: e.revocations, Ledger: ledger, Log: e.Log})
	e.sessions = &members.SessionList{Edge: e.Name, Own: e.audience, Peers: e.reporter.Peers, Log: e.Log, Revoked: &e.revocations.Set}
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
func (e *Part) openCensus(cfg *config.Edge) error {
	mayVanish := func(name string) bool {
		if name == e.Name {
			return e.isAutoscaled()
		}
		return e.isExpendable(name)
	}
	e.census = census.New(census.Options{Edge: e.Name, Own: e.audience, Peers: e.reporter.Peers, Dir: cfg.ViewersDir(), Log: e.Log, Registerer: e.Registry,
		HistoryMax: int64(cfg.Viewers.HistoryMax), Autoscaled: mayVanish, KeysDir: cfg.StateFile("history-keys"),
		Secrets:        func() []string { return historySecrets(e.live.Get()) },
		ClusterSecrets: func() []string { return censusSecrets(e.live.Get()) }})
	e.Life.Background("census", e.census.Run)
	return nil
}

// routes returns the operator's API.
func (e *Part) routes() []admin.Route {
	return slices.Concat(admin.ClusterRoutes(e.reporter), admin.PurgeRoutes(e.purger), admin.SessionRoutes(e.sessions), admin.ViewerRoutes(e.census),
		admin.CDNRoutes(cdnService{e.cdns, e.census, e.cdnPrices}), admin.ReportRoutes(e.viewersReporter()))
}

// serveViewers serves the listeners that viewers use.
func (e *Part) serveViewers(cfg *config.Edge) error {
	if e.viewers == nil {
		if err := e.openViewers(cfg); err != nil {
			return err
		}
	}
	balancer := func(a netip.Addr) bool { return e.live.Get().Balancers.Has(a) }
	o := wire.FastOptions{Handler: e.player, Log: e.Log, Registerer: e.Registry, Meter: &e.meter, AnyPath: true, Gate: e.clients, Balancer: balancer,
		Streams: e.TSStreams}
	e.Life.OnStart(e.awaitServable)
	e.serveDomain(o)
	e.Life.Background("entry", e.followEntry)
	if err := e.serveUsualPort(cfg, o); err != nil {
		return err
	}
	return e.viewers.Serve(e.Life, o, listeners.EdgeLimits(cfg), e.identity(cfg))
}

func (e *Part) identity(cfg *config.Edge) listeners.Identity {
	isPermanent := func() bool { return !e.isAutoscaled() }
	return listeners.Identity{TLS: &cfg.TLS, Cluster: &cfg.Cluster, Name: e.Name, Peers: e.alivePeers, IsPermanent: isPermanent}
}

// prepare gets ready what a reload changes.
func (e *Part) prepare(c *reload.Changes, old, new *config.Edge) error {
	verifier, err := e.verifier.Prepare(verifierSettingsOf(new))
	if err != nil {
		return err
	}
	// The default route gains tokens and origins before it takes over requests from other routes, and loses them after.
	tokens, origins := c, c
	var late reload.Changes
	if !new.Tokens.On() {
		tokens = &late
	}
	if len(new.Origins) == 0 {
		origins = &late
	}
	tokens.Add(verifier, nil)
	signer, err := e.signer.Prepare(signerSettingsOf(new))
	if err != nil {
		return err
	}
	c.Add(signer, nil)
	countries, err := e.countries.Prepare(new.Tokens.CountriesFile)
	if err != nil {
		return err
	}
	c.Add(countries, nil)
	cdns, err := e.cdns.Prepare(providersOf(new))
	if err != nil {
		return err
	}
	c.Add(cdns, nil)
	if err := e.prepareCluster(c, new); err != nil { // before the certificates get the cluster's secret
		return err
	}
	if err := e.viewers.Prepare(c, listeners.EdgeLimits(old), listeners.EdgeLimits(new), e.identity(new)); err != nil {
		return err
	}
	if err := e.usual.prepare(c, listeners.EdgeLimits(old), listeners.EdgeLimits(new)); err != nil {
		return err
	}
	if err := e.peers.Prepare(c, listeners.EdgeLimits(old), listeners.EdgeLimits(new)); err != nil {
		return err
	}
	if _, err := e.origins.prepare(origins, new, config.RouteS3{}); err != nil {
		return err
	}
	if err := e.PrepareAdmin(c, &new.Admin.Admin); err != nil {
		return err
	}
	if err := e.prepareRoutes(c, new); err != nil {
		return err
	}
	if err := e.preparePlayer(c, new); err != nil {
		return err
	}
	c.Add(late.Commit, late.Discard)
	c.Add(func() {
		e.clients.Store(clientRules(&new.Clients))
		e.edge.SetPublicKeys(new.DRM.Public || e.o.Config.Hooks.Authorize != "") // hooks change only with the process
		e.setClusterSecrets(&new.Cluster)
		e.setSubscribersSecrets(new)
		e.SetLogLevel(new.Log)
	}, nil)
	return nil
}

// edgeName returns the configured name, or else the machine's name with the port of addr, so that two
// edges on one machine differ.
func edgeName(cfg *config.Edge, addr string) string {
	if cfg.Name != "" {
		return cfg.Name
	}
	host, err := os.Hostname()
	if err != nil || host == "" {
		host = "edge"
	}
	_, port, _ := net.SplitHostPort(addr)
	return core.DefaultName(host, port)
}
