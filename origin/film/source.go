package film

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"path"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/origin/film/internal/hlsfolder"
	"weir/origin/film/internal/supplement"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/response"
)

// For how long caches may keep responses.
const (
	// stableLife is for what is directly in a video's directory, and changes with its version. An edge that has lost
	// its origins goes on with that for less than linger.
	stableLife  = 10 * time.Second
	stableStale = ", stale-if-error=1800"
	listLife    = time.Hour // the playlists of a version, which go when the video is removed
	mediaLife   = 24 * time.Hour

	retryAfter = 2 * time.Second
)

var (
	stableCaching = media.Caching{Life: response.CacheFor(stableLife, "", stableStale)}
	listCaching   = media.Caching{Life: response.CacheFor(listLife, "", stableStale)}
	errRemoved    = response.Gone("asset_removed", "the video was removed", stableLife)
)

// A title is one version of a video as a [media.Source]. Viewers receive its stored playlists, and the other outputs what
// is parsed from those.
type title struct {
	*reader
	id      versionID
	media   string // the version of the media, if it is the video's own directory; else ""
	stable  bool   // it is the video's own directory, whose URIs lead into that of the version
	removed bool
}

// Playlist implements [hls.Stored].
func (t title) Playlist(ctx context.Context, file string) (hls.Text, media.Caching, error) {
	if !hlsfolder.IsPlaylist(file) {
		return nil, media.Caching{}, nil
	}
	return fromPlaylist(ctx, t, file, "text", func(text []byte) (*response.Playlist, int64, error) {
		return response.NewPlaylist(text), 2 * int64(len(text)), nil
	})
}

type uncounted struct{}

func (uncounted) Inc() {}

// Describe implements [media.Source].
func (t title) Describe(ctx context.Context) (*media.Presentation, media.Caching, error) {
	return fromPlaylist(ctx, t, hlsfolder.Index, "presentation", func(text []byte) (*media.Presentation, int64, error) {
		p, err := hls.ParsePresentation(text)
		return p, 4 * int64(len(text)), err
	})
}

// List implements [media.Source].
func (t title) List(ctx context.Context, track string, _ media.Query) (*media.Listing, media.Caching, error) {
	const segmentBytes = 512 // in memory, with what outputs render of it
	t, file := t.within(hls.PathOf(track))
	return fromPlaylist(ctx, t, file, "listing "+track, func(text []byte) (*media.Listing, int64, error) {
		l, err := hls.ParseListing(track, text)
		if err != nil {
			return nil, 0, err
		}
		return l, int64(len(text) + segmentBytes*l.Segments.Len()), nil
	})
}

// WithAmendments implements [media.Amended]. The version with the added subtitles also has the files of the media's.
func (t title) WithAmendments(ctx context.Context, track string) string {
	below, ok := strings.CutPrefix(track, t.media+"/")
	if !t.stable || !ok || t.id.version == t.media {
		return track
	}
	t.stable = false
	if _, _, err := t.Describe(ctx); err != nil { // it plays without what was added
		return track
	}
	return t.id.version + "/" + below
}

// within returns the directory of the version and the path in it, for a path that leads there from the video's own.
func (t title) within(file string) (title, string) {
	if version, below, _ := strings.Cut(file, "/"); t.stable && isVersion(version) {
		t.stable, t.id.version, file = false, version, below
	}
	return t, file
}

// fromPlaylist returns what convert makes of a stored playlist. That is cached under the name of its form, and takes
// the bytes that convert states.
func fromPlaylist[T any](ctx context.Context, t title, file, form string, convert func(text []byte) (T, int64, error)) (none T, _ media.Caching, _ error) {
	caching := listCaching
	switch {
	case t.removed && !t.main.leases.isHeld(t.id): // its media stay: HLSbis 6.2.2
		return none, caching, errRemoved
	case t.stable && file != hlsfolder.Index:
		return none, caching, response.NoFile(file, stableLife)
	case t.stable:
		caching = stableCaching
	}
	key := t.id.key(file) + "\x00" + form + strconv.FormatBool(t.stable)
	value, err := loadcache.Load(ctx, t.cache, key, loadcache.Forever, func(ctx context.Context) (none T, _ int64, _ error) {
		text, err := t.text(ctx, file)
		if err != nil {
			return none, 0, err
		}
		return convert(text)
	})
	if t.stable && t.id.version != t.media && t.reportDamage(t.id, file, err) { // it plays without what was added
		t.id.version = t.media
		return fromPlaylist(ctx, t, file, form, convert)
	}
	return value, caching, t.viewerError(ctx, t.id, file, err)
}

// Open implements [media.Source]. It opens the extras too.
func (t title) Open(ctx context.Context, track, name string) (media.File, error) {
	file := name
	if strings.HasPrefix(name, "../") {
		file = path.Join(track, name)
	} else if track != "" {
		file = track + "/" + name
	}
	t, file = t.within(file)
	f := media.File{Header: response.MediaHeader(contentType(file), t.id.version), Left: mediaLife}
	if t.stable {
		f.Life.All = "max-age=60" + stableStale
		switch file {
		case hlsfolder.Poster, supplement.SeriesPoster, supplement.Backdrop, supplement.SeriesBackdrop:
			f.Fields = []string{"Weir-Catalog", "1"} // edges show it to every viewer who may read the catalogue
		case hlsfolder.Thumbnails:
			return t.openThumbnails(ctx, f)
		case hlsfolder.Chapters:
		default:
			return media.File{}, response.NoFile(file, stableLife)
		}
	}
	b, err := t.file(ctx, t.id, file)
	if file == supplement.StateFile && err == nil { // it has what the operator has removed
		err = errNoFile
	}
	if err != nil {
		return media.File{}, t.viewerError(ctx, t.id, file, err)
	}
	f.Body = b
	return f, nil
}

// text returns a file whole. If it is served from the video's directory, its URIs lead into that of the media's version,
// so that caches keep the media when subtitles are added.
func (t title) text(ctx context.Context, file string) ([]byte, error) {
	p, err := t.reader.text(ctx, t.id, file)
	if err != nil || !t.stable {
		return p, err
	}
	p, err = hlsfolder.Below(t.media, file, p)
	return bytes.ReplaceAll(p, []byte(`URI="`+t.media+"/"+supplement.SubtitlesDir), []byte(`URI="`+t.id.version+"/"+supplement.SubtitlesDir)), err
}

// openThumbnails gives f the thumbnails whose URIs lead into the directory of the version.
func (t title) openThumbnails(ctx context.Context, f media.File) (media.File, error) {
	p, err := loadcache.Load(ctx, t.cache, t.id.key(hlsfolder.Thumbnails), loadcache.Forever, func(ctx context.Context) ([]byte, int64, error) {
		p, err := t.text(ctx, hlsfolder.Thumbnails)
		return p, int64(cap(p)), err
	})
	f.Body = web.Bytes(p)
	return f, t.viewerError(ctx, t.id, hlsfolder.Thumbnails, err)
}

// viewerError returns what a viewer receives if a file could not be read; nil stays nil.
func (l *reader) viewerError(ctx context.Context, id versionID, file string, err error) error {
	if _, malformed := err.(hls.ParseError); err == nil || malformed {
		return err
	}
	switch shown, wanted := l.listing.get(id.name); {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, errNoFile):
		return response.NoFile(file, stableLife)
	case errors.Is(err, blob.ErrNotFound) && !shown.names(id) && !wanted.names(id) && l.knowsAll():
		return response.Absent("no_such_version", "the video has no such version any more", response.Soon)
	}
	return unavailable(l.failure(id, file, err), id.name)
}

func contentType(file string) string {
	switch ext := strings.ToLower(path.Ext(file)); ext {
	case ".jpg", ".jpeg":
		return "image/jpeg"
	case ".png", ".webp":
		return "image/" + ext[1:]
	case ".json":
		return "application/json"
	default:
		return response.ContentType(ext, true)
	}
}

// unavailable is what a viewer receives. The log has the cause, which may name the bucket.
func unavailable(reason, name string) error {
	e := response.Errorf(http.StatusServiceUnavailable, reason, "video %s cannot be read from the origin's store now", name)
	e.RetryAfter = retryAfter
	return e
}
