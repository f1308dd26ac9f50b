package originnode

import (
	"weir/internal/transport/dns"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/listings"
	"weir/node/internal/titles/sources"
	"weir/node/operations/admin"
	"weir/node/system/resources"
	"weir/node/titles/channels"
	"weir/origin/subscribers"
)

type sourcesOptions struct {
	store    *sources.Store
	records  *recordStore
	others   *peers.Origins
	channels *liveChannels
	listings *listings.Merger
	packages *subscribers.Packages
}

// serveSources adds the partners' lists to the API, and refreshes them while the node runs.
func serveSources(env *partEnv, with sourcesOptions) {
	o := sources.Options{Store: with.store, Lineup: with.channels.lineup, Sync: with.records.sync,
		Leads: with.others.MayRefreshSources, Sells: with.packages.Sells, PackagesBy: with.packages.ByGroups,
		Begin:  func() (*channels.Import, error) { return with.channels.transcoder.NewImport(with.listings.Refresh()) },
		Lookup: dns.Lookup, CheckMemory: resources.CheckMemory, Log: env.log, Registerer: env.registry}
	if f := with.others.Fleet; f != nil {
		o.Leases = with.records.database
		o.Node = f.Name()
	}
	s := sources.New(o)
	env.route(admin.ImportRoute(s.Import))
	env.route(admin.SourceRoutes(s)...)
	env.warnOf(s.Warnings)
	env.life.Background("sources", s.Run)
}
