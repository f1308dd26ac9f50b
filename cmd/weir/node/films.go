package node

import (
	"context"
	"time"

	"weir/cmd/weir/config"
	"weir/origin/film"
)

// filmsWait is how long the start waits for the list of films. After that they are 503 until it has been read.
const filmsWait = time.Second

// filmsPart is the library of films.
type filmsPart struct {
	library *film.Library // never nil; it refuses films where the origin has no store
}

func (b *originNode) openFilms(cfg *config.Origin) (err error) {
	o := film.Options{Store: b.storage.objects, Records: b.records, Exclusive: b.storage.bucket == nil, Assets: b.assetNames, Log: b.log, Registerer: b.o.Registry}
	hold := &backupHold{dir: cfg.Store.Dir}
	o.Paused, b.warners = hold.isOn, append(b.warners, hold.warnings)
	if b.storage.bucket != nil {
		o.Former = b.storage.disk
	}
	if b.films.library, err = film.New(o); err != nil {
		return err
	}
	if o.Store != nil { // also with a bucket: the other origin may have none, or another
		b.shared = append(b.shared, b.films.library.Shared())
	}
	return nil
}

func (b *originNode) assetNames() (names []string) {
	for _, a := range b.origin.Assets() {
		names = append(names, a.Asset)
	}
	return names
}

func (b *originNode) serveFilms(*config.Origin) error {
	l := b.films.library
	ctx, cancel := context.WithTimeout(context.Background(), filmsWait)
	defer cancel()
	_ = l.Refresh(ctx) // Run tries again, and reports
	b.public = l.Viewers(b.public)
	b.warners = append(b.warners, l.Warnings)
	b.life.background("films", l.Run)
	return nil
}
