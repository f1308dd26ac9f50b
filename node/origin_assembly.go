package node

import (
	"context"
	"crypto/tls"
	"strings"

	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/transport/outside"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/secrets"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/catalogfeed"
	"weir/node/internal/titles/listings"
	"weir/node/internal/titles/publishers"
	"weir/node/internal/titles/titleindex"
	"weir/node/operations/admin"
	"weir/node/operations/storemove"
	"weir/node/titles/channels"
	"weir/node/titles/watermarks"
	"weir/origin"
	"weir/origin/backup"
	"weir/origin/catalog"
	"weir/origin/fleet"
	"weir/origin/territories"
)

// lateParts are the parts that some earlier part calls. That part receives only the references that it needs.
type lateParts struct {
	videos   late[videoLibrary]
	titles   late[titleindex.Index]
	listings late[listings.Merger]
	catalog  late[catalog.Catalog]
	origin   late[origin.Origin]
	checker  late[settingsChecker]
	jobs     late[videoJobs]
	finder   late[programmeSource]
	rights   late[territories.Registry]
	edge     *late[localEdge] // nil: the node has no edge
}

// assemble makes all parts, in the order that stopping reverses.
func (b *originNode) assemble(later *lateParts) error {
	cfg := b.o.Config
	if err := backup.SecludeTrial(cfg.Store.Dir); err != nil {
		return err
	}
	demand := newDemand(b.registry)
	exportOriginLimits(b.env)
	slab := b.openSlab(cfg)
	b.publishers.SetFile(cfg.Ingest.Publishers)
	if err := b.openStores(cfg, later); err != nil {
		return err
	}

	// All further parts are made with the settings in the records. A store that was opened with a shorter DVR would
	// delete the rest.
	if err := b.readSettings(&later.checker); err != nil {
		return err
	}
	cfg = b.live.start(b.loadedOrigin())
	b.o.Config = cfg
	b.keepWatermarks()
	if err := b.openAccess(cfg, later); err != nil {
		return err
	}
	if err := b.openTitles(cfg, later); err != nil {
		return err
	}
	b.env.shareWithPeer(demand)
	replica := replication{client: b.others.Peer, shared: b.env.shared, wrap: b.o.toPeer}
	if err := b.openOrigin(cfg, slab, demand, replica, later); err != nil {
		return err
	}
	serveFleet, err := b.openChannels(demand, later)
	if err != nil {
		return err
	}

	// The other origin takes over when its listener here closes, so that closes after all that publishes.
	mover := b.newMover(cfg)
	if err := b.servePeer(&cfg.Peer, replica, mover); err != nil {
		return err
	}
	public, err := b.serveTitles(cfg, later)
	if err != nil {
		return err
	}
	public, err = b.serveCatalog(cfg, public)
	if err != nil {
		return err
	}
	dir := b.openDirectory(cfg, &later.rights)
	runContentKeys(b.env, b.keys, b.others.Fleet)
	stragglers := b.addSecrets()
	b.addReports()
	serveMover(b.env, mover)
	keeper, err := b.keepSnapshots(cfg)
	if err != nil {
		return err
	}
	b.serveTraces(cfg, keeper)
	if err := b.serveViewers(cfg, public, dir, stragglers); err != nil {
		return err
	}
	b.serveAPI()
	if err := serveFleet(); err != nil {
		return err
	}
	b.life.onStop("blocked playlist requests", b.dismissWaiting)
	b.life.onStop("new tunnels", b.pauseTunnels)
	return b.serveIngest(cfg)
}

// openSlab returns the memory for media. Behind an edge it lies in the Go heap, so that both can have the same bytes.
func (b *originNode) openSlab(cfg *config.Origin) *spool.Slab {
	if b.isBehindEdge() {
		return spool.NewSlab(spool.SlabOptions{})
	}
	slab := spool.NewSlab(spool.SlabOptions{Sendable: int64(cfg.Store.Memory)})
	b.limitHeap(slab)
	return slab
}

// openStores opens the objects, the records, and the partners' lists in those.
func (b *originNode) openStores(cfg *config.Origin, later *lateParts) (err error) {
	b.stores, err = openObjectStores(b.env, cfg)
	if err != nil {
		return err
	}
	peer := peers.NewPair(b.env.config, func() origin.PeerStatus { return later.origin.get().PeerStatus() })
	b.records, err = b.openRecords(cfg, peer)
	if err != nil {
		return err
	}
	b.others = &peers.Origins{Peer: peer, InFleet: b.records.database != nil}
	b.sources = b.records.sources
	return nil
}

func (b *originNode) openRecords(cfg *config.Origin, peer *peers.Pair) (*recordStore, error) {
	if cfg.DatabaseURL() == "" {
		return openEmbeddedRecords(b.env, cfg, b.stores.bucket, peer)
	}
	db, err := openDatabase(b.coreNode, b.o.Config, false, b.stores.bucket)
	if err != nil {
		return nil, err
	}
	return openFleetRecords(b.env, db, peer)
}

// openAccess makes the parts that decide who may publish, operate and watch.
func (b *originNode) openAccess(cfg *config.Origin, later *lateParts) (err error) {
	b.keys, err = openContentKeys(b.env, cfg, b.secrets.ledger, b.records, b.others, &later.titles)
	if err != nil {
		return err
	}
	b.env.route(admin.PublisherRoutes(&b.publishers)...)
	b.env.warnOf(b.publishers.Warnings)
	if err := followPublishers(b.coreNode, &b.publishers, b.records.store, cfg); err != nil {
		return err
	}
	b.admin.accounts = openOperators(b.env, b.records, b.withdrawInvitationsOf)
	b.countries = &countrySupport{edge: later.edge}
	b.subscribers = openSubscribers(b.env, cfg, b.records, b.countries, &later.catalog)
	b.profiles, err = openProfiles(b.env, cfg, b.records, b.subscribers)
	if err != nil {
		return err
	}
	serveActivity(b.env, b.subscribers.Accounts, b.profiles, &later.catalog)
	b.encryption, err = openEncryption(b.env, cfg, encryptionOptions{
		records:  b.records,
		bucket:   b.stores.bucket,
		keys:     b.keys,
		others:   b.others,
		videos:   &later.videos,
		titles:   &later.titles,
		listings: &later.listings,
		catalog:  &later.catalog,
		finder:   &later.finder,
	})
	return err
}

// openTitles opens the videos and the schedules, and makes the lists of all titles.
func (b *originNode) openTitles(cfg *config.Origin, later *lateParts) (err error) {
	b.videos, err = openVideoLibrary(b.env, cfg, b.stores, b.records, b.encryption.encrypter)
	if err != nil {
		return err
	}
	later.videos.bind(b.videos)
	b.schedules, err = openScheduledChannels(b.env, cfg, playoutOptions{
		records:   b.records.store,
		bucket:    b.stores.bucket,
		videos:    b.videos,
		encrypter: b.encryption.encrypter,
		others:    b.others,
		backdate:  b.o.BackdateSchedules,
		origin:    &later.origin,
		catalog:   &later.catalog,
	})
	if err != nil {
		return err
	}
	b.lineup = &channels.Lineup{Config: b.env.config, Added: b.records.added, Stored: b.schedules.stored,
		Policy: b.encryption.service.Policy, Abilities: b.encryption.service, Publishers: b.publishers.All, PictureKey: b.watermarks.Pictures}
	carryFFmpeg(b.coreNode, b.lineup)
	b.titles = titleindex.New(b.lineup, b.schedules.Playout, b.videos.library, b.videos.currentAssets)
	later.titles.bind(b.titles)
	b.listings = listings.NewMerger(b.lineup, b.schedules.Playout, b.others, b.log)
	later.listings.bind(b.listings)
	b.catalog, err = catalogfeed.Open(catalogfeed.Options{
		Config:     b.env.config,
		Records:    b.records.store,
		Lineup:     b.lineup,
		Titles:     b.titles,
		Library:    b.videos.library,
		Schedules:  b.schedules.Playout,
		Listings:   b.listings,
		Others:     b.others,
		Encryption: b.encryption.service,
		Sources:    b.sources,
		Accounts:   b.subscribers.Accounts,
		Packages:   b.subscribers.Packages,
		Assets:     b.videos.currentAssets,
		MakeAsset: func(ctx context.Context, r origin.AssetRequest) (origin.AssetInfo, error) {
			return later.jobs.get().MakeAsset(ctx, r)
		},
		Rights:     later.rights.get,
		ReadAfter:  b.life.viewersServed,
		WithEdge:   b.transport != nil,
		Log:        b.log,
		Registerer: b.registry,
	})
	if err != nil {
		return err
	}
	later.catalog.bind(b.catalog.Catalog)
	return nil
}

// openOrigin opens what packages and records the live channels.
func (b *originNode) openOrigin(cfg *config.Origin, slab *spool.Slab, demand *channels.Demand, replica replication,
	later *lateParts) error {
	o, err := origin.New(origin.Options{
		Defaults:    channels.OriginChannel(cfg.Channels.Defaults),
		Channels:    b.lineup.OriginChannels(),
		Publishers:  b.publishers.All,
		OpenIngest:  !cfg.Ingest.Keyed(),
		Event:       b.lineup.Times,
		Pins:        b.catalog.Pins,
		Grace:       dvrGrace,
		NamedOnly:   !cfg.Ingest.Create,
		MaxChannels: cfg.Ingest.MaxChannels,
		MaxUpload:   int64(cfg.Ingest.MaxUpload),
		KeyRotation: cfg.DRM.Rotate,
		Store:       originStore(cfg),
		Bucket:      b.stores.bucket,
		MayWrite:    b.records.store.MayWrite,
		Records:     b.records.store,
		Fleet:       b.others.InFleet,
		Others:      b.others.Clients(fleet.Recorded),
		Peer:        replica.peer(&cfg.Peer),
		Memory:      int64(cfg.Store.Memory),
		Slab:        slab,
		Encrypter:   b.encryption.encrypter,
		Tap:         demand.Tap,
		Log:         b.log,
		Registerer:  b.registry,
	})
	if err != nil {
		return err
	}
	later.origin.bind(o)
	b.live.running = o.RunningChannels
	b.env.warnOf(o.ArchiveWarnings, o.ClockWarnings, o.RoomWarnings, o.DepthWarnings)
	if !b.o.private {
		b.env.warnOf(func() problem.List { return watermarks.BypassWarnings(b.env.config(), o.MarkedChannels) })
	}
	b.life.onStop("store", func(context.Context) error { return o.Close() })
	b.lineup.Origin = o
	b.lineup.Peer = b.others.Peer
	b.lineup.SourceAccounts = b.sources.Account
	b.lineup.IsTelevision = b.sources.IsTelevision
	b.lineup.PeerEncoder = demand
	b.lineup.SourceRules = b.sources.Rules
	return nil
}

// openChannels joins the fleet, if there is one, and makes the live channels. serveFleet is that of [joinFleet].
func (b *originNode) openChannels(demand *channels.Demand, later *lateParts) (serveFleet func() error, err error) {
	var transcoder late[channels.Transcoder]
	serveFleet = func() error { return nil }
	if b.others.InFleet {
		moved := func(names []string) { transcoder.get().FollowFleet(names) }
		if serveFleet, err = joinFleet(b.coreNode, b.o.Config, b.records.database, b.lineup, moved); err != nil {
			return nil, err
		}
		b.others.EnterFleet(b.lineup.Fleet)
		b.env.warnOf(b.lineup.Fleet.Warnings)
	}
	if b.channels, err = newLiveChannels(b.env, b.lineup, demand); err != nil {
		return nil, err
	}
	transcoder.bind(b.channels.transcoder)
	b.lineup.Catalog = b.catalog.Catalog
	b.env.onPrepare(b.channels.refuseLosses)
	later.checker.bind(&settingsChecker{layers: b.settings.layers, channels: b.channels,
		encryption: b.encryption.service, edge: later.edge})
	return serveFleet, nil
}

// servePeer lets the origin be one of a pair. If it starts as one, readiness waits for the catch-up.
func (b *originNode) servePeer(cfg *config.Peer, replica replication, mover *storemove.Mover) (err error) {
	peer := b.others.Peer
	if !b.others.InFleet { // a fleet has both among its nodes
		b.health.otherNodes = peer.Reachable
	}
	b.liveAddrs = append(b.liveAddrs, func(a *Addrs) {
		switch now := peer.Connection(); {
		case now == nil:
		case b.isBehindEdge():
			a.OriginPeer = now.Addr
		default:
			a.Peers = now.Addr
		}
	})
	if cfg.On() {
		b.state.caughtUp.Store(new(func() bool { return peer.Status().Ready }))
	}
	router := &pairRouter{
		machine:    b.peerMachine(),
		secrets:    b.peerSecrets(),
		encryption: b.encryption.service,
		mover:      mover,
		preview:    web.HandlerFunc(b.channels.transcoder.PreviewForPeer),
		profiles:   b.profiles,
		origin:     b.channels.origin.PeerHandler(),
	}
	b.pair, err = openPairLink(b.env, cfg, pairOptions{
		client:     peer,
		replica:    replica,
		handler:    router,
		channels:   b.channels,
		encryption: b.encryption,
	})
	return err
}

// serveTitles runs the channels, the videos, the schedules and the outputs. It returns the handler of all titles.
func (b *originNode) serveTitles(cfg *config.Origin, later *lateParts) (web.Handler, error) {
	own := b.channels.origin
	b.life.background("timers", own.Run)
	b.sharePast()
	public, err := b.videos.serve(b.env, own, b.others.Fleet)
	if err != nil {
		return nil, err
	}
	b.jobs, err = runVideoJobs(b.env, cfg, jobsOptions{
		addImage:   b.catalog.AddImage,
		origin:     own,
		videos:     b.videos,
		catalog:    b.catalog.Catalog,
		encryption: b.encryption.service,
		records:    b.records,
		bucket:     b.stores.bucket,
		fleet:      b.others.Fleet,
	})
	if err != nil {
		return nil, err
	}
	later.jobs.bind(b.jobs)
	if err := b.schedules.load(b.env, cfg, public, b.listings); err != nil {
		return nil, err
	}
	public = b.schedules.Viewers(public)
	finder := &programmeSource{Handler: public}
	later.finder.bind(finder)
	b.outputs = pushOutputs(b.env, &outputPlan{lineup: b.lineup, playout: b.schedules.Playout, others: b.others}, finder)
	if f := b.others.Fleet; f != nil {
		public = b.schedules.withGeneration(f, public)
	}
	b.schedules.air(b.env, b.lineup, b.listings)
	return public, nil
}

// serveCatalog lets operators and partners' lists change what is listed. It returns next with what apps read.
func (b *originNode) serveCatalog(cfg *config.Origin, next web.Handler) (web.Handler, error) {
	b.env.route(admin.CatalogRoutes(b.catalog.Catalog)...)
	b.env.route(admin.ScheduleRoutes(b.schedules.Playout, b.listings.Scheduler(b.records.store), b.catalog.Catalog)...)
	serveSources(b.env, sourcesOptions{
		store:    b.sources,
		records:  b.records,
		others:   b.others,
		channels: b.channels,
		listings: b.listings,
		packages: b.subscribers.Packages,
	})
	next = b.catalog.Catalog.Replays(next)
	if cfg.Catalog.Serve {
		next = b.catalog.Catalog.Viewers(next)
	}
	b.env.warnOf(b.catalog.Catalog.Warnings)
	b.life.background("catalogue", b.catalog.Catalog.Run)
	b.life.background("backlog of the catalogue", b.catalog.Run)
	if b.others.InFleet {
		b.life.background("listings for the fleet", b.lineup.ReportGone)
	}

	logos, err := b.catalog.OpenImages(next)
	if err != nil {
		return nil, err
	}
	b.life.onStopBounded("images", logos.Close)
	b.env.route(admin.ImageRoutes(logos)...)
	return logos.Viewers(next), nil
}

// openDirectory makes the rights, and the server that sends edges the channels, their rules and the settings.
func (b *originNode) openDirectory(cfg *config.Origin, later *late[territories.Registry]) *directory.Server {
	b.rights = b.serveRights(cfg)
	later.bind(b.rights)
	source := b.titles.Directory(b.others.Fleet)
	source = b.encryption.service.Announcing(source)
	source = b.rights.Announcing(source, b.encryption.service.HasHeard)
	source = b.removals.Announcing(source)
	source = b.settings.Announcing(source, b.env.config)
	source = b.watermarks.Announcing(source, func() []string { return reports.SecretsOfEdges(b.env.config()) })
	return directory.NewServer(reports.Announcing(source))
}

func (b *originNode) serveViewers(cfg *config.Origin, public web.Handler, dir *directory.Server,
	stragglers *secrets.Stragglers) (err error) {
	b.delivery, err = openDelivery(b.env, cfg, deliveryOptions{
		media:       b.rights.Marking(b.channels.viewers(public)),
		keys:        b.keys,
		directory:   dir,
		subscribers: b.subscribers.Feed,
		profiles:    b.profiles,
		reports:     &b.reports,
		stragglers:  stragglers,
		endless:     &b.state.endless,
		carried:     b.carried,
		handover:    b.o.handover,
		private:     b.o.private,
	})
	if err != nil {
		return err
	}
	b.addrs.Viewers, b.addrs.ViewersTLS = b.delivery.listeners.addrs()
	outside.AddOwn(strings.TrimPrefix(config.LocalURL(b.addrs.Viewers), "http://")) // for the edge of this process
	return nil
}

// serveAPI completes the API, once all parts have added their routes. In a fleet, the right origin serves each request.
func (b *originNode) serveAPI() {
	own := admin.ChannelRoutes(b.channels.origin, b.channels.transcoder)
	own = admin.WithConfirmation(own, b.channels.transcoder)
	own = admin.WithCosts(own, b.channels.transcoder)
	own = admin.WithSchedules(own, b.schedules.Playout, b.listings.Scheduler(b.records.store))
	own, rest := b.encryption.serve(b.env, own, b.env.routes)
	own = admin.WithOutputs(own, b.outputs.Status)
	forwarder := newForwarder(b.log, b.lineup, b.records.database, b.jobs.queue)
	b.api = append(own, rest...)
	if forwarder.Fleet != nil {
		b.api = forwarder.Routes(b.api)
	}
	b.api = admin.WithBatch(b.api, b.channels.transcoder, forwarder)
	b.api = admin.WithSummaries(b.api, b.lineup.Listed)
}

// dismissWaiting ends the requests that wait for a playlist, a directory or a change of subscribers.
func (b *originNode) dismissWaiting(context.Context) error {
	b.channels.origin.Dismiss()
	b.schedules.Dismiss()
	b.delivery.dismiss()
	return nil
}

// serveIngest opens all ways in for media: the folder, HTTP, the channels' inputs, RTMP and SRT.
func (b *originNode) serveIngest(cfg *config.Origin) (err error) {
	if err := b.channels.watchFolder(b.env, &cfg.Ingest); err != nil {
		return err
	}
	auth := newEncoderAuth(b.env.config, &b.publishers, b.jobs.queue)
	chain := b.channels.ingest.withPieces(auth.pieces)
	chain = chain.withScheduleCheck(b.schedules.Playout)
	chain, encoders := chain.withSettings(b.settings.Keeper, auth)
	chain = chain.withPictureKey(b.watermarks, auth)
	chain = chain.withReports(&b.reports, auth)
	b.addrs.Ingest, err = chain.serve(b.env, &cfg.Ingest)
	if err != nil {
		return err
	}
	b.life.onStop("endless uploads", func(context.Context) error {
		b.channels.origin.Leave()
		return nil
	})
	b.life.onStop("requests for settings", encoders.Dismiss)
	b.channels.encode(b.env, &cfg.Peer, b.records)
	g := &publishers.Gate{Publishers: b.publishers.All, Open: !cfg.Ingest.Keyed(), Transcoder: b.channels.transcoder}
	var ofEdge func() *tls.Config
	if b.edge != nil {
		ofEdge = func() *tls.Config { return b.edge.get().tls() } // not called before Run
	}
	return servePublishers(b.coreNode, cfg, g, b.delivery.listeners, ofEdge)
}
