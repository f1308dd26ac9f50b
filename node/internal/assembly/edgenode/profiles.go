package edgenode

import (
	"weir/edge"
	edgeprofiles "weir/edge/profiles"
	"weir/node/config"
)

// serveProfiles has the edge serve the profiles of its subscribers.
func (e *Part) serveProfiles(cfg *config.Edge, o *edge.Options) {
	e.profiles = edgeprofiles.New(edgeprofiles.Options{Subscribers: e.subscribers, Origins: e.subscribersOrigins, Keeper: e.Seat.Keeper,
		Settings: func() edgeprofiles.Settings { return edgeprofiles.Settings(e.live.Get().Profiles) },
		Edge:     e.Name, Playbacks: e.audience.TakePlaybacks,
		File: cfg.StateFile(config.ProfileChangesFile), Log: e.Log, Registerer: e.Registry})
	o.Profiles = e.profiles
	e.Life.Background("profiles of the edge", e.profiles.Run)
}
