package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/netip"
	"time"

	"weir/internal/protocol/presence"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/node/admin"
	"weir/node/channels"
	"weir/node/config"
	"weir/node/listen"
	"weir/node/publishers"
	"weir/node/secrets"
	"weir/node/storemove"
	"weir/origin"
	"weir/origin/drm"
	"weir/origin/fleet"
	"weir/origin/folder"
	"weir/origin/profiles"
	"weir/origin/restream"
	"weir/origin/subscribers"
)

// ingestIdle is how long an encoder may keep a connection open between two segments.
const ingestIdle = 2 * time.Minute

// NewOrigin assembles an origin and opens its listeners; Run serves them.
func NewOrigin(o Options[config.Origin]) (*Node, error) {
	b, err := newOrigin(o)
	if err != nil {
		return nil, err
	}
	return b.Node, nil
}

func newOrigin(o Options[config.Origin]) (*originNode, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := o.Config.Check(); err != nil {
		return nil, err
	}
	n.secrets.ledger, err = OpenLedger(o.Config, nil)
	if err != nil {
		return nil, err
	}
	if err := n.openAdmin(o.Config.Admin.Listen); err != nil {
		return nil, err
	}
	layers := openLayers(n, &o, false)
	b, err := n.addOrigin(o)
	if err == nil {
		layers.govern(n, &b.live.mu, b.live.stage)
		err = n.serveAdmin(b.adminOptions(), o.Registry, func() exposure { return originExposure(b.live.get()) }, b.viewers)
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return b, nil
}

// addOrigin makes the parts of an origin in n. After an error the caller closes n.
func (n *Node) addOrigin(o Options[config.Origin]) (*originNode, error) {
	b := &originNode{Node: n, o: o}
	b.name = "origin"
	b.live = live[config.Origin]{prepare: b.prepare, secrets: n.secrets.ledger.Origin}
	b.o.Config = b.live.start(o.Config)
	b.refresh = b.live.refresh
	b.drain = func() config.Drain { return b.live.get().Drain }
	b.exportLimits()
	return b, b.assemble(b.o.Config)
}

// originNode assembles the parts of an origin, and changes them at a reload. The parts do not know it.
type originNode struct {
	*Node
	o          Options[config.Origin]
	live       live[config.Origin]
	origin     *origin.Origin
	publishers publishers.Keys
	viewers    *viewerListeners
	public     web.Handler
	unguarded  web.Handler        // public, which opens channels on demand and passes those of other origins on
	guarded    replaceableHandler // that, behind the access check in force
	lineup     *channels.Lineup
	transcoder *channels.Transcoder // runs the channels that have inputs
	outerSlot  *slot                // for a further listener like that of the viewers
	fleet      *fleet.Fleet         // nil: the origin has no database
	siblings   *fleet.Siblings      // the other origins of that fleet
	edgeDomain *domainPart          // of the edge of weir serve; nil in any other node

	pair    pairPart
	storage storagePart
	recordsPart
	films   filmsPart
	jobs    jobsPart
	playout playoutPart
	catalog catalogPart
	demand  channels.Demand

	encryption encryptionPart
	rights     rightsPart
	sources    sourcesPart

	directory   directoryPart
	subscribers *subscribers.Feed
	profiles    *profiles.Server // nil: the origin has no subscribers
	keys        *drm.Keys
	mover       *storemove.Mover
	stragglers  secrets.Stragglers
	outputs     *restream.Restreamer

	// What those parts add to the origin.
	shared       []origin.Shared // that a pair keeps the same
	ingest       web.Handler     // with beforeBody, what the ingest listener serves
	beforeBody   func(*web.Request) error
	folderIngest web.Handler
	routes       []admin.Route     // that the parts add while they are made
	api          []admin.Route     // all of them, as the admin listener serves them
	warners      []func() []string // of /-/ready
	preparers    []func(c *changes, old, new *config.Origin) error
}

// inTurn calls the steps of an assembly until one fails.
func inTurn(cfg *config.Origin, steps ...func(*config.Origin) error) error {
	for _, step := range steps {
		if err := step(cfg); err != nil {
			return err
		}
	}
	return nil
}

// isBehindEdge reports whether the origin is in one node with an edge.
func (b *originNode) isBehindEdge() bool { return b.o.handover != nil }

// openSlab returns the memory for media. Behind an edge it lies in the Go heap, so that both can have the same bytes.
func (b *originNode) openSlab(cfg *config.Origin) *spool.Slab {
	if b.isBehindEdge() {
		return spool.NewSlab(spool.SlabOptions{})
	}
	slab := spool.NewSlab(spool.SlabOptions{Sendable: int64(cfg.Store.Memory)})
	b.limitHeap(slab)
	return slab
}

// assemble makes all parts, in the order that stopping reverses.
func (b *originNode) assemble(cfg *config.Origin) (err error) {
	b.pair.ranAlone.Store(!cfg.Peer.On())
	slab := b.openSlab(cfg)
	b.publishers.SetFile(cfg.Ingest.Publishers)
	if err := inTurn(cfg, b.openStorage, b.openRecords, b.openSources); err != nil {
		return err
	}
	cfg, err = b.openSettings()
	if err != nil {
		return err
	}
	if err := inTurn(cfg, b.openKeys, b.openPublishers, b.openOperators, b.openSubscribers, b.openEncryption, b.openFilms, b.openPlayout, b.openCatalog); err != nil {
		return err
	}
	b.lineup = &channels.Lineup{Config: b.live.get, Added: b.added, Stored: b.playout.stored, Policy: b.encryption.Policy, Abilities: b.encryption.Service}
	b.origin, err = origin.New(origin.Options{
		Defaults:    channels.OriginChannel(cfg.Channels.Defaults),
		Channels:    b.lineup.OriginChannels(),
		Publishers:  b.publishers.All,
		OpenIngest:  !cfg.Ingest.Keyed(),
		NamedOnly:   !cfg.Ingest.Create,
		MaxChannels: cfg.Ingest.MaxChannels,
		MaxUpload:   int64(cfg.Ingest.MaxUpload),
		KeyRotation: cfg.DRM.Rotate,
		Store:       originStore(cfg),
		Bucket:      b.storage.bucket,
		MayWrite:    b.records.MayWrite,
		Records:     b.records,
		Fleet:       b.database != nil,
		Others:      b.otherOrigins(fleet.Recorded),
		Peer:        b.peer(&cfg.Peer),
		Memory:      int64(cfg.Store.Memory),
		Slab:        slab,
		Encrypter:   b.encryption.encrypter,
		Tap:         b.demand.Tap,
		Log:         b.log,
		Registerer:  b.o.Registry,
	})
	if err != nil {
		return err
	}
	b.live.running = b.origin.RunningChannels
	b.warners = append(b.warners, b.origin.ArchiveWarnings, b.origin.ClockWarnings, b.origin.RoomWarnings)
	b.life.onStop("store", func(context.Context) error { return b.origin.Close() })
	b.lineup.Origin, b.lineup.SourceLimit = b.origin, b.sources.Connections
	encoderIngest := b.origin.EncoderIngest()
	b.public, b.ingest, b.beforeBody, b.folderIngest = b.origin.Viewers(), b.origin.Ingest(), b.origin.BeforeBody, b.origin.LocalIngest()
	serveFleet := func() error { return nil }
	if b.database != nil {
		moved := func(names []string) { b.transcoder.FollowFleet(names) }
		if serveFleet, err = b.joinFleet(b.o, b.database, b.lineup, moved); err != nil {
			return err
		}
		f := b.lineup.Fleet
		encoderIngest, b.folderIngest = f.Router().Encoders(encoderIngest), f.Router().Folders(b.folderIngest, b.lineup.UploadedWant)
		b.ingest = f.Router().Publishers(b.ingest, b.beforeBody, b.lineup.UploadedWant)
		b.fleet, b.directory.current, b.warners = f, f.Directory, append(b.warners, f.Warnings)
	}
	if b.transcoder, err = channels.NewTranscoder(b.log, b.o.Registry, b.lineup, encoderIngest); err != nil {
		return err
	}
	b.demand.Transcoder, b.lineup.Catalog = b.transcoder, b.catalog.served
	// The other origin takes over when this listener closes, so it closes after all that publishes.
	if err := b.servePeer(&cfg.Peer); err != nil {
		return err
	}
	b.life.background("timers", b.origin.Run)
	if err := inTurn(cfg, b.sharePast, b.serveFilms, b.runJobs, b.servePlayout, b.serveCatalog, b.serveImages, b.serveRights, b.serveSettings, b.openDirectory, b.runKeys, b.addSecrets, b.addReports, b.openMover, b.serveViewers); err != nil {
		return err
	}
	own := admin.WithSchedules(admin.ChannelRoutes(b.origin, b.transcoder), b.playout.Playout, b.scheduler())
	own = b.serveEncryption(own)
	b.api = withFleet(b.lineup, b.forwarder(), append(admin.WithOutputs(own, b.outputs.Status), b.routes...))
	b.api = admin.WithBatch(b.api, b.transcoder, b.forwarder())
	if err := serveFleet(); err != nil {
		return err
	}
	b.life.onStop("blocked playlist requests", b.dismissWaiting)
	if err := b.watchFolder(&cfg.Ingest); err != nil {
		return err
	}
	if err := b.serveIngest(&cfg.Ingest); err != nil {
		return err
	}
	b.life.onStop("requests for settings", b.settings.encoders.Dismiss)
	if cfg.Peer.On() {
		b.life.background("encoder", func(ctx context.Context) error { return b.transcoder.RunPaired(ctx, b.pulled) })
	} else {
		b.life.background("encoder", b.transcoder.Run)
	}
	g := &publishers.Gate{Publishers: b.publishers.All, Open: !cfg.Ingest.Keyed(), Transcoder: b.transcoder}
	return servePublishers(b.Node, b.o.Registry, cfg, g, b.viewers)
}

// adminOptions returns what the admin listener shows of the origin.
func (b *originNode) adminOptions() admin.Options {
	return admin.Options{
		Part:   b.part(),
		Config: func() []byte { return b.live.get().Effective() },
		Status: b.status,
		Reload: func() (any, error) { return b.Reload() },
		Debug:  map[string]func() any{"streams": func() any { return b.origin.Streams() }},
		API:    b.api,
		Page: admin.Page{Name: b.name, Version: b.o.Version, Media: b.keys.ToOperators(b.public),
			Licensers:  func() []string { return b.live.get().DRM.KeyServer.LicenceOrigins() },
			Restricted: func() bool { return b.live.get().Access.Mode != config.AccessOpen }},
	}
}

func (b *originNode) serveViewers(cfg *config.Origin) (err error) {
	if b.viewers, err = openViewers(b.life, listen.Options{Log: b.log}, cfg.Listen, &cfg.TLS); err != nil {
		return err
	}
	b.outerSlot = b.life.reserve("listener for other machines")
	handler := b.stragglers.Before(&b.guarded)
	if b.isBehindEdge() {
		b.viewers.name = "origin" // the edge's requests must not count as those of viewers
		handler = b.o.handover.Server(handler)
	}
	b.addrs.Viewers, b.addrs.ViewersTLS = b.viewers.addrs()
	b.demand.Refuses = b.origin.Refuses
	b.unguarded = b.demand.Viewers(b.public)
	if b.fleet != nil {
		b.unguarded = b.fleet.Router().Viewers(b.unguarded)
	}
	b.public = b.unguarded // the operator's page opens channels on demand, and plays those of other origins
	b.unguarded = b.keys.ToEdges(presence.HoldPlayers(b.state.endless.Viewers(b.unguarded)))
	b.unguarded = b.takingReports(b.unguarded, b.trustOfEdge)
	if b.profiles != nil {
		b.unguarded = b.profiles.Before(b.unguarded)
	}
	b.guarded.replace(originAccess(cfg.Access, b.log).Guard(b.subscribers.Before(b.directory.Before(b.unguarded))))
	balancer := func(a netip.Addr) bool { return b.live.get().Balancers.Has(a) }
	return b.viewers.serve(b.life, wire.FastOptions{Handler: handler, Log: b.log, Registerer: b.o.Registry, Balancer: balancer}, originLimits(cfg), identity{tls: &cfg.TLS})
}

// watchFolder publishes what encoders write into a directory, if one is configured.
func (b *originNode) watchFolder(cfg *config.Ingest) error {
	if cfg.Watch.Dir == "" {
		return nil
	}
	f, err := folder.New(folder.Options{
		Dir:         cfg.Watch.Dir,
		Ingest:      b.folderIngest,
		Published:   b.origin.LastPublished,
		Poll:        cfg.Watch.Poll,
		MaxChannels: cfg.MaxChannels,
		Log:         b.log,
		Registerer:  b.o.Registry,
	})
	if err != nil {
		return err
	}
	b.life.background("folder", f.Run)
	return nil
}

// serveIngest serves the listener that encoders push to.
func (b *originNode) serveIngest(cfg *config.Ingest) error {
	ln, err := openSocket(b.life, listen.Options{Key: "ingest.listen", Address: cfg.Address(), Log: b.log})
	if err != nil {
		return err
	}
	b.addrs.Ingest = ln.Addr()
	s, err := wire.NewNet(wire.NetOptions{
		Handler:         b.ingest,
		Log:             b.log.With("listener", "ingest"),
		Registerer:      b.o.Registry,
		Name:            "ingest",
		MaxBody:         1 << 62, // limited by the origin: a body may have no end, its segments have
		IdleTimeout:     ingestIdle,
		ProgressTimeout: cfg.StallTimeout,
		MaxConns:        cfg.Connections,
		BadPath:         http.StatusForbidden,
		BeforeBody:      b.beforeBody,
		Vital:           true,
	})
	if err != nil {
		return err
	}
	if err := ln.Replace(s); err != nil {
		return err
	}
	b.life.serve("ingest listener", ln)
	b.life.onStop("endless uploads", func(context.Context) error { b.origin.Leave(); return nil })
	return nil
}

// prepare gets ready what a reload changes.
func (b *originNode) prepare(c *changes, old, new *config.Origin) error {
	if err := b.viewers.prepare(c, originLimits(old), originLimits(new), identity{tls: &new.TLS}); err != nil {
		return err
	}
	if !b.isBehindEdge() {
		if err := b.prepareAdmin(c, &new.Admin, b.o.Registry); err != nil {
			return err
		}
	}
	for _, prepare := range b.preparers {
		if err := prepare(c, old, new); err != nil {
			return err
		}
	}
	if err := b.preparePair(c, &old.Peer, &new.Peer); err != nil {
		return err
	}
	c.add(func() {
		b.guarded.replace(originAccess(new.Access, b.log).Guard(b.subscribers.Before(b.directory.Before(b.unguarded))))
		if !samePublishers(old.Ingest.Publishers, new.Ingest.Publishers) {
			b.publishers.SetFile(new.Ingest.Publishers)
		}
		setLogLevel(b.o.Level, new.Log)
	}, nil)
	c.add(func() {
		if err := b.transcoder.Apply(); err != nil {
			b.log.Error("channels cannot be changed", "error", err)
		}
		b.origin.LimitStore(originStore(new))
		b.lineup.FollowDefaults(old)
	}, nil)
	return nil
}

// samePublishers reports whether a reload kept the list, which it does where nothing in it changed.
func samePublishers(old, new []config.Publisher) bool {
	return len(old) == len(new) && (len(new) == 0 || &old[0] == &new[0])
}

// status is what /-/ready shows.
func (b *originNode) status() admin.Status {
	s := admin.Status{Streams: b.origin.StreamCount()}
	if disk := b.origin.StoreStatus(); disk.State != origin.StoreOff {
		s.Store = &admin.StoreStatus{
			State: disk.State.String(), Behind: disk.Behind.Round(time.Millisecond).String(), Queue: disk.Queue, Bytes: disk.Bytes, Free: disk.Free,
		}
		if disk.State != origin.StoreOK {
			s.Store.Since = disk.Since
			warning := fmt.Sprintf("the disk (store.dir) is %s, worst for channel %s: live playback goes on, but what is published now is missing in DVR and after a restart", disk.State, disk.Worst)
			if disk.Err != nil {
				warning += ": " + disk.Err.Error()
			}
			s.Warnings = append(s.Warnings, warning)
		}
	}
	for _, warnings := range b.warners {
		s.Warnings = append(s.Warnings, warnings()...)
	}
	return b.Node.status(b.viewers.status(b.peerStatus(s)))
}

func originAccess(a config.Access, log *slog.Logger) origin.Access {
	var keys []string
	for _, k := range a.Keys {
		keys = append(keys, k.Secret)
	}
	mode := map[string]origin.AccessMode{config.AccessOpen: origin.AccessOpen,
		config.AccessPullKey: origin.AccessPullKey, config.AccessCIDR: origin.AccessCIDR, config.AccessMTLS: origin.AccessMTLS}[a.Mode]
	return origin.Access{
		Mode:  mode,
		Keys:  func() []string { return keys },
		CIDRs: func() []netip.Prefix { return a.CIDRs },
		Log:   log,
	}
}

func originStore(cfg *config.Origin) *origin.Store {
	c := cfg.Store
	if c.Dir == "" {
		return nil
	}
	headroom, assured := cfg.DVRHeadroom()
	return &origin.Store{Dir: c.Dir, Max: int64(c.Max), KeepFree: int64(c.KeepFree),
		AssetsApart: cfg.HasDefaultMax(), Headroom: int64(headroom), Assured: int64(assured)}
}
