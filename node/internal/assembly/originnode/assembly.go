package originnode

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"strings"
	"time"

	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/outside"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/secrets"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/fleetnode"
	"weir/node/internal/assembly/transcoding"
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
	"weir/origin/jobs"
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
	edge     *late[LocalEdge] // nil: the node has no edge
}

// assemble makes all parts, in the order that stopping reverses.
func (b *Part) assemble(later *lateParts) error {
	cfg := b.o.Config
	if err := backup.SecludeTrial(cfg.Store.Dir); err != nil {
		return err
	}
	demand := newDemand(b.Registry)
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
	cfg = b.live.Start(b.LoadedOrigin())
	b.o.Config = cfg
	b.keepWatermarks()
	if err := b.openAccess(cfg, later); err != nil {
		return err
	}
	if err := b.openTitles(cfg, later); err != nil {
		return err
	}
	b.env.shareWithPeer(demand)
	replica := replication{client: b.others.Peer, shared: b.env.shared, wrap: b.o.ToPeer}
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
	b.Life.OnStop("blocked playlist requests", b.dismissWaiting)
	b.Life.OnStop("new tunnels", b.pauseTunnels)
	return b.serveIngest(cfg)
}

// openSlab returns the memory for media. Behind an edge it lies in the Go heap, so that both can have the same bytes.
func (b *Part) openSlab(cfg *config.Origin) *spool.Slab {
	if b.isBehindEdge() {
		return spool.NewSlab(spool.SlabOptions{})
	}
	slab := spool.NewSlab(spool.SlabOptions{Sendable: int64(cfg.Store.Memory)})
	b.LimitHeap(slab)
	return slab
}

// openStores opens the objects, the records, and the partners' lists in those.
func (b *Part) openStores(cfg *config.Origin, later *lateParts) (err error) {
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

func (b *Part) openRecords(cfg *config.Origin, peer *peers.Pair) (*recordStore, error) {
	if cfg.DatabaseURL() == "" {
		return openEmbeddedRecords(b.env, cfg, b.stores.bucket, peer)
	}
	db, err := fleetnode.OpenDatabase(b.Node, b.o.Config, false, b.stores.bucket)
	if err != nil {
		return nil, err
	}
	return openFleetRecords(b.env, db, peer)
}

// openAccess makes the parts that decide who may publish, operate and watch.
func (b *Part) openAccess(cfg *config.Origin, later *lateParts) (err error) {
	b.keys, err = openContentKeys(b.env, cfg, b.Secrets.Ledger, b.records, b.others, &later.titles)
	if err != nil {
		return err
	}
	b.env.route(admin.PublisherRoutes(&b.publishers)...)
	b.env.warnOf(b.publishers.Warnings)
	if err := transcoding.FollowPublishers(b.Node, &b.publishers, b.records.store, cfg); err != nil {
		return err
	}
	b.Admin.Accounts = openOperators(b.env, b.records, b.withdrawInvitationsOf)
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
func (b *Part) openTitles(cfg *config.Origin, later *lateParts) (err error) {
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
	transcoding.CarryFFmpeg(b.Node, b.lineup)
	b.titles = titleindex.New(b.lineup, b.schedules.Playout, b.videos.library, b.videos.currentAssets)
	later.titles.bind(b.titles)
	b.listings = listings.NewMerger(b.lineup, b.schedules.Playout, b.others, b.Log)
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
		ReadAfter:  b.Life.ViewersServed,
		WithEdge:   b.Transport != nil,
		Log:        b.Log,
		Registerer: b.Registry,
	})
	if err != nil {
		return err
	}
	later.catalog.bind(b.catalog.Catalog)
	return nil
}

// openOrigin opens what packages and records the live channels.
func (b *Part) openOrigin(cfg *config.Origin, slab *spool.Slab, demand *channels.Demand, replica replication,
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
		Log:         b.Log,
		Registerer:  b.Registry,
	})
	if err != nil {
		return err
	}
	later.origin.bind(o)
	b.live.Running = o.RunningChannels
	b.env.warnOf(o.ArchiveWarnings, o.ClockWarnings, o.RoomWarnings, o.DepthWarnings)
	if !b.o.Private {
		b.env.warnOf(func() problem.List { return watermarks.BypassWarnings(b.env.config(), o.MarkedChannels) })
	}
	b.Life.OnStop("store", func(context.Context) error { return o.Close() })
	b.lineup.Origin = o
	b.lineup.Peer = b.others.Peer
	b.lineup.SourceAccounts = b.sources.Account
	b.lineup.IsTelevision = b.sources.IsTelevision
	b.lineup.PeerEncoder = demand
	b.lineup.SourceRules = b.sources.Rules
	return nil
}

// openChannels joins the fleet, if there is one, and makes the live channels. serveFleet is that of [Join].
func (b *Part) openChannels(demand *channels.Demand, later *lateParts) (serveFleet func() error, err error) {
	var transcoder late[channels.Transcoder]
	serveFleet = func() error { return nil }
	if b.others.InFleet {
		moved := func(names []string) { transcoder.get().FollowFleet(names) }
		if serveFleet, err = fleetnode.Join(b.Node, b.o.Config, b.records.database, b.lineup, moved); err != nil {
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
	later.checker.bind(&settingsChecker{layers: b.Settings.Layers, channels: b.channels,
		encryption: b.encryption.service, edge: later.edge})
	return serveFleet, nil
}

// servePeer lets the origin be one of a pair. If it starts as one, readiness waits for the catch-up.
func (b *Part) servePeer(cfg *config.Peer, replica replication, mover *storemove.Mover) (err error) {
	peer := b.others.Peer
	if !b.others.InFleet { // a fleet has both among its nodes
		b.Health.OtherNodes = peer.Reachable
	}
	b.LiveAddrs = append(b.LiveAddrs, func(a *core.Addrs) {
		switch now := peer.Connection(); {
		case now == nil:
		case b.isBehindEdge():
			a.OriginPeer = now.Addr
		default:
			a.Peers = now.Addr
		}
	})
	if cfg.On() {
		b.State.CaughtUp.Store(new(func() bool { return peer.Status().Ready }))
	}
	router := &pairRouter{
		machine:    b.PeerMachine(),
		secrets:    b.PeerSecrets(),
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
func (b *Part) serveTitles(cfg *config.Origin, later *lateParts) (web.Handler, error) {
	own := b.channels.origin
	b.Life.Background("timers", own.Run)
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
func (b *Part) serveCatalog(cfg *config.Origin, next web.Handler) (web.Handler, error) {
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
	b.Life.Background("catalogue", b.catalog.Catalog.Run)
	b.Life.Background("backlog of the catalogue", b.catalog.Run)
	if b.others.InFleet {
		b.Life.Background("listings for the fleet", b.lineup.ReportGone)
	}

	logos, err := b.catalog.OpenImages(next)
	if err != nil {
		return nil, err
	}
	b.Life.OnStopBounded("images", logos.Close)
	b.env.route(admin.ImageRoutes(logos)...)
	return logos.Viewers(next), nil
}

// openDirectory makes the rights, and the server that sends edges the channels, their rules and the settings.
func (b *Part) openDirectory(cfg *config.Origin, later *late[territories.Registry]) *directory.Server {
	b.rights = b.serveRights(cfg)
	later.bind(b.rights)
	source := b.titles.Directory(b.others.Fleet)
	source = b.encryption.service.Announcing(source)
	source = b.rights.Announcing(source, b.encryption.service.HasHeard)
	source = b.removals.Announcing(source)
	source = b.Settings.Announcing(source, b.env.config)
	source = b.watermarks.Announcing(source, func() []string { return reports.SecretsOfEdges(b.env.config()) })
	return directory.NewServer(reports.Announcing(source))
}

func (b *Part) serveViewers(cfg *config.Origin, public web.Handler, dir *directory.Server,
	stragglers *secrets.Stragglers) (err error) {
	b.delivery, err = openDelivery(b.env, cfg, deliveryOptions{
		media:       b.rights.Marking(b.channels.viewers(public)),
		keys:        b.keys,
		directory:   dir,
		subscribers: b.subscribers.Feed,
		profiles:    b.profiles,
		reports:     &b.Reports,
		stragglers:  stragglers,
		endless:     &b.State.Endless,
		carried:     b.Carried,
		handover:    b.o.Handover,
		private:     b.o.Private,
	})
	if err != nil {
		return err
	}
	b.Addrs.Viewers, b.Addrs.ViewersTLS = b.delivery.listeners.Addrs()
	outside.AddOwn(strings.TrimPrefix(config.LocalURL(b.Addrs.Viewers), "http://")) // for the edge of this process
	return nil
}

// serveAPI completes the API, once all parts have added their routes. In a fleet, the right origin serves each request.
func (b *Part) serveAPI() {
	own := admin.ChannelRoutes(b.channels.origin, b.channels.transcoder)
	own = admin.WithConfirmation(own, b.channels.transcoder)
	own = admin.WithCosts(own, b.channels.transcoder)
	own = admin.WithSchedules(own, b.schedules.Playout, b.listings.Scheduler(b.records.store))
	own, rest := b.encryption.serve(b.env, own, b.env.routes)
	own = admin.WithOutputs(own, b.outputs.Status)
	forwarder := newForwarder(b.Log, b.lineup, b.records.database, b.jobs.queue)
	b.api = append(own, rest...)
	if forwarder.Fleet != nil {
		b.api = forwarder.Routes(b.api)
	}
	b.api = admin.WithBatch(b.api, b.channels.transcoder, forwarder)
	b.api = admin.WithSummaries(b.api, b.lineup.Listed)
}

// dismissWaiting ends the requests that wait for a playlist, a directory or a change of subscribers.
func (b *Part) dismissWaiting(context.Context) error {
	b.channels.origin.Dismiss()
	b.schedules.Dismiss()
	b.delivery.dismiss()
	return nil
}

// serveIngest opens all ways in for media: the folder, HTTP, the channels' inputs, RTMP and SRT.
func (b *Part) serveIngest(cfg *config.Origin) (err error) {
	if err := b.channels.watchFolder(b.env, &cfg.Ingest); err != nil {
		return err
	}
	auth := newEncoderAuth(b.env.config, &b.publishers, b.jobs.queue)
	chain := b.channels.ingest.withPieces(auth.pieces)
	chain = chain.withScheduleCheck(b.schedules.Playout)
	chain, encoders := chain.withSettings(b.Settings.Keeper, auth)
	chain = chain.withPictureKey(b.watermarks, auth)
	chain = chain.withReports(&b.Reports, auth)
	b.Addrs.Ingest, err = chain.serve(b.env, &cfg.Ingest)
	if err != nil {
		return err
	}
	b.Life.OnStop("endless uploads", func(context.Context) error {
		b.channels.origin.Leave()
		return nil
	})
	b.Life.OnStop("requests for settings", encoders.Dismiss)
	b.channels.encode(b.env, &cfg.Peer, b.records)
	g := &publishers.Gate{Publishers: b.publishers.All, Open: !cfg.Ingest.Keyed(), Transcoder: b.channels.transcoder}
	var ofEdge func() *tls.Config
	if b.edge != nil {
		ofEdge = func() *tls.Config { return b.edge.get().TLS() } // not called before Run
	}
	return transcoding.ServePublishers(b.Node, cfg, g, b.delivery.listeners, ofEdge)
}

// sharePast offers the origin's DVR, its assets and what its schedules have aired to the other origins of its fleet.
func (b *Part) sharePast() {
	o, own := b.others, b.channels.origin
	if o.Fleet == nil {
		return
	}
	b.Life.Background("other origins of the fleet", o.Siblings.Run)
	o.Fleet.Offer(fleet.Recorded, own.FleetHandler())
	o.Fleet.Offer(fleet.Schedules, b.schedules.Shared())
	b.env.warnOf(own.AssetWarnings)
}

// newForwarder returns how the right origin of the fleet serves the API, if the origin of l is in one.
func newForwarder(log *slog.Logger, l *channels.Lineup, db *postgres.Store, q *jobs.Queue) admin.Forwarder {
	synced := func(ctx context.Context) error { return errors.Join(db.Sync(ctx), l.Stored.Feed.Sync(ctx)) }
	return admin.Forwarder{Fleet: l.Fleet, Sync: synced, OriginOf: q.OriginOf, Log: log}
}

// pauseTunnels has the connections of joined machines wait for the next node, since this one's services are about to close.
func (b *Part) pauseTunnels(context.Context) error {
	if b.State.Restarting() && b.Transport != nil {
		b.Transport.StopAccepting()
	}
	return nil
}

// dvrGrace is how long a channel keeps its media after a start with a shorter dvr. No one can confirm what a file says.
const dvrGrace = 24 * time.Hour
