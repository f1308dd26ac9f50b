package catalogfeed

import (
	"context"
	"path/filepath"

	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/catalog"
	"weir/origin/images"
)

// imagePath returns what viewers receive for a logo or poster on another host.
func (p *Feed) imagePath(ref catalog.ImageRef) string {
	if !p.Config().Catalog.FetchImages {
		return ref.URL
	}
	return lineup.ImagePath(ref.URL)
}

// AddImage implements [admin.AddImage].
func (p *Feed) AddImage(ctx context.Context, file []byte) (string, error) {
	return p.images.Add(ctx, file)
}

// OpenImages opens the store of logos and posters, which takes frames from titles. The caller closes it.
func (p *Feed) OpenImages(titles web.Handler) (*images.Store, error) {
	cfg := p.Config()
	o := images.Options{Records: p.Records, Refusals: &p.refusals, Titles: titles, Log: p.Log, Registerer: p.Registerer}
	o.FFmpeg = func() string { return p.Config().Encoder.FFmpeg }
	o.Sandbox = p.Config().Sandbox()
	o.Rules = p.Sources.ImageRules
	o.Find = func(path string) (images.Source, bool) {
		ref, ok := p.Catalog.FindImage(path)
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
