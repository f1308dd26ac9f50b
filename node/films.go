package node

import (
	"context"
	"time"

	"weir/internal/storage/records"
	"weir/node/config"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/jobs"
)

// filmsWait is how long the start waits for the list of videos. After that they are 503 until it has been read.
const filmsWait = time.Second

// filmsPart is the library of videos.
type filmsPart struct {
	library  *film.Library         // never nil; it refuses videos where the origin has no store
	assets   fleet.LocalAssets     // the origin's, or those of its fleet
	announce func(context.Context) // reports a new asset to the fleet
	partner  *jobs.Partner         // nil: the origin has no folders, or is in a fleet
}

func (b *originNode) openFilms(cfg *config.Origin) (err error) {
	o := film.Options{Store: b.storage.objects, Records: b.records, Exclusive: b.storage.bucket == nil, Assets: b.assetNames,
		Encrypter: b.encryption.encrypter, Log: b.log, Registerer: b.o.Registry}
	hold := &backupHold{dir: cfg.Store.Dir}
	o.Paused, b.warners = hold.isOn, append(b.warners, hold.warnings)
	if b.storage.bucket != nil {
		o.Former = b.storage.disk
	}
	if b.films.library, err = film.New(o); err != nil {
		return err
	}
	if o.Store != nil && b.database == nil { // also with a bucket: the other origin may have none, or another
		b.shared = append(b.shared, b.films.library.Shared())
	}
	if b.database == nil && (cfg.VOD.Library != "" || cfg.VOD.Watch != "") {
		b.films.partner = jobs.NewPartner()
		b.shared = append(b.shared, b.films.partner)
	}
	return nil
}

func (b *originNode) assetNames() (names []string) {
	for _, a := range b.films.assets.Assets() {
		names = append(names, a.Asset)
	}
	return names
}

func (b *originNode) serveFilms(*config.Origin) error {
	l := b.films.library
	b.films.assets, b.films.announce = b.origin, func(context.Context) {}
	if b.fleet != nil {
		if err := b.shareFilms(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), filmsWait)
	defer cancel()
	_ = l.Refresh(ctx) // Run tries again, and reports
	b.public = l.Viewers(b.public)
	b.warners = append(b.warners, l.Warnings)
	b.life.background("videos", l.Run)
	return nil
}

// shareFilms has the origin serve the assets and videos of its fleet. It copies the titles that its store lacks from the
// other origins, as in a pair.
func (b *originNode) shareFilms() error {
	assets := fleet.NewAssets(b.fleet, b.origin)
	b.public, b.films.assets, b.films.announce = assets.Viewers(b.public), assets, assets.Announce
	b.life.background("assets of the fleet", assets.Run)
	b.warners = append(b.warners, assets.Warnings)
	if b.storage.objects == nil {
		b.warners = append(b.warners, func() []string {
			for range records.All(context.Background(), b.records, film.Kind) {
				return []string{"this origin neither lists nor serves the videos of its fleet: set store.dir or store.s3"}
			}
			return nil
		})
		return nil
	}
	shared := b.films.library.Shared()
	b.fleet.Offer(fleet.Titles, shared)
	return shared.Pull(context.Background(), b.fleet.AnyOrigin(fleet.Titles))
}
