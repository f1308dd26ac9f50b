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
func (p *Part) assemble(later *lateParts) error {
	cfg := p.o.Config
	if err := backup.SecludeTrial(cfg.Store.Dir); err != nil {
		return err
	}
	demand := newDemand(p.Registry)
	exportOriginLimits(p.env)
	slab := p.openSlab(cfg)
	p.publishers.SetFile(cfg.Ingest.Publishers)
	if err := p.openStores(cfg, later); err != nil {
		return err
	}

	// All further parts are made with the settings in the records. A store that was opened with a shorter DVR would
	// delete the rest.
	if err := p.readSettings(&later.checker); err != nil {
		return err
	}
	cfg = p.live.Start(p.LoadedOrigin())
	p.o.Config = cfg
	p.keepWatermarks()
	if err := p.openAccess(cfg, later); err != nil {
		return err
	}
	if err := p.openTitles(cfg, later); err != nil {
		return err
	}
	p.env.shareWithPeer(demand)
	replica := replication{client: p.others.Peer, shared: p.env.shared, wrap: p.o.ToPeer}
	if err := p.openOrigin(cfg, slab, demand, replica, later); err != nil {
		return err
	}
	serveFleet, err := p.openChannels(demand, later)
	if err != nil {
		return err
	}

	// The other origin takes over when its listener here closes, so that closes after all that publishes.
	mover := p.newMover(cfg)
	if err := p.servePeer(&cfg.Peer, replica, mover); err != nil {
		return err
	}
	public, err := p.serveTitles(cfg, later)
	if err != nil {
		return err
	}
	public, err = p.serveCatalog(cfg, public)
	if err != nil {
		return err
	}
	dir := p.openDirectory(cfg, &later.rights)
	runContentKeys(p.env, p.keys, p.others.Fleet)
	stragglers := p.addSecrets()
	p.addReports()
	serveMover(p.env, mover)
	keeper, err := p.keepSnapshots(cfg)
	if err != nil {
		return err
	}
	p.serveTraces(cfg, keeper)
	if err := p.serveViewers(cfg, public, dir, stragglers); err != nil {
		return err
	}
	p.serveAPI()
	if err := serveFleet(); err != nil {
		return err
	}
	p.Life.OnStop("blocked playlist requests", p.dismissWaiting)
	p.Life.OnStop("new tunnels", p.pauseTunnels)
	return p.serveIngest(cfg)
}

// openSlab returns the memory for media. Behind an edge it lies in the Go heap, so that both can have the same bytes.
func (p *Part) openSlab(cfg *config.Origin) *spool.Slab {
	if p.isBehindEdge() {
		return spool.NewSlab(spool.SlabOptions{})
	}
	slab := spool.NewSlab(spool.SlabOptions{Sendable: int64(cfg.Store.Memory)})
	p.LimitHeap(slab)
	return slab
}

// openStores opens the objects, the records, and the partners' lists in those.
func (p *Part) openStores(cfg *config.Origin, later *lateParts) (err error) {
	p.stores, err = openObjectStores(p.env, cfg)
	if err != nil {
		return err
	}
	peer := peers.NewPair(p.env.config, func() origin.PeerStatus { return later.origin.get().PeerStatus() })
	p.records, err = p.openRecords(cfg, peer)
	if err != nil {
		return err
	}
	p.others = &peers.Origins{Peer: peer, InFleet: p.records.database != nil}
	p.sources = p.records.sources
	return nil
}

func (p *Part) openRecords(cfg *config.Origin, peer *peers.Pair) (*recordStore, error) {
	if cfg.DatabaseURL() == "" {
		return openEmbeddedRecords(p.env, cfg, p.stores.bucket, peer)
	}
	db, err := fleetnode.OpenDatabase(p.Node, p.o.Config, false, p.stores.bucket)
	if err != nil {
		return nil, err
	}
	return openFleetRecords(p.env, db, peer)
}

// openAccess makes the parts that decide who may publish, operate and watch.
func (p *Part) openAccess(cfg *config.Origin, later *lateParts) (err error) {
	p.keys, err = openContentKeys(p.env, cfg, p.Secrets.Ledger, p.records, p.others, &later.titles)
	if err != nil {
		return err
	}
	p.env.route(admin.PublisherRoutes(&p.publishers)...)
	p.env.warnOf(p.publishers.Warnings)
	if err := transcoding.FollowPublishers(p.Node, &p.publishers, p.records.store, cfg); err != nil {
		return err
	}
	p.Admin.Accounts = openOperators(p.env, p.records, p.withdrawInvitationsOf)
	p.countries = &countrySupport{edge: later.edge}
	p.subscribers = openSubscribers(p.env, cfg, p.records, p.countries, &later.catalog)
	p.profiles, err = openProfiles(p.env, cfg, p.records, p.subscribers)
	if err != nil {
		return err
	}
	serveActivity(p.env, p.subscribers.Accounts, p.profiles, &later.catalog)
	p.encryption, err = openEncryption(p.env, cfg, encryptionOptions{
		records:  p.records,
		bucket:   p.stores.bucket,
		keys:     p.keys,
		others:   p.others,
		videos:   &later.videos,
		titles:   &later.titles,
		listings: &later.listings,
		catalog:  &later.catalog,
		finder:   &later.finder,
	})
	return err
}

// openTitles opens the videos and the schedules, and makes the lists of all titles.
func (p *Part) openTitles(cfg *config.Origin, later *lateParts) (err error) {
	p.videos, err = openVideoLibrary(p.env, cfg, p.stores, p.records, p.encryption.encrypter)
	if err != nil {
		return err
	}
	later.videos.bind(p.videos)
	p.schedules, err = openScheduledChannels(p.env, cfg, playoutOptions{
		records:   p.records.store,
		bucket:    p.stores.bucket,
		videos:    p.videos,
		encrypter: p.encryption.encrypter,
		others:    p.others,
		backdate:  p.o.BackdateSchedules,
		origin:    &later.origin,
		catalog:   &later.catalog,
	})
	if err != nil {
		return err
	}
	p.lineup = &channels.Lineup{Config: p.env.config, Added: p.records.added, Stored: p.schedules.stored,
		Policy: p.encryption.service.Policy, Abilities: p.encryption.service, Publishers: p.publishers.All, PictureKey: p.watermarks.Pictures}
	transcoding.CarryFFmpeg(p.Node, p.lineup)
	p.titles = titleindex.New(p.lineup, p.schedules.Playout, p.videos.library, p.videos.currentRecordings)
	later.titles.bind(p.titles)
	p.listings = listings.NewMerger(p.lineup, p.schedules.Playout, p.others, p.Log)
	later.listings.bind(p.listings)
	p.catalog, err = catalogfeed.Open(catalogfeed.Options{
		Config:     p.env.config,
		Records:    p.records.store,
		Lineup:     p.lineup,
		Titles:     p.titles,
		Library:    p.videos.library,
		Schedules:  p.schedules.Playout,
		Listings:   p.listings,
		Others:     p.others,
		Encryption: p.encryption.service,
		Sources:    p.sources,
		Accounts:   p.subscribers.Accounts,
		Packages:   p.subscribers.Packages,
		Recordings: p.videos.currentRecordings,
		MakeAsset: func(ctx context.Context, r origin.AssetRequest) (origin.AssetInfo, error) {
			return later.jobs.get().MakeAsset(ctx, r)
		},
		Rights:     later.rights.get,
		ReadAfter:  p.Life.ViewersServed,
		WithEdge:   p.Transport != nil,
		Log:        p.Log,
		Registerer: p.Registry,
	})
	if err != nil {
		return err
	}
	later.catalog.bind(p.catalog.Catalog)
	return nil
}

// openOrigin opens what packages and records the live channels.
func (p *Part) openOrigin(cfg *config.Origin, slab *spool.Slab, demand *channels.Demand, replica replication,
	later *lateParts) error {
	o, err := origin.New(origin.Options{
		Defaults:    channels.OriginChannel(cfg.Channels.Defaults),
		Channels:    p.lineup.OriginChannels(),
		Publishers:  p.publishers.All,
		OpenIngest:  !cfg.Ingest.Keyed(),
		Event:       p.lineup.Times,
		Pins:        p.catalog.Pins,
		Grace:       dvrGrace,
		NamedOnly:   !cfg.Ingest.Create,
		MaxChannels: cfg.Ingest.MaxChannels,
		MaxUpload:   int64(cfg.Ingest.MaxUpload),
		KeyRotation: cfg.DRM.Rotate,
		Store:       originStore(cfg),
		Bucket:      p.stores.bucket,
		MayWrite:    p.records.store.MayWrite,
		Records:     p.records.store,
		Fleet:       p.others.InFleet,
		Others:      p.others.Clients(fleet.Recorded),
		Peer:        replica.peer(&cfg.Peer),
		Memory:      int64(cfg.Store.Memory),
		Slab:        slab,
		Encrypter:   p.encryption.encrypter,
		Tap:         demand.Tap,
		Log:         p.Log,
		Registerer:  p.Registry,
	})
	if err != nil {
		return err
	}
	later.origin.bind(o)
	p.live.Running = o.RunningChannels
	p.env.warnOf(o.ArchiveWarnings, o.ClockWarnings, o.RoomWarnings, o.DepthWarnings)
	if !p.o.Private {
		p.env.warnOf(func() problem.List { return watermarks.BypassWarnings(p.env.config(), o.MarkedChannels) })
	}
	p.Life.OnStop("store", func(context.Context) error { return o.Close() })
	p.lineup.Origin = o
	p.lineup.Peer = p.others.Peer
	p.lineup.SourceAccounts = p.sources.Account
	p.lineup.IsTelevision = p.sources.IsTelevision
	p.lineup.PeerEncoder = demand
	p.lineup.SourceRules = p.sources.Rules
	return nil
}

// openChannels joins the fleet, if there is one, and makes the live channels. serveFleet is that of [fleetnode.Join].
func (p *Part) openChannels(demand *channels.Demand, later *lateParts) (serveFleet func() error, err error) {
	var transcoder late[channels.Transcoder]
	serveFleet = func() error { return nil }
	if p.others.InFleet {
		moved := func(names []string) { transcoder.get().FollowFleet(names) }
		if serveFleet, err = fleetnode.Join(p.Node, p.o.Config, p.records.database, p.lineup, moved); err != nil {
			return nil, err
		}
		p.others.EnterFleet(p.lineup.Fleet)
		p.env.warnOf(p.lineup.Fleet.Warnings)
	}
	if p.channels, err = newLiveChannels(p.env, p.lineup, demand); err != nil {
		return nil, err
	}
	transcoder.bind(p.channels.transcoder)
	p.lineup.Catalog = p.catalog.Catalog
	p.env.onPrepare(p.channels.refuseLosses)
	later.checker.bind(&settingsChecker{layers: p.Settings.Layers, channels: p.channels,
		encryption: p.encryption.service, edge: later.edge})
	return serveFleet, nil
}

// servePeer lets the origin be one of a pair. If it starts as one, readiness waits for the catch-up.
func (p *Part) servePeer(cfg *config.Peer, replica replication, mover *storemove.Mover) (err error) {
	peer := p.others.Peer
	if !p.others.InFleet { // a fleet has both among its nodes
		p.Health.OtherNodes = peer.Reachable
	}
	p.DynamicAddrs = append(p.DynamicAddrs, func(a *core.Addrs) {
		switch now := peer.Connection(); {
		case now == nil:
		case p.isBehindEdge():
			a.OriginPeer = now.Addr
		default:
			a.Peers = now.Addr
		}
	})
	if cfg.On() {
		p.State.CaughtUp.Store(new(func() bool { return peer.Status().Ready }))
	}
	router := &pairRouter{
		machine:    p.PeerMachine(),
		secrets:    p.PeerSecrets(),
		encryption: p.encryption.service,
		mover:      mover,
		preview:    web.HandlerFunc(p.channels.transcoder.PreviewForPeer),
		profiles:   p.profiles,
		origin:     p.channels.origin.PeerHandler(),
	}
	p.pair, err = openPairLink(p.env, cfg, pairOptions{
		client:     peer,
		replica:    replica,
		handler:    router,
		channels:   p.channels,
		encryption: p.encryption,
	})
	return err
}

// serveTitles runs the channels, the videos, the schedules and the outputs. It returns the handler of all titles.
func (p *Part) serveTitles(cfg *config.Origin, later *lateParts) (web.Handler, error) {
	own := p.channels.origin
	p.Life.Background("timers", own.Run)
	p.sharePast()
	public, err := p.videos.serve(p.env, own, p.others.Fleet)
	if err != nil {
		return nil, err
	}
	p.jobs, err = runVideoJobs(p.env, cfg, jobsOptions{
		addImage:   p.catalog.AddImage,
		origin:     own,
		videos:     p.videos,
		catalog:    p.catalog.Catalog,
		encryption: p.encryption.service,
		records:    p.records,
		bucket:     p.stores.bucket,
		fleet:      p.others.Fleet,
	})
	if err != nil {
		return nil, err
	}
	later.jobs.bind(p.jobs)
	if err := p.schedules.load(p.env, cfg, public, p.listings); err != nil {
		return nil, err
	}
	public = p.schedules.Viewers(public)
	finder := &programmeSource{Handler: public}
	later.finder.bind(finder)
	p.outputs = pushOutputs(p.env, &outputPlan{lineup: p.lineup, playout: p.schedules.Playout, others: p.others}, finder)
	if f := p.others.Fleet; f != nil {
		public = p.schedules.withGeneration(f, public)
	}
	p.schedules.air(p.env, p.lineup, p.listings)
	return public, nil
}

// serveCatalog lets operators and partners' lists change what is listed. It returns next with what apps read.
func (p *Part) serveCatalog(cfg *config.Origin, next web.Handler) (web.Handler, error) {
	p.env.route(admin.CatalogRoutes(p.catalog.Catalog)...)
	p.env.route(admin.ScheduleRoutes(p.schedules.Playout, p.listings.Scheduler(p.records.store), p.catalog.Catalog)...)
	serveSources(p.env, sourcesOptions{
		store:    p.sources,
		records:  p.records,
		others:   p.others,
		channels: p.channels,
		listings: p.listings,
		packages: p.subscribers.Packages,
	})
	next = p.catalog.Catalog.Replays(next)
	if cfg.Catalog.Serve {
		next = p.catalog.Catalog.Viewers(next)
	}
	p.env.warnOf(p.catalog.Catalog.Warnings)
	p.Life.Background("catalogue", p.catalog.Catalog.Run)
	p.Life.Background("backlog of the catalogue", p.catalog.Run)
	if p.others.InFleet {
		p.Life.Background("listings for the fleet", p.lineup.ReportGone)
	}

	logos, err := p.catalog.OpenImages(next)
	if err != nil {
		return nil, err
	}
	p.Life.OnStopBounded("images", logos.Close)
	p.env.route(admin.ImageRoutes(logos)...)
	return logos.Viewers(next), nil
}

// openDirectory makes the rights, and the server that sends edges the channels, their rules and the settings.
func (p *Part) openDirectory(cfg *config.Origin, later *late[territories.Registry]) *directory.Server {
	p.rights = p.serveRights(cfg)
	later.bind(p.rights)
	source := p.titles.Directory(p.others.Fleet)
	source = p.encryption.service.Announcing(source)
	source = p.rights.Announcing(source, p.encryption.service.HasHeard)
	source = p.removals.Announcing(source)
	source = p.Settings.Announcing(source, p.env.config)
	source = p.watermarks.Announcing(source, func() []string { return reports.SecretsOfEdges(p.env.config()) })
	return directory.NewServer(reports.Announcing(source))
}

func (p *Part) serveViewers(cfg *config.Origin, public web.Handler, dir *directory.Server,
	stragglers *secrets.Stragglers) (err error) {
	p.delivery, err = openDelivery(p.env, cfg, deliveryOptions{
		media:       p.rights.Marking(p.channels.viewers(public)),
		keys:        p.keys,
		directory:   dir,
		subscribers: p.subscribers.Feed,
		profiles:    p.profiles,
		reports:     &p.Reports,
		stragglers:  stragglers,
		endless:     &p.State.Endless,
		tsStreams:   p.TSStreams,
		handover:    p.o.Handover,
		private:     p.o.Private,
	})
	if err != nil {
		return err
	}
	p.Addrs.Viewers, p.Addrs.ViewersTLS = p.delivery.listeners.Addrs()
	outside.AddOwn(strings.TrimPrefix(config.LocalURL(p.Addrs.Viewers), "http://")) // for the edge of this process
	return nil
}

// serveAPI completes the API, once all parts have added their routes. In a fleet, the right origin serves each request.
func (p *Part) serveAPI() {
	own := admin.ChannelRoutes(p.channels.origin, p.channels.transcoder)
	own = admin.WithConfirmation(own, p.channels.transcoder)
	own = admin.WithCosts(own, p.channels.transcoder)
	own = admin.WithSchedules(own, p.schedules.Playout, p.listings.Scheduler(p.records.store))
	own, rest := p.encryption.serve(p.env, own, p.env.routes)
	own = admin.WithOutputs(own, p.outputs.Status)
	forwarder := newForwarder(p.Log, p.lineup, p.records.database, p.jobs.queue)
	p.api = append(own, rest...)
	if forwarder.Fleet != nil {
		p.api = forwarder.Routes(p.api)
	}
	p.api = admin.WithBatch(p.api, p.channels.transcoder, forwarder)
	p.api = admin.WithSummaries(p.api, p.lineup.Listed)
}

// dismissWaiting ends the requests that wait for a playlist, a directory or a change of subscribers.
func (p *Part) dismissWaiting(context.Context) error {
	p.channels.origin.Dismiss()
	p.schedules.Dismiss()
	p.delivery.dismiss()
	return nil
}

// serveIngest opens all ways in for media: the folder, HTTP, the channels' inputs, RTMP and SRT.
func (p *Part) serveIngest(cfg *config.Origin) (err error) {
	if err := p.channels.watchFolder(p.env, &cfg.Ingest); err != nil {
		return err
	}
	auth := newEncoderAuth(p.env.config, &p.publishers, p.jobs.queue)
	chain := p.channels.ingest.withPieces(auth.pieces)
	chain = chain.withScheduleCheck(p.schedules.Playout)
	chain, encoders := chain.withSettings(p.Settings.Keeper, auth)
	chain = chain.withPictureKey(p.watermarks, auth)
	chain = chain.withReports(&p.Reports, auth)
	p.Addrs.Ingest, err = chain.serve(p.env, &cfg.Ingest)
	if err != nil {
		return err
	}
	p.Life.OnStop("endless uploads", func(context.Context) error {
		p.channels.origin.Leave()
		return nil
	})
	p.Life.OnStop("requests for settings", encoders.Dismiss)
	p.channels.encode(p.env, &cfg.Peer, p.records)
	g := &publishers.Gate{Publishers: p.publishers.All, Open: !cfg.Ingest.Keyed(), Transcoder: p.channels.transcoder}
	var ofEdge func() *tls.Config
	if p.edge != nil {
		ofEdge = func() *tls.Config { return p.edge.get().TLS() } // not called before Run
	}
	return transcoding.ServePublishers(p.Node, cfg, g, p.delivery.listeners, ofEdge)
}

// sharePast offers the origin's DVR, its recordings and what its schedules have aired to the other origins of its fleet.
func (p *Part) sharePast() {
	o, own := p.others, p.channels.origin
	if o.Fleet == nil {
		return
	}
	p.Life.Background("other origins of the fleet", o.Siblings.Run)
	o.Fleet.Offer(fleet.Recorded, own.FleetHandler())
	o.Fleet.Offer(fleet.Schedules, p.schedules.Shared())
	p.env.warnOf(own.AssetWarnings)
}

// newForwarder returns how the right origin of the fleet serves the API, if the origin of l is in one.
func newForwarder(log *slog.Logger, l *channels.Lineup, db *postgres.Store, q *jobs.Queue) admin.Forwarder {
	synced := func(ctx context.Context) error { return errors.Join(db.Sync(ctx), l.Stored.Feed.Sync(ctx)) }
	return admin.Forwarder{Fleet: l.Fleet, Sync: synced, OriginOf: q.OriginOf, Log: log}
}

// pauseTunnels has the connections of joined machines wait for the next node, since this one's services are about to close.
func (p *Part) pauseTunnels(context.Context) error {
	if p.State.Restarting() && p.Transport != nil {
		p.Transport.StopAccepting()
	}
	return nil
}

// dvrGrace is how long a channel keeps its media after a start with a shorter dvr. No one can confirm what a file says.
const dvrGrace = 24 * time.Hour
