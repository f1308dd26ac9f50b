package node

import (
	"context"
	"errors"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/admin"
	"weir/node/config"
	"weir/origin/subscribers"
)

// openSubscribers makes the API about subscribers, and their feed, which serveViewers puts behind the access check.
func (b *originNode) openSubscribers(cfg *config.Origin) error {
	o := subscribers.Options{Records: b.records, Secret: cfg.Subscribers.Secret, Volatile: b.database == nil && RecordsFile(cfg) == "",
		Choices: b.packageChoices, NoCatalog: !cfg.Catalog.Serve, Log: b.log, Registerer: b.o.Registry}
	o.Sync, o.CountryWarnings = b.syncRecords, b.packageCountryWarnings
	o.Stale = func() error {
		switch err := b.records.MayWrite(); {
		case errors.Is(err, records.ErrNotAdopted):
			return err
		case b.database != nil:
			return b.database.Err()
		case !b.pulled():
			return errors.New("it has not heard from the other origin of its pair since it started")
		}
		return nil
	}
	registry := subscribers.New(o)
	registry.SetSecrets(cfg.Subscribers.Secrets())
	b.preparers = append(b.preparers, func(c *changes, _, next *config.Origin) error {
		c.add(func() { registry.SetSecrets(next.Subscribers.Secrets()) }, nil)
		return nil
	})
	b.catalog.noSubscribers = registry.IsEmpty
	b.subscribers, b.rights.packages = registry.Feed(), registry.LimitedPackages
	b.sources.sells = registry.Sells
	b.routes, b.warners = append(b.routes, admin.SubscriberRoutes(registry)...), append(b.warners, registry.Warnings)
	b.life.background("subscribers", registry.Run)
	return b.openProfiles(cfg, registry)
}

// syncRecords fetches what the other origins of a fleet or a pair have written.
func (b *originNode) syncRecords(ctx context.Context) error {
	if b.database != nil {
		return b.database.Sync(ctx)
	}
	if db, ok := b.records.(*records.DB); ok && b.peerResponds() {
		return db.Mirror().Sync(ctx)
	}
	return nil
}

// packageChoices returns what packages can contain, with the widest choices first.
func (b *originNode) packageChoices() (all []api.PackageChoice) {
	c := b.catalog.served
	groups, series := c.GroupsAndSeries()
	for _, name := range groups {
		all = append(all, api.PackageChoice{Field: "groups", Name: name})
	}
	for _, item := range c.Overview().Channels() {
		all = append(all, api.PackageChoice{Field: "channels", Name: item.Name, Title: item.Title})
	}
	for _, name := range series {
		all = append(all, api.PackageChoice{Field: "series", Name: name})
	}
	videos, _ := c.Films(true) // /-/ready says why they are not known
	for _, item := range videos {
		all = append(all, api.PackageChoice{Field: "videos", Name: item.Name, Title: item.Title})
	}
	return all
}
