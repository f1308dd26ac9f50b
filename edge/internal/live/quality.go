package live

import (
	"context"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/schedule"
	"weir/internal/web"
	"weir/playlist"
	"weir/token"
)

const (
	qualityTimeout   = 2 * time.Second  // how long a viewer waits for the multivariant playlist
	recheckUnnamed   = time.Minute      // after which a rendition that it does not name is looked up again, in the background
	waitAgainUnnamed = time.Hour        // after which a viewer waits for that lookup again
	retryUnavailable = 10 * time.Second // after which a multivariant playlist that could not be fetched is requested again
)

// renditionPlaylists are the playlists of a rendition under weir's own paths.
type renditionPlaylists struct {
	multivariant string // the playlist that names the rendition, of the same time span
	media        string // the rendition's own live playlist
}

// playlistsOf returns the playlists for /live/{channel}/{rendition}/{file} and
// /vod/{asset}/{rendition}/{file}, with or without a time span (/@{span}/) or a film's version before the
// rendition; false for any other path.
func playlistsOf(path string) (renditionPlaylists, bool) {
	if !strings.HasPrefix(path, "/live/") && !strings.HasPrefix(path, "/vod/") {
		return renditionPlaylists{}, false
	}
	dir, _, _ := cutLast(path)
	above, rendition, ok := cutLast(dir)
	channel := request.WithoutSpan(above + "/")
	if depth := strings.Count(channel, "/"); !ok || strings.HasPrefix(rendition, playlist.SpanMark) || depth != 3 && (depth != 4 || !isFilmVersion(above)) {
		return renditionPlaylists{}, false
	}
	return renditionPlaylists{above + "/index.m3u8", channel + rendition + "/index.m3u8"}, true
}

// isFilmVersion reports whether dir is /vod/{film}/{version}, with a version of 16 hexadecimal digits.
func isFilmVersion(dir string) bool {
	_, version, _ := cutLast(dir)
	return strings.HasPrefix(dir, "/vod/") && len(version) == 16 && strings.Trim(version, "0123456789abcdef") == ""
}

func cutLast(path string) (before, after string, ok bool) {
	i := strings.LastIndexByte(path, '/')
	if i < 0 {
		return path, "", false
	}
	return path[:i], path[i+1:], true
}

// Quality returns the bit rate and height of the rendition that an object belongs to, as far as a
// multivariant playlist that was read here says. Known is false if such a playlist exists but was
// not read yet: then call LoadQuality, and Quality again with graded set.
func (a *Stage) Quality(key, path string, header *web.Header, graded bool) (is token.Quality, known bool) {
	if a.Playlists == nil {
		return is, true
	}
	id := a.rendition(key)
	if is = a.qualityOf(id); is.Any() {
		_, query, _ := strings.Cut(id, request.KeySeparator)
		for _, same := range request.Spellings(path) {
			if is = a.qualityOf(request.Key(same, query)); !is.Any() {
				break
			}
		}
	}
	if !is.Any() || a.opts.QueryAll {
		return is, true
	}
	dir := path[:strings.LastIndexByte(path, '/')+1]
	now := time.Now()
	if a.requested.factWithin(unnamed, dir, now, recheckUnnamed) || a.requested.factWithin(unavailable, dir, now, retryUnavailable) {
		return is, true // audio renditions have no quality
	}
	h, ok := playlistsOf(path)
	if !ok {
		return is, true
	}
	if is = a.qualityOf(h.media); !is.Any() || graded { // the segment is in no playlist that was read here
		return is, true
	}
	if a.requested.factWithin(unnamed, dir, now, waitAgainUnnamed) {
		a.requested.recordFact(unnamed, dir, now)
		go a.LoadQuality(context.Background(), path, header)
		return is, true
	}
	return is, false
}

// HasPictures reports whether a multivariant playlist that was read here lists the rendition of a segment as a
// variant stream.
func (a *Stage) HasPictures(path string) bool {
	if a.Playlists == nil {
		return false
	}
	h, ok := playlistsOf(path)
	return ok && !a.qualityOf(h.media).Any() || !a.qualityOf(request.Key(path, "")).Any()
}

// LoadQuality reads the multivariant playlist that names the rendition of path. If that fails,
// viewers are not kept from watching.
func (a *Stage) LoadQuality(ctx context.Context, path string, header *web.Header) {
	patient, cancel := context.WithTimeout(ctx, qualityTimeout)
	defer cancel()
	h, _ := playlistsOf(path)
	m := (&request.Target{Header: header}).ForKey(h.multivariant)
	o, ok := a.Lookup(&m)
	var err error
	if !ok {
		f := a.Get(patient, &m)
		o, err = f.Object, f.Err
	}
	dir, now := path[:strings.LastIndexByte(path, '/')+1], time.Now()
	switch heard := err == nil && a.readVariants(patient, &m, o); {
	case ctx.Err() != nil: // the viewer left: that says nothing about the playlist
	case !heard:
		a.requested.recordFact(unavailable, dir, now)
	case a.qualityOf(h.media).Any():
		a.requested.recordFact(unnamed, dir, now)
	}
}

// readVariants reads what a multivariant playlist says of its renditions, also one from a disk
// cache older than this process, and reports whether it could. It releases o.
func (a *Stage) readVariants(ctx context.Context, m *request.Target, o *cache.Object) bool {
	now := time.Now()
	resp := o.Response(now)
	o.Release()
	defer resp.Close()
	if resp.Status != http.StatusOK || resp.Body == nil {
		return resp.Status == http.StatusNotFound || resp.Status == http.StatusGone // there is no multivariant playlist
	}
	text, err := playlistio.TextOf(ctx, resp, schedule.MaxBytes)
	if err != nil {
		return false
	}
	if l, err := schedule.Scan(text); err == nil && l.Multivariant {
		a.schedule.Variants(l, a.renditionKeys(m), now)
	}
	return true
}
