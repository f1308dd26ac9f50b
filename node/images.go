package node

import (
	"context"
	"path/filepath"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/catalog"
	"weir/origin/images"
)

// imagePath returns what viewers receive for a logo or poster on another host.
func (p *catalogFeed) imagePath(ref catalog.ImageRef) string {
	if !p.config().Catalog.FetchImages {
		return ref.URL
	}
	return lineup.ImagePath(ref.URL)
}

// addImage implements [admin.AddImage].
func (p *catalogFeed) addImage(ctx context.Context, file []byte) (string, error) {
	return p.images.Add(ctx, file)
}

// openImages opens the store of logos and posters, which takes frames from titles. The caller closes it.
func (p *catalogFeed) openImages(titles web.Handler) (*images.Store, error) {
	cfg := p.config()
	o := images.Options{Records: p.records, Refusals: &p.refusals, Titles: titles, Log: p.log, Registerer: p.registerer}
	o.FFmpeg = func() string { return p.config().Encoder.FFmpeg }
	o.Sandbox = p.config().Sandbox()
	o.Rules = p.sources.ImageRules
	o.Find = func(path string) (images.Source, bool) {
		ref, ok := p.served.FindImage(path)
		return images.Source(ref), ok
	}
	if cfg.Store.Dir != "" {
		o.Dir, o.KeepFree = filepath.Join(cfg.Store.Dir, "catalog", "images"), int64(cfg.Store.KeepFree)
	}
	s, err := images.New(o)
	if err != nil {
		return nil, err
	}
	p.images = s
	return s, nil
}
