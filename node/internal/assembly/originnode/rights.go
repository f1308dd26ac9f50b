package originnode

import (
	"context"
	"reflect"
	"sync/atomic"

	"weir/node/config"
	"weir/node/operations/admin"
	"weir/origin/territories"
)

// serveRights reads where titles may be watched and which are free, and adds that to the API.
func (b *Part) serveRights(cfg *config.Origin) *territories.Registry {
	var configured atomic.Pointer[map[string]territories.Setting] // by the config file
	configure := func(cfg *config.Origin) {
		if next := new(cfg.RightsByTitle()); !reflect.DeepEqual(next, configured.Load()) {
			configured.Store(next)
		}
	}
	configure(cfg)
	b.env.onReload(configure)
	r := territories.New(territories.Options{Records: b.records.store, Volatile: b.records.volatile,
		Configured: configured.Load, Parts: b.titles.SourcesOf, Composed: b.titles.WithSources,
		Recorded: b.videos.recordedAt, Revision: b.titles.PartsRevision})
	a := admin.Rights{Registry: r, Catalog: b.catalog.Catalog, CheckName: config.CheckChannelName,
		Packages: b.subscribers.Packages.Limited, CountryWarnings: b.countries.edgeWarnings}
	b.env.route(a.Routes()...)
	b.env.warnOf(r.Warnings)
	mayWrite := func() bool { return b.videos.hasMetOthers() && b.records.store.MayWrite() == nil }
	b.Life.Background("inputs of channels", func(ctx context.Context) error { return r.WatchInputs(ctx, b.titles.Relays, mayWrite, b.Log) })
	b.Life.Background("rights of titles", r.KeepRecent)
	return r
}

// countrySupport warns of an edge that cannot enforce a limit to countries.
type countrySupport struct {
	edge *late[LocalEdge] // nil: the node has no edge
}

// edgeWarnings says if the edge of this node refuses whatever is limited to countries.
func (c *countrySupport) edgeWarnings() []string {
	if c.edge == nil || c.edge.get().KnowsCountries() {
		return nil
	}
	return []string{"the edge cannot tell where a viewer is, and refuses what is limited to countries to all of them: set edge.tokens.countries_file"}
}
