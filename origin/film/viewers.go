package film

import (
	"context"
	"net/http"
	"strings"
	"time"

	"weir/internal/base/loop"
	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin/film/internal/hlsfolder"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/output/mpd"
	"weir/origin/internal/output/playback"
)

const goneFor = 24 * time.Hour // after which a removed video is 404 instead of 410

// Viewers returns a handler that serves videos, and passes all other requests on to next.
func (l *Library) Viewers(next web.Handler) web.Handler {
	if l.main == nil {
		return next
	}
	decline := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return nil, nil })
	return &viewers{next: next,
		listed:   playback.Mount{Find: l.reader.findListed, Count: l.reader.metrics.count, Renderings: uncounted{}, Encrypter: l.opts.Encrypter, Next: decline},
		unlisted: playback.Mount{Find: l.reader.findUnlisted, Count: l.reader.metrics.count, Renderings: uncounted{}, Encrypter: l.opts.Encrypter, Next: decline}}
}

// viewers mounts the videos on both sides of the assets, which have their paths too. A video hides an asset of its name,
// and an asset hides what is left of a video that was removed.
type viewers struct {
	listed, unlisted playback.Mount // return nil for what is not theirs
	next             web.Handler
}

// Serve implements [web.Handler].
func (v *viewers) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if resp, err := v.listed.Serve(ctx, req); resp != nil || err != nil {
		return resp, err
	}
	missing, err := v.next.Serve(ctx, req)
	if err != nil || missing.Status != http.StatusNotFound || missing.Get("Cache-Tag") != "" { // it has one if the asset exists
		return missing, err
	}
	resp, err := v.unlisted.Serve(ctx, req)
	if resp == nil && err == nil {
		return missing, nil
	}
	missing.Close()
	return resp, err
}

// Source implements [media.Finder].
func (v *viewers) Source(ctx context.Context, path string) (src media.Source, file string, err error) {
	src, file, err = v.listed.Source(ctx, path)
	if next, ok := v.next.(media.Finder); ok && src == nil && err == nil {
		if src, file, err = next.Source(ctx, path); err != nil && web.ReasonOf(err) == "no_such_asset" {
			return v.unlisted.Source(ctx, path)
		}
	}
	return src, file, err
}

// findListed finds the videos that the library lists.
func (l *reader) findListed(ctx context.Context, area, name, rest string) (media.Source, string, error) {
	if area != playback.VOD {
		return nil, "", nil
	}
	if _, is := l.Get(name); is && (rest == hlsfolder.Index || rest == progressive.Playlist || mpd.Is(rest)) {
		l.catchUp(ctx, stableLife)
	}
	if r, _ := l.listing.get(name); r.isFilm() {
		return l.title(name, r, rest)
	}
	return nil, "", nil
}

// findUnlisted finds the videos that were removed, and those that another origin may just have added.
func (l *reader) findUnlisted(ctx context.Context, area, name, rest string) (media.Source, string, error) {
	if area != playback.VOD || !paths.ValidChannel(name) {
		return nil, "", nil
	}
	l.catchUp(ctx, lookEvery)
	r, wanted := l.listing.get(name)
	if version, _, _ := strings.Cut(rest, "/"); !r.isFilm() && !wanted.isFilm() && !isVersion(version) && l.knowsAll() {
		loop.Wake(l.look)
		if r == nil || time.Since(r.Made) > goneFor {
			return nil, "", nil
		}
	}
	return l.title(name, r, rest)
}

// title returns the source for a path below a name whose record is r, which may be nil, and the path within that source.
func (l *reader) title(name string, r *record, rest string) (media.Source, string, error) {
	removed := r != nil && r.Removed
	switch version, below, _ := strings.Cut(rest, "/"); {
	case isVersion(version): // it needs no record: another origin may have published it a moment ago, or it has been replaced
		return title{reader: l, id: versionID{name, version}, removed: removed}, below, nil
	case removed:
		return nil, "", errRemoved
	case r == nil:
		return nil, "", unavailable(reasonStorage, name)
	}
	return title{reader: l, id: r.edition(), media: r.Version, stable: true}, rest, nil
}
