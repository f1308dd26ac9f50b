package originnode

import (
	"path/filepath"
	"time"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/node/system/resources"
	"weir/origin/catalog"
	"weir/origin/subscribers"
)

// openSubscribers makes the API about subscribers, and their feed, which [delivery] puts behind the access check.
func openSubscribers(env *partEnv, cfg *config.Origin, r *recordStore, countries *countrySupport,
	served *late[catalog.Catalog]) *subscribers.Registry {
	hasStore := hasProfiles(cfg, r)
	registry := subscribers.New(subscribers.Options{
		Records:         r.store,
		Volatile:        r.volatile,
		Journal:         importJournal(cfg),
		Sync:            r.sync,
		Stale:           r.whyStale,
		Secret:          cfg.Subscribers.Secret,
		Choices:         func() []api.PackageChoice { return packageChoices(served.get()) },
		Events:          func() []subscribers.Event { return eventsOf(served.get()) },
		UndoFor:         func() time.Duration { return env.config().Backups.Keep },
		KeepsPlaybacks:  func() bool { return hasStore && env.config().Activity.Keep },
		NoCatalog:       !cfg.Catalog.Serve,
		CountryWarnings: countries.edgeWarnings,
		CheckMemory:     resources.CheckMemory,
		WithEdge:        env.transport != nil,
		Log:             env.log,
		Registerer:      env.registry,
	})
	registry.Feed.SetSecrets(cfg.Subscribers.Secrets())
	env.onReload(func(next *config.Origin) { registry.Feed.SetSecrets(next.Subscribers.Secrets()) })
	env.route(admin.SubscriberRoutes(registry.Accounts, registry.Packages, registry.Bulk)...)
	env.route(admin.KeptRoutes(registry.Offers)...)
	env.warnOf(registry.Warnings)
	env.life.AfterViewers("subscribers", registry.Run)
	return registry
}

// eventsOf returns the channels whose ends passes follow.
func eventsOf(c *catalog.Catalog) (all []subscribers.Event) {
	for _, p := range c.Plans() {
		all = append(all, subscribers.Event{Channel: p.Channel, Groups: p.Groups, Start: p.Start, End: p.End, Stopped: p.Stopped})
	}
	return all
}

// importJournal returns the file that has an import of subscribers while it is stored; "": the origin has no directory.
func importJournal(cfg *config.Origin) string {
	if cfg.Store.Dir == "" {
		return ""
	}
	return filepath.Join(cfg.Store.Dir, "import.pending")
}

// packageChoices returns what packages can contain, with the widest choices first.
func packageChoices(c *catalog.Catalog) []api.PackageChoice {
	groups, series := c.GroupsAndSeries()
	channels := c.Overview().Channels()
	videos, _ := c.Films(true) // /-/ready says why they are not known
	all := make([]api.PackageChoice, 0, len(groups)+len(channels)+len(series)+len(videos))
	for _, name := range groups {
		all = append(all, api.PackageChoice{Field: "groups", Name: name})
	}
	for _, item := range channels {
		all = append(all, api.PackageChoice{Field: "channels", Name: item.Name, Title: item.Title})
	}
	for _, name := range series {
		all = append(all, api.PackageChoice{Field: "series", Name: name})
	}
	for _, item := range videos {
		all = append(all, api.PackageChoice{Field: "videos", Name: item.Name, Title: item.Title})
	}
	return all
}
