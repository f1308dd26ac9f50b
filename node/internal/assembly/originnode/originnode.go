// Package originnode assembles an origin from its config, and changes its parts at a reload.
//
// assembly.go makes the parts in the order that stopping reverses. Each other file makes one of them, and registers its
// routes, warnings and reloads through env.go.
package originnode

import (
	"context"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/transport/handover"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/reports"
	"weir/node/control/secrets"
	"weir/node/control/settings"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/assembly/transcoding"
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
	"weir/origin/drm"
	"weir/origin/profiles"
	"weir/origin/restream"
	"weir/origin/subscribers"
	"weir/origin/territories"
)

// Options configure an origin.
type Options struct {
	Config            *config.Origin
	BackdateSchedules bool // gives new scheduled channels a past

	// These are for a node that has an edge too. Its assembly then calls [Part.AttachEdge].
	Handover       *handover.Table             // takes bodies to that edge; nil: there is none
	Private        bool                        // the origin listens on a private port, whatever its config says
	PrepareRestart func(context.Context) error // for a move into a database

	ToPeer func(web.Handler) web.Handler // for tests: wraps the client of the other origin of a pair
}

// New makes the parts of an origin in n. After an error the caller closes n.
func New(n *core.Node, o Options) (*Part, error) {
	b := &Part{Node: n, o: o}
	b.Name = "origin"
	b.live = reload.Live[config.Origin]{Prepare: b.prepare, Secrets: n.Secrets.Ledger.Origin, CheckOpen: (*config.Origin).CheckOpen}
	b.o.Config = b.live.Start(o.Config)
	b.env = &originEnv{log: n.Log, registry: n.Registry, life: n.Life, sockets: n.Sockets, config: b.live.Get, transport: n.Transport}
	if b.isBehindEdge() {
		b.edge = new(late[LocalEdge])
	}
	return b, b.assemble(&lateParts{edge: b.edge})
}

// InForce returns the origin's config, through which it is reloaded.
func (b *Part) InForce() *reload.Live[config.Origin] { return &b.live }

// Role returns what the origin gives its node. It is called once.
func (b *Part) Role() core.Role {
	return core.Role{Admin: b.adminOptions(), Viewers: b.delivery.listeners,
		Exposure: func() core.Exposure { return core.OriginExposure(b.live.Get()) },
		Drain:    func() config.Drain { return b.live.Get().Drain }}
}

// Part assembles the parts of an origin, and changes them at a reload. The parts do not know it: each receives
// the ones that it needs.
type Part struct {
	*core.Node
	o    Options
	live reload.Live[config.Origin]
	env  *originEnv
	edge *late[LocalEdge] // nil: the node has none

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
func (b *Part) isBehindEdge() bool { return b.o.Handover != nil }

// adminOptions returns what the admin listener shows of the origin.
func (b *Part) adminOptions() admin.Options {
	return admin.Options{
		Part:   b.erasingNames(b.part()),
		Config: func() []byte { return b.live.Get().Effective() },
		Status: b.status,
		Debug:  map[string]func() any{"streams": func() any { return b.channels.origin.Streams() }},
		API:    b.api,

		Removals: &b.removals,
		Page: admin.Page{Name: b.Name, Version: b.Version, Media: b.delivery.toOperators(),
			Licensers:  func() []string { return b.live.Get().DRM.KeyServer.LicenceOrigins() },
			Restricted: func() bool { return b.live.Get().Access.Mode != config.AccessOpen }},
	}
}

// prepare gets ready what a reload changes.
func (b *Part) prepare(c *reload.Changes, old, new *config.Origin) error {
	if err := b.delivery.prepareListeners(c, old, new); err != nil {
		return err
	}
	if !b.isBehindEdge() {
		if err := b.PrepareAdmin(c, &new.Admin); err != nil {
			return err
		}
	}
	if err := b.env.prepare(c, new); err != nil {
		return err
	}
	if err := b.pair.prepare(c, &old.Peer, &new.Peer); err != nil {
		return err
	}
	c.Add(func() {
		b.delivery.guard(new.Access)
		if !transcoding.SamePublishers(old.Ingest.Publishers, new.Ingest.Publishers) {
			b.publishers.SetFile(new.Ingest.Publishers)
		}
		b.SetLogLevel(new.Log)
		b.channels.reconfigure(old, new)
	}, nil)
	return nil
}

// status is what /-/ready shows.
func (b *Part) status() admin.Status {
	s := b.channels.status()
	s.Problems = append(s.Problems, b.env.warnings()...)
	return b.Node.Status(b.delivery.listeners.Status(b.pair.status(s)))
}

// part returns what the origin is to its admin listener. It is called once.
func (b *Part) part() admin.Part {
	store := journal.InRecords(b.records.store, records.ChangeKind)
	return b.OpenChanges(api.PartOrigin, store, func(n *api.Node, host string) {
		d := core.OriginExposure(b.live.Get())
		b.DescribePublishers(d, &n.URLs, host)
		if n.URLs.Viewers == "" && b.live.Get().Access.Mode == config.AccessOpen { // else only edges can play from it
			n.URLs.Viewers = d.ViewersURL(b.delivery.listeners, host)
		}
	})
}

// addSecrets has an origin's secrets replaced. It returns what notices the edges that still use former ones.
func (b *Part) addSecrets() *secrets.Stragglers {
	p, env, k, others := &b.Secrets, b.env, b.keys, b.others
	p.Parts = append(p.Parts, api.PartOrigin)
	p.Content = k.NextChange
	p.Held = append(p.Held, func() []secrets.Held { return secrets.HeldByOrigin(env.config(), k.Secret()) })
	if !others.InFleet { // a fleet has both among its nodes
		p.Groups = append(p.Groups, secrets.Group{Name: "pair", Members: others.Peer.Neighbours})
	}
	stragglers := new(secrets.Stragglers)
	stragglers.Follow(p.Ledger, env.config())
	env.onReload(func(next *config.Origin) { stragglers.Follow(p.Ledger, next) })
	env.warnOf(stragglers.Warnings)
	return stragglers
}

// addReports has an origin compared with the other nodes.
func (b *Part) addReports() {
	p := &b.Reports
	p.Traits = append(p.Traits, func(t reports.Traits, f *reports.Fingerprints) {
		t.AddOrigin(f, b.live.Get(), b.keys.UnrecordedSecret())
	})
	p.IsPaired = func() bool { return b.live.Get().Peer.On() }
	p.Encrypts = func() bool { return len(*b.encryption.service.Listed()) > 0 }
}
