package node

import (
	"path/filepath"

	"weir/edge"
	edgeprofiles "weir/edge/profiles"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin/profiles"
)

// profilesFile returns where an origin keeps viewers' profiles unless it has a database; "": nowhere.
func profilesFile(cfg *config.Origin) string {
	switch {
	case cfg.Store.Dir != "":
		return filepath.Join(cfg.Store.Dir, records.ProfilesFile)
	case cfg.ChannelsFile(false) != "":
		return cfg.ChannelsFile(false) + "." + records.ProfilesFile
	}
	return ""
}

// openProfiles makes the store of viewers' profiles, if the origin can have subscribers.
func (b *originNode) openProfiles(cfg *config.Origin, subscribers profiles.Subscribers) error {
	file := profilesFile(cfg)
	if cfg.Subscribers.Secret == "" || file == "" && b.database == nil {
		return nil
	}
	o := profiles.Options{Subscribers: subscribers, Peer: b.peerWithSameRecords, Log: b.log, Registerer: b.o.Registry}
	if file != "" {
		o.File = records.NewTableFile(file)
		b.life.onStopBounded("file of profiles", o.File.Close)
	}
	if b.database != nil {
		table, err := b.database.Profiles()
		if err != nil {
			return err
		}
		o.Database = table
		b.life.onStopBounded("table of profiles", table.Close)
	}
	b.profiles = profiles.New(o)
	b.warners = append(b.warners, b.profiles.Warnings)
	b.life.background("profiles", b.profiles.Run)
	return nil
}

// peerWithSameRecords returns the other origin of a pair, or nil while that is away or has another service's store.
func (b *originNode) peerWithSameRecords() web.Handler {
	db, embedded := b.records.(*records.DB)
	if !embedded || !b.peerResponds() || !db.Mirror().Pulled() {
		return nil
	}
	if foreign, _ := db.Mirror().Lacks(); foreign { // the records warn of it
		return nil
	}
	return &b.pair
}

// serveProfiles has the edge serve the profiles of its subscribers.
func (e *edgeNode) serveProfiles(cfg *config.Edge, o *edge.Options) {
	e.profiles = edgeprofiles.New(edgeprofiles.Options{Subscribers: e.subscribers, Origins: e.subscribersOrigins, Keeper: e.seat.Keeper,
		Settings: func() edgeprofiles.Settings { return edgeprofiles.Settings(e.live.get().Profiles) },
		File:     cfg.StateFile(config.ProfileChangesFile), Log: e.log, Registerer: e.o.Registry})
	o.Profiles = e.profiles
	e.life.background("profiles of the edge", e.profiles.Run)
}
