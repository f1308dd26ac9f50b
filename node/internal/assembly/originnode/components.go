package originnode

import (
	"context"

	"weir/encoder/added"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/catalogfeed"
	"weir/node/internal/titles/publishers"
	"weir/node/titles/channels"
	"weir/node/titles/watermarks"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/drm"
	"weir/origin/film"
	"weir/origin/playout"
	"weir/origin/profiles"
)

// Components are those of an origin that an edge in its node uses, or that tests of whole nodes inspect.
type Components struct {
	Origin     *origin.Origin
	Records    records.Store
	Database   *postgres.Store // the same store in a fleet, else nil
	Added      *added.Channels
	Transcoder *channels.Transcoder
	Videos     *film.Library
	Schedules  *playout.Playout
	Catalog    *catalog.Catalog
	Feed       *catalogfeed.Feed // of the catalogue
	Keys       *drm.Keys
	Watermarks *watermarks.Keys
	Publishers *publishers.Keys
	Profiles   *profiles.Server // nil: the origin has no subscribers
	Others     *peers.Origins

	// FollowChannels puts in force what a restore has written into the records.
	FollowChannels func(ctx context.Context, started []string) error
}

// Components returns the origin's parts.
func (p *Part) Components() Components {
	return Components{Origin: p.channels.origin, Records: p.records.store, Database: p.records.database, Added: p.records.added,
		Transcoder: p.channels.transcoder, Videos: p.videos.library, Schedules: p.schedules.Playout, Catalog: p.catalog.Catalog,
		Keys: p.keys, Watermarks: p.watermarks, Publishers: &p.publishers, Profiles: p.profiles, Others: p.others,
		Feed: p.catalog, FollowChannels: p.followChannelRecords}
}
