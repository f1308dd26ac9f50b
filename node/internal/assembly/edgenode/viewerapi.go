package edgenode

import (
	"weir/edge"
	"weir/internal/protocol/viewerapi"
	"weir/node/config"
	"weir/node/system/resources"
)

// popularDays is over how many days the app finds the most watched titles.
const popularDays = 7

// serveViewerAPI gives the edge what the viewers' API needs beside the origins' catalogue.
func (e *Part) serveViewerAPI(cfg *config.Edge, o *edge.Options) {
	o.LineupFile = cfg.StateFile("lineup.json.gz")
	o.Service = func() viewerapi.Service {
		cfg := e.live.Get()
		return viewerapi.Service{Identity: viewerapi.Identity(cfg.Brand), Profiles: cfg.Profiles.Serve && e.profiles != nil, History: cfg.Profiles.History,
			SelfService: cfg.Profiles.SelfService && e.profiles != nil}
	}
	o.HasMemory = resources.HasMemory
	o.Watched = func() (map[string]float64, error) { return e.census.Hours(popularDays) }
}
