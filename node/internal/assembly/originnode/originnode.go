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
	p := &Part{Node: n, o: o}
	p.Name = "origin"
	p.live = reload.Config[config.Origin]{Prepare: p.prepare, Secrets: n.Secrets.Ledger.Origin, CheckOpen: (*config.Origin).CheckOpen}
	p.o.Config = p.live.Start(o.Config)
	p.env = &partEnv{log: n.Log, registry: n.Registry, life: n.Life, sockets: n.Sockets, config: p.live.Get, transport: n.Transport}
	if p.isBehindEdge() {
		p.edge = new(late[LocalEdge])
	}
	return p, p.assemble(&lateParts{edge: p.edge})
}

// Config returns the origin's config, through which it is reloaded.
func (p *Part) Config() *reload.Config[config.Origin] { return &p.live }

// Role returns what the origin gives its node. It is called once.
func (p *Part) Role() core.Role {
	return core.Role{Admin: p.adminOptions(), Viewers: p.delivery.listeners,
		Exposure: func() core.Exposure { return core.OriginExposure(p.live.Get()) },
		Drain:    func() config.Drain { return p.live.Get().Drain }}
}

// A Part is the origin of a node. It assembles the parts of that origin, and changes them at a reload. The parts do not
// know it: each receives the ones that it needs.
type Part struct {
	*core.Node
	o    Options
	live reload.Config[config.Origin]
	env  *partEnv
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
func (p *Part) isBehindEdge() bool { return p.o.Handover != nil }

// adminOptions returns what the admin listener shows of the origin.
func (p *Part) adminOptions() admin.Options {
	return admin.Options{
		Part:   p.withErasure(p.part()),
		Config: func() []byte { return p.live.Get().Effective() },
		Status: p.status,
		Debug:  map[string]func() any{"streams": func() any { return p.channels.origin.Streams() }},
		API:    p.api,

		Removals: &p.removals,
		Page: admin.Page{Name: p.Name, Version: p.Version, Media: p.delivery.toOperators(),
			Licensers:  func() []string { return p.live.Get().DRM.KeyServer.LicenceOrigins() },
			Restricted: func() bool { return p.live.Get().Access.Mode != config.AccessOpen }},
	}
}

// prepare gets ready what a reload changes.
func (p *Part) prepare(c *reload.Changes, old, new *config.Origin) error {
	if err := p.delivery.prepareListeners(c, old, new); err != nil {
		return err
	}
	if !p.isBehindEdge() {
		if err := p.PrepareAdmin(c, &new.Admin); err != nil {
			return err
		}
	}
	if err := p.env.prepare(c, new); err != nil {
		return err
	}
	if err := p.pair.prepare(c, &old.Peer, &new.Peer); err != nil {
		return err
	}
	c.Add(func() {
		p.delivery.guard(new.Access)
		if !transcoding.SamePublishers(old.Ingest.Publishers, new.Ingest.Publishers) {
			p.publishers.SetFile(new.Ingest.Publishers)
		}
		p.SetLogLevel(new.Log)
		p.channels.reconfigure(old, new)
	}, nil)
	return nil
}

// status is what /-/ready shows.
func (p *Part) status() admin.Status {
	s := p.channels.status()
	s.Problems = append(s.Problems, p.env.warnings()...)
	return p.Node.Status(p.delivery.listeners.Status(p.pair.status(s)))
}

// part returns what the origin is to its admin listener. It is called once.
func (p *Part) part() admin.Part {
	store := journal.InRecords(p.records.store, records.ChangeKind)
	return p.OpenChanges(api.PartOrigin, store, func(n *api.Node, host string) {
		d := core.OriginExposure(p.live.Get())
		p.DescribePublishers(d, &n.URLs, host)
		if n.URLs.Viewers == "" && p.live.Get().Access.Mode == config.AccessOpen { // else only edges can play from it
			n.URLs.Viewers = d.ViewersURL(p.delivery.listeners, host)
		}
	})
}

// addSecrets has an origin's secrets replaced. It returns what notices the edges that still use former ones.
func (p *Part) addSecrets() *secrets.Stragglers {
	shared, env, k, others := &p.Secrets, p.env, p.keys, p.others
	shared.Parts = append(shared.Parts, api.PartOrigin)
	shared.Content = k.NextChange
	shared.Held = append(shared.Held, func() []secrets.Held { return secrets.HeldByOrigin(env.config(), k.Secret()) })
	if !others.InFleet { // a fleet has both among its nodes
		shared.Groups = append(shared.Groups, secrets.Group{Name: "pair", Members: others.Peer.Neighbours})
	}
	stragglers := new(secrets.Stragglers)
	stragglers.Follow(shared.Ledger, env.config())
	env.onReload(func(next *config.Origin) { stragglers.Follow(shared.Ledger, next) })
	env.warnOf(stragglers.Warnings)
	return stragglers
}

// addReports has an origin compared with the other nodes.
func (p *Part) addReports() {
	shared := &p.Reports
	shared.Traits = append(shared.Traits, func(t reports.Traits, f *reports.Fingerprints) {
		t.AddOrigin(f, p.live.Get(), p.keys.UnrecordedSecret())
	})
	shared.IsPaired = func() bool { return p.live.Get().Peer.On() }
	shared.Encrypts = func() bool { return len(*p.encryption.service.Listed()) > 0 }
}
