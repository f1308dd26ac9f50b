package film

import (
	"context"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"weir/internal/blob"
	"weir/internal/web"
	"weir/origin/film/internal/intake"
	"weir/origin/film/internal/manifest"
	"weir/origin/internal/paths"
	"weir/origin/internal/response"
)

// For how long caches may keep answers.
const (
	// stableLife is for what is directly in a film's directory, and changes with its version. An edge that has lost
	// its origins goes on with that for less than linger.
	stableLife  = 10 * time.Second
	stableStale = ", stale-if-error=1800"
	listLife    = time.Hour // the playlists of a version, which go when the film is removed
	mediaLife   = 24 * time.Hour

	retryAfter = 2 * time.Second
	goneFor    = 24 * time.Hour // after which a removed film is 404 instead of 410
	maxDamaged = 1000           // names of films that are kept for the warning
)

// Viewers returns a handler that serves films, and passes all other requests on to next.
func (l *Library) Viewers(next web.Handler) web.Handler {
	if l.main == nil {
		return next
	}
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		rest, ok := strings.CutPrefix(req.Path, "/vod/")
		name, file, _ := strings.Cut(rest, "/")
		if !ok || req.Method != http.MethodGet && req.Method != http.MethodHead || !paths.ValidChannel(name) {
			return next.Serve(ctx, req)
		}
		if _, is := l.Get(name); is && file == intake.Index {
			l.catchUp(ctx, stableLife)
		}
		r, _ := l.listing.get(name)
		if !r.isFilm() { // an asset may have the name
			resp, err := next.Serve(ctx, req)
			if err != nil || resp.Status != http.StatusNotFound || isOfAsset(resp) {
				return resp, err
			}
			l.catchUp(ctx, lookEvery)
			var wanted *record
			if r, wanted = l.listing.get(name); !r.isFilm() && !wanted.isFilm() && l.reader.isSurelyNoFilm(r, file) {
				return resp, nil
			}
			resp.Close()
		}
		resp, err := l.reader.serve(ctx, req, name, r, file)
		status := web.StatusOf(err)
		if err == nil {
			status = resp.Status
		}
		l.reader.metrics.answered(status)
		if err != nil {
			return nil, response.ErrorForPages(err)
		}
		return response.ForPages(resp), nil
	})
}

// isOfAsset reports whether a 404 is for a file that an asset lacks, rather than for a name that no asset has.
func isOfAsset(resp *web.Response) bool { return resp.Get("Cache-Tag") != "" }

// isSurelyNoFilm reports whether the library has nothing to say about a name that no film has.
func (l *reader) isSurelyNoFilm(r *record, file string) bool {
	if version, _, _ := strings.Cut(file, "/"); isVersion(version) || !l.knowsAll() {
		return false
	}
	signal(l.look) // another origin may just have added it
	return r == nil || time.Since(r.Made) > goneFor
}

// serve answers for a name whose record is r, which may be nil.
func (l *reader) serve(ctx context.Context, req *web.Request, name string, r *record, file string) (*web.Response, error) {
	version, below, _ := strings.Cut(file, "/")
	id, stable := versionID{name, version}, !isVersion(version)
	switch removed := r != nil && r.Removed; {
	case removed && (stable || intake.IsPlaylist(below) && !l.main.claims.isHeld(id)): // its media stay: HLSbis 6.2.2
		return response.Status(http.StatusGone, "asset_removed", "the film was removed", stableLife), nil
	case !stable:
		// A version needs no record: another origin may have published it a moment ago, or it has been replaced.
		file = below
	case r == nil:
		return nil, unavailable(reasonStorage, name)
	case file != intake.Index && file != intake.Poster && file != intake.Thumbnails && file != intake.Chapters:
		return response.NotFound("no_such_file", "no such file: "+response.Quote(file), stableLife), nil
	default:
		id = r.id()
	}
	resp, err := l.serveFile(ctx, req, id, file, stable)
	switch {
	case err == nil:
		return resp, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, errNoFile):
		return response.NotFound("no_such_file", "no such file: "+response.Quote(file), stableLife), nil
	case errors.Is(err, blob.ErrNotFound) && !r.names(id) && !l.isWanted(id) && l.knowsAll():
		return response.NotFound("no_such_version", "the film has no such version any more", response.Soon), nil
	}
	return nil, unavailable(l.failure(id, file, err), name)
}

func (l *reader) serveFile(ctx context.Context, req *web.Request, id versionID, file string, stable bool) (*web.Response, error) {
	if intake.IsPlaylist(file) {
		list, err := l.playlist(ctx, id, file, stable)
		if err != nil {
			return nil, err
		}
		if stable {
			return list.Response(req, response.CacheFor(stableLife, "", stableStale)), nil
		}
		return list.Response(req, response.CacheFor(listLife, "", stableStale)), nil
	}
	content, err := l.content(ctx, id, file, stable)
	if err != nil {
		return nil, err
	}
	var resp *web.Response
	if header := response.MediaHeader(contentType(file), id.version); stable {
		resp = web.Select(req, &web.Response{Status: http.StatusOK, Base: header, Body: content, Header: web.NewHeader("Cache-Control", "max-age=60"+stableStale)})
		if file == intake.Poster {
			resp.Header.Set("Weir-Catalog", "1") // edges show it to every viewer who may read the catalogue
		}
	} else {
		resp = response.Media(req, content, header, mediaLife)
	}
	if b, ok := resp.Body.(*body); ok && req.Method == http.MethodGet {
		if err := b.begin(ctx); err != nil {
			resp.Close()
			return nil, err
		}
	}
	return resp, nil
}

// content returns the bytes of a file that is no playlist.
func (l *reader) content(ctx context.Context, id versionID, file string, stable bool) (web.Body, error) {
	if stable && file == intake.Thumbnails {
		p, err := cached(ctx, &l.cache, id.key(file), func(ctx context.Context) ([]byte, int64, error) {
			p, err := l.text(ctx, id, file, true)
			return p, int64(cap(p)), err
		})
		return web.Bytes(p), err
	}
	row, err := l.row(ctx, id, file, 0)
	if err != nil {
		return nil, err
	}
	return &body{l: l, id: id, path: file, size: row.Size, n: row.Size}, nil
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

// unavailable is the answer to a viewer. The log has the cause, which may name the bucket.
func unavailable(reason, name string) error {
	e := response.Errorf(http.StatusServiceUnavailable, reason, "film %s cannot be read from the origin's store now", name)
	e.RetryAfter = retryAfter
	return e
}

// failure counts and logs that a file could not be read, and returns the reason.
func (l *reader) failure(id versionID, file string, err error) (reason string) {
	switch {
	case l.reportDamage(id, file, err):
		return reasonDamaged
	case errors.Is(err, errBusy):
		reason = reasonBusy
	default:
		reason = reasonStorage
		signal(l.look) // if that fails too, viewers wait less
		signal(l.copy) // the peer may be gone with a film that was not copied yet
	}
	l.metrics.errors.WithLabelValues(reason).Inc()
	l.faults.Any(reason).Among(id.name).Warn(l.opts.Log, "a file of a film cannot be read", "reason", reason, "file", file, "error", err)
	return reason
}

// reportDamage counts and logs damage, if err is that.
func (l *reader) reportDamage(id versionID, file string, err error) bool {
	if !errors.Is(err, manifest.ErrDamaged) && !(errors.Is(err, blob.ErrNotFound) && l.main.index.get(id.name).names(id)) {
		return false
	}
	l.metrics.errors.WithLabelValues(reasonDamaged).Inc()
	l.faults.Of("damaged", id.name).Error(l.opts.Log, "a stored file of a film is damaged or missing: add the film again", "film", id.name, "file", id.key(file), "error", err)
	l.markDamaged(id)
	return true
}
