package originnode

import (
	"context"

	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/origin/catalog"
	"weir/origin/profiles"
	"weir/origin/sharing"
	"weir/origin/subscribers"
)

// hasProfiles reports whether an origin has a store of profiles.
func hasProfiles(cfg *config.Origin, r *recordStore) bool {
	return cfg.Subscribers.Secret != "" && (cfg.TableFile(records.ProfilesFile) != "" || r.database != nil)
}

// openProfiles makes the store of viewers' profiles. It returns nil if the origin cannot have subscribers.
func openProfiles(env *partEnv, cfg *config.Origin, r *recordStore, registry *subscribers.Registry) (*profiles.Server, error) {
	if !hasProfiles(cfg, r) {
		return nil, nil
	}
	o := profiles.Options{Subscribers: registry.Owners, ChangeLogin: registry.SelfService.ChangeLogin, Peer: r.peerWithSameRecords,
		Log: env.log, Registerer: env.registry,
		Activity: profiles.ActivityOptions{Keeps: func() bool { return env.config().Activity.Keep }, Listing: registry.Playbacks}}
	if file := cfg.TableFile(records.ProfilesFile); file != "" {
		o.File = records.NewTableFile(file)
		env.life.OnStopBounded("file of profiles", o.File.Close)
		env.life.Background("copies of the profiles", func(ctx context.Context) error { return o.File.ServeCopies(ctx, env.log) })
		o.Activity.File = records.NewTableFile(cfg.TableFile(records.ActivityFile))
		env.life.OnStopBounded("file of activity", o.Activity.File.Close)
	}
	if r.database != nil {
		table, err := r.database.Profiles()
		if err != nil {
			return nil, err
		}
		o.Database, o.Activity.Database = table, table.Activity()
		o.Fleet = r.database.ID
		env.life.OnStopBounded("table of profiles", table.Close)
	}
	s := profiles.New(o)
	env.warnOf(s.Warnings)
	env.life.Background("profiles", s.Run)
	return s, nil
}

// serveActivity has the API show subscribers' playbacks and refusals, and the accounts that look shared. The store may be nil.
func serveActivity(env *partEnv, accounts *subscribers.Accounts, store *profiles.Server, served *late[catalog.Catalog]) {
	a := admin.Activity{Subscriber: accounts.Get, Title: func(isVideo bool, name string) string {
		kind := catalog.KindChannel
		if isVideo {
			kind = catalog.KindFilm
		}
		listing, _ := served.get().Listing(kind, name) // one that is gone has no title
		return listing.Title
	}}
	var ranked sharing.Store
	if store != nil {
		a.Read, ranked = store.Activity, store
	}
	env.route(a.Routes()...)
	env.route(admin.SharingRoutes(func(ctx context.Context) (api.SharedAccounts, error) {
		return sharing.List(ctx, ranked, accounts.Customers)
	})...)
}
