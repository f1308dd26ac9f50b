package playout

import (
	"context"
	"net/http"
	"path"

	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/playlist"
)

// requested is a programme as a [media.Source] that requests its files from a handler for viewers. It serves for an
// [Options.Source] that gives no sources itself.
type requested struct {
	handler web.Handler
	dir     string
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
	body, err := request(ctx, r.handler, path.Join(r.dir, track, name))
	return media.File{Body: body}, err
}

// request returns the body of a handler's response to a GET.
func request(ctx context.Context, h web.Handler, path string) (web.Body, error) {
	resp, err := h.Serve(media.Internal(ctx), &web.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return nil, err
	}
	if resp.Status != http.StatusOK || resp.Body == nil {
		resp.Close()
		return nil, web.Errorf(resp.Status, "status %d", resp.Status)
	}
	return resp.Body, nil
}

// requestAll returns the bytes of that body, at most limit.
func requestAll(ctx context.Context, h web.Handler, path string, limit int64) ([]byte, error) {
	body, err := request(ctx, h, path)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return web.ReadAll(ctx, body, limit)
}
