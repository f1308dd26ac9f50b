package live

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

const (
	qualityTimeout   = 2 * time.Second  // how long a viewer waits for the multivariant playlist
	recheckUnnamed   = time.Minute      // after which a rendition that it does not name is looked up again, in the background
	waitAgainUnnamed = time.Hour        // after which a viewer waits for that lookup again
	retryUnavailable = 10 * time.Second // after which a multivariant playlist that could not be fetched is requested again
	searchedDirs     = 3                // directories above a file in which its multivariant playlist is looked for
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
	dir, _, _ := cutLast(path)
	above, rendition, ok := cutLast(dir)
	if !ok || strings.HasPrefix(rendition, playlist.SpanMark) || !holdsRenditions(path[:len(above)+1]) {
		return renditionPlaylists{}, false
	}
	channel := request.WithoutSpan(path[:len(above)+1])
	return renditionPlaylists{above + "/index.m3u8", channel + rendition + "/index.m3u8"}, true
}

// holdsRenditions reports whether a directory, with its last slash, is the one above the rendition in such a path.
func holdsRenditions(dir string) bool {
	if !strings.HasPrefix(dir, "/live/") && !strings.HasPrefix(dir, "/vod/") {
		return false
	}
	depth := strings.Count(request.WithoutSpan(dir), "/")
	return depth == 3 || depth == 4 && isFilmVersion(dir[:len(dir)-1])
}

// MultivariantDir returns the directory of the multivariant playlist for an MPD or a file of a rendition, by weir's own
// paths; "": none. It is a part of path, and has no last slash.
func MultivariantDir(path string) string {
	if film := filmVersionOf(path); film != "" {
		return film
	}
	dir, name, ok := cutLast(path)
	if !request.IsMPD(name) {
		dir, name, ok = cutLast(dir)
	}
	if !ok || strings.HasPrefix(name, playlist.SpanMark) || !holdsRenditions(path[:len(dir)+1]) {
		return ""
	}
	return dir
}

// wholeRendition returns the playlist that stands for a rendition in all its forms: of a time span, without low latency, and
// in MPEG-TS.
func wholeRendition(id string) string {
	if strings.HasPrefix(id, "/live/") && strings.HasSuffix(id, "/steady.m3u8") || progressive.IsPlaylist(id) {
		if h, ok := playlistsOf(id); ok {
			return h.media
		}
	}
	return request.WithoutSpan(id)
}

// isOwnName reports whether path ends as those of weir's multivariant and media playlists do.
func isOwnName(path string) bool {
	return strings.HasSuffix(path, "/index.m3u8") || strings.HasPrefix(path, "/live/") && strings.HasSuffix(path, "/steady.m3u8") ||
		progressive.IsPlaylist(path)
}

// remuxedFrom returns the playlist of the rendition that a playlist or a segment of MPEG-TS is made from; "": it is neither.
// A film's rendition whose playlist is no index.m3u8 has the name of that as its directory.
func remuxedFrom(path string) string {
	if !progressive.IsPlaylist(path) && !progressive.IsSegment(path) {
		return ""
	}
	dir, _, _ := cutLast(path)
	if strings.HasSuffix(dir, ".m3u8") {
		return dir
	}
	return dir + "/index.m3u8"
}

// netRates takes from the variants in MPEG-TS what that adds to their rates. So a rendition has one rate in all its forms.
func netRates(l *schedule.Listing) *schedule.Listing {
	net := *l
	net.Variants = slices.Clone(l.Variants)
	for i, v := range net.Variants {
		if progressive.IsPlaylist(v.URI) {
			net.Variants[i].Bandwidth = progressive.NetRate(v.Bandwidth)
		}
	}
	return &net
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

// IsOfFilm reports whether a path belongs to a film, and not to a channel or an asset.
func IsOfFilm(path string) bool { return filmVersionOf(path) != "" }

// filmVersionOf returns the /vod/{film}/{version} that path is below; "": none.
func filmVersionOf(path string) string {
	rest, ok := strings.CutPrefix(path, "/vod/")
	name, rest, _ := strings.Cut(rest, "/")
	version, _, below := strings.Cut(rest, "/")
	if !ok || !below {
		return ""
	}
	if dir := path[:len("/vod/")+len(name)+1+len(version)]; isFilmVersion(dir) {
		return dir
	}
	return ""
}

// channelPlaylistsOf is playlistsOf for channels and assets. A film may be ready-made, with its files anywhere.
func channelPlaylistsOf(path string) (renditionPlaylists, bool) {
	h, ok := playlistsOf(path)
	return h, ok && filmVersionOf(path) == ""
}

// Quality returns the bit rate and height of the rendition that an object belongs to. Known is false if playlists
// that may tell were not read yet: then call LoadQuality, and Quality again with graded set. If it is still false, they
// could not be read.
func (a *Stage) Quality(key, path string, graded bool) (is token.Quality, known bool) {
	if a.Playlists == nil {
		return is, true
	}
	now, known := time.Now(), true
	titles := a.titles.above(make([]title, 0, 4), path)
	for _, t := range titles {
		if t.files != nil {
			if t.reading == nil && !t.files.due.IsZero() && now.After(t.files.due) {
				a.titles.refresh(t.key, a.readTitle)
			}
			if is, found := t.files.quality(path, a.hashOf(path)); found {
				return is, true
			}
			if from := remuxedFrom(path); from != "" {
				if is, found := t.files.quality("", a.hashOf(from)); found {
					return is, true
				}
			}
			if is, found := t.files.quality("", a.hashOf(dirOf(path))); found && request.ClassOf(path) == cache.Segment {
				return is, true
			}
		}
		known = known && (graded || !a.mustRead(t, path, now))
	}
	is = a.listedQuality(key, path)
	if dir := dirOf(path); known && !graded && a.lacksMultivariant(path, is, titles) {
		switch {
		case a.requested.factWithin(unnamed, dir, now, recheckUnnamed), a.requested.factWithin(unavailable, dir, now, retryUnavailable):
			// Audio renditions have no quality.
		case a.requested.factWithin(unnamed, dir, now, waitAgainUnnamed):
			a.requested.recordFact(unnamed, dir, now)
			go a.LoadQuality(context.Background(), strings.Clone(path))
		default:
			known = false
		}
	} else if graded && hasOwnLayout(path) && a.lacksMultivariant(path, is, titles) {
		known = a.requested.factWithin(unnamed, dir, now, waitAgainUnnamed) || a.requested.factWithin(unavailable, dir, now, retryUnavailable)
	}
	return is, known
}

// hasOwnLayout reports whether a path is like weir's, so that its multivariant playlist has a known place.
func hasOwnLayout(path string) bool {
	_, inChannel := playlistsOf(path)
	return inChannel || filmVersionOf(path) != ""
}

// mustRead reports whether a viewer has to wait for a title that does not list path so far. The schedule knows the
// new segments of the live renditions that are being watched.
func (a *Stage) mustRead(t title, path string, now time.Time) bool {
	if t.files == nil {
		return true
	}
	_, purged := a.opts.Cache.Purged(t.key, new(web.Header), t.files.era) // as when encryption gives the files other names
	return purged || t.files.live && now.Sub(t.files.read) >= rereadLiveTitle &&
		request.ClassOf(path) != cache.Playlist && a.schedule.Kind(path) == schedule.Unknown
}

// listedQuality is Quality by the playlists that have passed this stage. Keys and init segments may be shared by
// renditions, and have none.
func (a *Stage) listedQuality(key, path string) (is token.Quality) {
	if !hasQuality(path) {
		return is
	}
	h, inChannel := channelPlaylistsOf(path)
	if inChannel && request.ClassOf(path) == cache.Segment { // an I-frame playlist may be the only one that has listed it here
		is = a.qualityOf(h.media)
	}
	id := a.rendition(key)
	if is.Any() {
		is = a.qualityOf(id)
	}
	_, query, _ := strings.Cut(id, request.KeySeparator)
	for _, same := range request.Spellings(path) {
		if is.Any() {
			is = a.qualityOf(request.Key(same, query))
		}
	}
	if is.Any() && inChannel {
		is = a.qualityOf(h.media)
	}
	return is
}

func hasQuality(path string) bool {
	class := request.ClassOf(path)
	return class == cache.Playlist && !request.IsMPD(path) || class == cache.Segment
}

// lacksMultivariant reports whether the multivariant playlist of path has to be looked for.
func (a *Stage) lacksMultivariant(path string, listed token.Quality, titles []title) bool {
	if film := filmVersionOf(path); film != "" {
		return !slices.ContainsFunc(titles, func(t title) bool { return filmVersionOf(t.key) == film })
	}
	if !listed.Any() || !hasQuality(path) || a.opts.QueryAll {
		return false
	}
	if _, inChannel := playlistsOf(path); inChannel {
		return true
	}
	_, isMultivariant := playlistsOf(dirOf(path) + "rendition/index.m3u8")
	// Beside an MPD there may be a multivariant playlist with other files.
	return !slices.ContainsFunc(titles, func(t title) bool { return !request.IsMPD(t.key) }) && !(isMultivariant && isOwnName(path))
}

// multivariantsOf returns where the multivariant playlist of path may be: where weir has it, and then under the usual
// names of other packagers.
func multivariantsOf(path string) (paths []string) {
	if film := filmVersionOf(path); film != "" {
		return []string{film + "/index.m3u8"}
	}
	if h, ok := playlistsOf(path); ok {
		paths = append(paths, h.multivariant)
	}
	var mpds []string
	for dir, n := dirOf(path), 0; dir != "" && n < searchedDirs; dir, n = dirOf(dir[:len(dir)-1]), n+1 {
		paths = append(paths, dir+"master.m3u8", dir+"index.m3u8", dir+"playlist.m3u8")
		if request.ClassOf(path) == cache.Segment && !strings.HasSuffix(path, ".ts") {
			mpds = append(mpds, dir+"manifest.mpd", dir+"index.mpd")
		}
	}
	return append(paths, mpds...)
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

// LoadQuality reads the playlists that say which rendition path belongs to. If that fails in the layout of another
// packager, viewers are not kept from watching.
func (a *Stage) LoadQuality(ctx context.Context, path string) {
	patient, cancel := context.WithTimeout(ctx, qualityTimeout)
	defer cancel()
	lacks := func() bool { return a.lacksMultivariant(path, a.listedQuality(path, path), a.titles.above(nil, path)) }
	if lacks() {
		var l *schedule.Listing
		var err error
		for _, key := range multivariantsOf(path) {
			if l, err = a.readMultivariant(patient, key); l != nil || err != nil {
				break
			}
		}
		switch {
		case ctx.Err() != nil: // the viewer left: that says nothing about the playlist
		case err != nil && hasOwnLayout(path): // the next viewer tries again
		case err != nil || l == nil && filmVersionOf(path) != "": // a version that is missing may be there soon
			a.requested.recordFact(unavailable, dirOf(path), time.Now())
		case lacks():
			a.requested.recordFact(unnamed, dirOf(path), time.Now())
		}
	}
	if filmVersionOf(path) != "" { // a read ends by itself, and the paths of a video do not tell its qualities
		patient = ctx
	}
	for _, t := range a.titles.above(nil, path) {
		if !a.mustRead(t, path, time.Now()) {
			continue
		}
		if done := a.titles.refresh(t.key, a.readTitle); done != nil {
			select {
			case <-done:
			case <-patient.Done():
			}
		}
	}
}

// readMultivariant reads what a multivariant playlist or an MPD says of its renditions, also one from a disk cache older
// than this process. It returns nil if there is none at key.
func (a *Stage) readMultivariant(ctx context.Context, key string) (*schedule.Listing, error) {
	text, err := a.readPlaylist(ctx, key, maxLiveBytes)
	l, _ := schedule.Scan(text) // what cannot be read is none
	if l != nil && l.MPD != nil {
		a.titles.add(key)
		return l, nil
	}
	if l == nil || !l.Multivariant {
		return nil, err
	}
	target := a.opts.Parser.Own(key)
	a.schedule.Variants(netRates(l), a.renditionKeys(&target), time.Now())
	a.recordTitle(&target, l)
	return l, nil
}

// recordTitle records a multivariant playlist as a title, unless the paths of its renditions say what they are.
func (a *Stage) recordTitle(q *request.Target, l *schedule.Listing) {
	own := plainPath(q.Path)
	if filmVersionOf(own) != "" && progressive.IsPlaylist(own) { // it would stand in for index.m3u8, and lacks the files of that
		return
	}
	isElsewhere := func(v schedule.Variant) bool {
		path := plainPath(a.opts.Parser.Resolve(q, v.URI))
		h, ok := playlistsOf(path)
		inChannel := ok && isOwnName(own) && dirOf(h.multivariant) == dirOf(own) && (isOwnName(path) || strings.HasSuffix(path, "/iframes.m3u8"))
		return !inChannel && filmVersionOf(path) == ""
	}
	// With QueryAll a playlist may need the query of its viewer.
	if filmVersionOf(q.Path) != "" || !a.opts.QueryAll && slices.ContainsFunc(l.Variants, isElsewhere) {
		a.titles.add(q.Path)
	}
}

// ReadPlaylist returns the text of a multivariant or live playlist, through the cache; nil: there is none.
func (a *Stage) ReadPlaylist(ctx context.Context, path string) ([]byte, error) {
	return a.readPlaylist(ctx, path, maxLiveBytes)
}

// readPlaylist returns the text of a playlist, through the cache; nil: there is none.
func (a *Stage) readPlaylist(ctx context.Context, key string, limit int64) ([]byte, error) {
	target := a.opts.Parser.Own(key)
	o, ok := a.Lookup(&target)
	if !ok {
		f := a.Get(ctx, &target)
		o = f.Object
		if f.Err != nil {
			return nil, f.Err
		}
	}
	resp := o.Response(time.Now())
	o.Release()
	defer resp.Close()
	switch {
	case resp.Status == http.StatusOK && resp.Body != nil:
		return playlistio.TextOf(ctx, resp, limit)
	case resp.Status/100 == 3, resp.Status/100 == 4 && resp.Status != http.StatusTooManyRequests: // S3 answers 403 for a missing object
		return nil, nil
	}
	return nil, fmt.Errorf("upstream answered %d", resp.Status)
}
