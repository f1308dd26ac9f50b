package node

import (
	"context"
	"errors"

	"weir/encoder/added"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/handover"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/control/settings"
	"weir/node/internal/control/peers"
	"weir/node/internal/operations/journal"
	"weir/node/internal/titles/catalogfeed"
	"weir/node/internal/titles/listings"
	"weir/node/internal/titles/publishers"
	"weir/node/internal/titles/sources"
	"weir/node/internal/titles/titleindex"
	"weir/node/operations/admin"
	"weir/node/titles/channels"
	"weir/node/titles/watermarks"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/drm"
	"weir/origin/film"
	"weir/origin/playout"
	"weir/origin/profiles"
	"weir/origin/restream"
	"weir/origin/subscribers"
	"weir/origin/territories"
)

// NewOrigin assembles an origin and opens its listeners; Run serves them.
func NewOrigin(o Options[config.Origin]) (*Node, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := o.Config.Check(); err != nil {
		return nil, err
	}
	n.core.secrets.ledger, err = secrets.OpenLedger(o.Config, nil)
	if err != nil {
		return nil, err
	}
	if err := n.core.openAdmin(o.Config.Admin.Listen); err != nil {
		return nil, err
	}
	layers := openLayers(n, &o, false)
	n.origin, err = newOriginNode(n.core, originNodeOptions{Config: o.Config, BackdateSchedules: o.BackdateSchedules, toPeer: o.toPeer})
	if err == nil {
		err = layers.govern(n, n.origin.inForce(), n.origin.role())
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// originNodeOptions configure an origin.
type originNodeOptions struct {
	Config            *config.Origin
	BackdateSchedules bool // gives new scheduled channels a past

	// These are for a node that has an edge too. Its assembly then calls [originNode.attachEdge].
	handover       *handover.Table             // takes bodies to that edge; nil: there is none
	private        bool                        // the origin listens on a private port, whatever its config says
	prepareRestart func(context.Context) error // for a move into a database

	toPeer func(web.Handler) web.Handler // for tests: wraps the client of the other origin of a pair
}

// newOriginNode makes the parts of an origin in n. After an error the caller closes n.
func newOriginNode(n *coreNode, o originNodeOptions) (*originNode, error) {
	b := &originNode{coreNode: n, o: o}
	b.name = "origin"
	b.live = live[config.Origin]{prepare: b.prepare, secrets: n.secrets.ledger.Origin, checkOpen: (*config.Origin).CheckOpen}
	b.o.Config = b.live.start(o.Config)
	b.env = &originEnv{log: n.log, registry: n.registry, life: n.life, sockets: n.sockets, config: b.live.get, transport: n.transport}
	if b.isBehindEdge() {
		b.edge = new(late[localEdge])
	}
	return b, b.assemble(&lateParts{edge: b.edge})
}

// inForce returns the origin's config, through which it is reloaded.
func (b *originNode) inForce() *live[config.Origin] { return &b.live }

// role returns what the origin gives its node. It is called once.
func (b *originNode) role() role {
	return role{admin: b.adminOptions(), viewers: b.delivery.listeners,
		exposure: func() exposure { return originExposure(b.live.get()) },
		drain:    func() config.Drain { return b.live.get().Drain }}
}

// originParts are those of an origin that an edge in its node uses, or that tests of whole nodes inspect.
type originParts struct {
	Origin     *origin.Origin
	Records    records.Store
	Database   *postgres.Store // the same store in a fleet, else nil
	Added      *added.Channels
	Transcoder *channels.Transcoder
	Videos     *film.Library
	Schedules  *playout.Playout
	Catalog    *catalog.Catalog
	Feed       *catalogfeed.Feed // of the catalogue
	Keys       *drm.Keys
	Watermarks *watermarks.Keys
	Publishers *publishers.Keys
	Profiles   *profiles.Server // nil: the origin has no subscribers
	Others     *peers.Origins

	// FollowChannels puts in force what a restore has written into the records.
	FollowChannels func(ctx context.Context, started []string) error
}

// parts returns the origin's parts.
func (b *originNode) parts() originParts {
	return originParts{Origin: b.channels.origin, Records: b.records.store, Database: b.records.database, Added: b.records.added,
		Transcoder: b.channels.transcoder, Videos: b.videos.library, Schedules: b.schedules.Playout, Catalog: b.catalog.Catalog,
		Keys: b.keys, Watermarks: b.watermarks, Publishers: &b.publishers, Profiles: b.profiles, Others: b.others,
		Feed: b.catalog, FollowChannels: b.followChannelRecords}
}

// originNode assembles the parts of an origin, and changes them at a reload. The parts do not know it: each receives
// the ones that it needs.
type originNode struct {
	*coreNode
	o    originNodeOptions
	live live[config.Origin]
	env  *originEnv
	edge *late[localEdge] // nil: the node has none

	// What the origin stores, and who shares that.
	stores  objectStores
	records *recordStore
	sources *sources.Store
	editor  *settings.Editor
	others  *peers.Origins
	pair    *pairLink

	// Who may publish and watch.
	keys        *drm.Keys
	watermarks  *watermarks.Keys
	publishers  publishers.Keys
	countries   *countrySupport
	rights      *territories.Registry
	subscribers *subscribers.Registry
	profiles    *profiles.Server // nil: the origin has no subscribers
	encryption  *titleEncryption

	// What there is to watch.
	videos    *videoLibrary
	schedules *scheduledChannels
	lineup    *channels.Lineup
	titles    *titleindex.Index
	listings  *listings.Merger
	catalog   *catalogfeed.Feed
	channels  *liveChannels
	jobs      *videoJobs

	// Where that goes.
	outputs  *restream.Restreamer
	delivery *delivery
	api      []admin.Route
	removals admin.Removals
}

// isBehindEdge reports whether the origin is in one node with an edge.
func (b *originNode) isBehindEdge() bool { return b.o.handover != nil }

// adminOptions returns what the admin listener shows of the origin.
func (b *originNode) adminOptions() admin.Options {
	return admin.Options{
		Part:   b.erasingNames(b.part()),
		Config: func() []byte { return b.live.get().Effective() },
		Status: b.status,
		Debug:  map[string]func() any{"streams": func() any { return b.channels.origin.Streams() }},
		API:    b.api,

		Removals: &b.removals,
		Page: admin.Page{Name: b.name, Version: b.version, Media: b.delivery.toOperators(),
			Licensers:  func() []string { return b.live.get().DRM.KeyServer.LicenceOrigins() },
			Restricted: func() bool { return b.live.get().Access.Mode != config.AccessOpen }},
	}
}

// prepare gets ready what a reload changes.
func (b *originNode) prepare(c *changes, old, new *config.Origin) error {
	if err := b.delivery.prepareListeners(c, old, new); err != nil {
		return err
	}
	if !b.isBehindEdge() {
		if err := b.prepareAdmin(c, &new.Admin); err != nil {
			return err
		}
	}
	if err := b.env.prepare(c, new); err != nil {
		return err
	}
	if err := b.pair.prepare(c, &old.Peer, &new.Peer); err != nil {
		return err
	}
	c.add(func() {
		b.delivery.guard(new.Access)
		if !samePublishers(old.Ingest.Publishers, new.Ingest.Publishers) {
			b.publishers.SetFile(new.Ingest.Publishers)
		}
		b.setLogLevel(new.Log)
		b.channels.reconfigure(old, new)
	}, nil)
	return nil
}

// status is what /-/ready shows.
func (b *originNode) status() admin.Status {
	s := b.channels.status()
	s.Problems = append(s.Problems, b.env.warnings()...)
	return b.coreNode.status(b.delivery.listeners.status(b.pair.status(s)))
}

// part returns what the origin is to its admin listener. It is called once.
func (b *originNode) part() admin.Part {
	store := journal.InRecords(b.records.store, records.ChangeKind)
	return b.openChanges(api.PartOrigin, store, func(n *api.Node, host string) {
		d := originExposure(b.live.get())
		b.describePublishers(d, &n.URLs, host)
		if n.URLs.Viewers == "" && b.live.get().Access.Mode == config.AccessOpen { // else only edges can play from it
			n.URLs.Viewers = d.viewersURL(b.delivery.listeners, host)
		}
	})
}
