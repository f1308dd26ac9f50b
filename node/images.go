package node

import (
	"path/filepath"

	"weir/internal/protocol/lineup"
	"weir/node/admin"
	"weir/node/config"
	"weir/origin/catalog"
	"weir/origin/images"
)

// imagePath returns what viewers receive for a logo or poster on another host.
func (b *originNode) imagePath(ref catalog.ImageRef) string {
	if !b.live.get().Catalog.FetchImages {
		return ref.URL
	}
	return lineup.ImagePath(ref.URL)
}

func (b *originNode) serveImages(cfg *config.Origin) error {
	o := images.Options{Records: b.records, Refusals: &b.catalog.refusals, Log: b.log, Registerer: b.o.Registry}
	o.Find = func(path string) (images.Source, bool) {
		ref, ok := b.catalog.served.FindImage(path)
		return images.Source(ref), ok
	}
	if cfg.Store.Dir != "" {
		o.Dir, o.KeepFree = filepath.Join(cfg.Store.Dir, "catalog", "images"), int64(cfg.Store.KeepFree)
	}
	s, err := images.New(o)
	if err != nil {
		return err
	}
	b.life.onStopBounded("images", s.Close)
	b.public = s.Viewers(b.public)
	b.routes = append(b.routes, admin.ImageRoutes(s)...)
	return nil
}
