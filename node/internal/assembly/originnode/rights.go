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
func (p *Part) serveRights(cfg *config.Origin) *territories.Registry {
	var configured atomic.Pointer[map[string]territories.Setting] // by the config file
	configure := func(cfg *config.Origin) {
		if next := new(cfg.RightsByTitle()); !reflect.DeepEqual(next, configured.Load()) {
			configured.Store(next)
		}
	}
	configure(cfg)
	p.env.onReload(configure)
	r := territories.New(territories.Options{Records: p.records.store, Volatile: p.records.volatile,
		Configured: configured.Load, Parts: p.titles.SourcesOf, Composed: p.titles.WithSources,
		Recorded: p.videos.recordedAt, Revision: p.titles.PartsRevision})
	a := admin.Rights{Registry: r, Catalog: p.catalog.Catalog, CheckName: config.CheckChannelName,
		Packages: p.subscribers.Packages.Limited, CountryWarnings: p.countries.edgeWarnings}
	p.env.route(a.Routes()...)
	p.env.warnOf(r.Warnings)
	mayWrite := func() bool { return p.videos.hasMetOthers() && p.records.store.MayWrite() == nil }
	p.Life.Background("inputs of channels", func(ctx context.Context) error { return r.WatchInputs(ctx, p.titles.Relays, mayWrite, p.Log) })
	p.Life.Background("rights of titles", r.KeepRecent)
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
