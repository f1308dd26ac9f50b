package node

import (
	"errors"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/internal/operations/journal"
	"weir/node/internal/titles/publishers"
	"weir/node/internal/titles/sources"
	"weir/node/operations/admin"
	"weir/node/titles/channels"
	"weir/node/titles/watermarks"
	"weir/origin/drm"
	"weir/origin/profiles"
	"weir/origin/restream"
	"weir/origin/subscribers"
)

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
	b, err := n.addOrigin(o, nil)
	if err == nil {
		layers.govern(n, &b.live.mu, b.live.stage)
		exposed := func() exposure { return originExposure(b.live.get()) }
		err = n.serveAdmin(b.adminOptions(), o.Registry, exposed, b.delivery.listeners)
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return b, nil
}

// addOrigin makes the parts of an origin in n. edge is nil if n will have none. After an error the caller closes n.
func (n *Node) addOrigin(o Options[config.Origin], edge *late[localEdge]) (*originNode, error) {
	b := &originNode{Node: n, o: o}
	b.name = "origin"
	b.live = live[config.Origin]{prepare: b.prepare, secrets: n.secrets.ledger.Origin, checkOpen: (*config.Origin).CheckOpen}
	b.o.Config = b.live.start(o.Config)
	b.refresh = b.live.refresh
	b.drain = func() config.Drain { return b.live.get().Drain }
	b.env = &originEnv{log: n.log, registry: o.Registry, life: n.life, sockets: n.restart.sockets, config: b.live.get, transport: n.transport}
	return b, b.assemble(&lateParts{edge: edge})
}

// originNode assembles the parts of an origin, and changes them at a reload. The parts do not know it: each receives
// the ones that it needs.
type originNode struct {
	*Node
	o    Options[config.Origin]
	live live[config.Origin]
	env  *originEnv

	// What the origin stores, and who shares that.
	stores  objectStores
	records *recordStore
	sources *sources.Store
	others  *otherOrigins
	pair    *pairLink

	// Who may publish and watch.
	keys        *drm.Keys
	watermarks  *watermarks.Keys
	publishers  publishers.Keys
	countries   *countrySupport
	rights      *titleRights
	subscribers *subscribers.Registry
	profiles    *profiles.Server // nil: the origin has no subscribers
	encryption  *titleEncryption

	// What there is to watch.
	videos    *videoLibrary
	schedules *scheduledChannels
	lineup    *channels.Lineup
	titles    *titleIndex
	listings  *listingMerger
	catalog   *catalogFeed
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
		Reload: func() (any, error) { return b.Reload() },
		Debug:  map[string]func() any{"streams": func() any { return b.channels.origin.Streams() }},
		API:    b.api,

		Removals: &b.removals,
		Page: admin.Page{Name: b.name, Version: b.o.Version, Media: b.delivery.toOperators(),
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
		if err := b.prepareAdmin(c, &new.Admin, b.o.Registry); err != nil {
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
		setLogLevel(b.o.Level, new.Log)
		b.channels.reconfigure(old, new)
	}, nil)
	return nil
}

// status is what /-/ready shows.
func (b *originNode) status() admin.Status {
	s := b.channels.status()
	s.Problems = append(s.Problems, b.env.warnings()...)
	return b.Node.status(b.delivery.listeners.status(b.pair.status(s)))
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
