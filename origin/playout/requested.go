package playout

import (
	"context"
	"net/http"
	"path"

	"weir/internal/media"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/output/twins"
	"weir/playlist"
)

// requested is a programme as a [media.Source] that requests its files from a handler for viewers. It serves for an
// [Options.Source] that gives no sources itself.
type requested struct {
	handler web.Handler
	dir     string
	variant watermark.Variant
}

// Describe implements [media.Source].
func (r requested) Describe(ctx context.Context) (p *media.Presentation, _ media.Caching, _ error) {
	text, err := requestAll(ctx, r.handler, r.dir+hls.Index, playlist.MaxBytes)
	if err == nil {
		p, err = hls.ParsePresentation(text)
	}
	return p, media.Caching{}, err
}

// List implements [media.Source].
func (r requested) List(ctx context.Context, track string, _ media.Query) (l *media.Listing, _ media.Caching, _ error) {
	text, err := requestAll(ctx, r.handler, path.Join(r.dir, hls.PathOf(track)), maxPlaylist)
	if err == nil {
		l, err = hls.ParseListing(track, text)
	}
	return l, media.Caching{}, err
}

// Open implements [media.Source].
func (r requested) Open(ctx context.Context, track, name string) (media.File, error) {
	listed := path.Join(r.dir, track, name)
	resp, err := request(ctx, r.handler, listed)
	if err == nil && r.variant == watermark.B && resp.Get(watermark.Field) != "" {
		resp.Close()
		resp, err = request(ctx, r.handler, watermark.SecondPath(listed))
	}
	if err != nil {
		return media.File{}, err
	}
	return media.File{Body: resp.Body, Caching: media.Caching{Fields: twins.WithPattern(nil, resp.Get(watermark.Field))}}, nil
}

// request returns a handler's response to a GET, which has a body.
func request(ctx context.Context, h web.Handler, path string) (*web.Response, error) {
	resp, err := h.Serve(media.Internal(ctx), &web.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return nil, err
	}
	if resp.Status != http.StatusOK || resp.Body == nil {
		resp.Close()
		return nil, web.Errorf(resp.Status, "status %d", resp.Status)
	}
	return resp, nil
}

// requestAll returns the bytes of that body, at most limit.
func requestAll(ctx context.Context, h web.Handler, path string, limit int64) ([]byte, error) {
	resp, err := request(ctx, h, path)
	if err != nil {
		return nil, err
	}
	defer resp.Close()
	return web.ReadAll(ctx, resp.Body, limit)
}
