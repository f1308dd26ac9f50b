package live

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"hash/maphash"
	"io"
	"net/http"
	"strings"
	"time"

	"weir/cache"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/internal/format/dash"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/playlist"
)

// readBody is the body of a playlist that was read whole, as upstream sent it.
type readBody struct {
	web.Body
	isCopy      bool           // it is this edge's copy, because upstream's version was older
	substitute  uint16         // numbers the version that upstream lacks, if the copy stands in for that
	capped      bool           // its explicit lifetime was lowered
	limit       schedule.Limit // of a media playlist
	maxLifetime time.Duration  // of a multivariant playlist; 0: as upstream says
}

// PublishingField marks the media playlists of weir's origin.
const PublishingField = request.PublishingField

// read reads a playlist before it is served. It passes on unchanged what it cannot parse.
func (f *attempt) read(ctx context.Context, resp *web.Response) (*web.Response, error) {
	if f.isPersonal(resp) {
		f.metrics.playlists.WithLabelValues("personal").Inc()
		return resp, nil
	}
	coding := strings.ToLower(resp.Get("Content-Encoding"))
	if coding != "" && coding != "identity" && coding != "gzip" {
		f.metrics.playlists.WithLabelValues("coding").Inc()
		return resp, nil
	}
	raw, resp, err := f.reader.Whole(ctx, resp, f.maxPlaylistBytes())
	if err != nil {
		return nil, err
	}
	if raw == nil {
		return f.relayUnread(resp), nil
	}
	if f.mediaLost(ctx, resp, raw) {
		resp.Close()
		return nil, errMediaLost
	}
	return f.judge(ctx, resp, raw, true)
}

// isPersonal reports whether a response depends on who requested it. What is known of a rendition
// holds for its URI, and its copy is served to everybody, so personal playlists are not read.
func (f *attempt) isPersonal(resp *web.Response) bool {
	if !f.opts.QueryAll {
		return false // requests say nothing about the viewer
	}
	h := resp.Flatten()
	open := f.opts.Headers.NoTokens()
	for line := range h.Values("Vary") {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.ToLower(strings.Trim(name, " \t"))
			if name == "*" || name != "" && f.opts.Headers.Forwards(name, open) {
				return true
			}
		}
	}
	now := time.Now()
	may := web.Judge(&web.Request{Method: http.MethodGet, Header: *f.r.Header}, resp, now, now)
	return may.Private || !may.Store && identifiesViewer(f.r.Header)
}

// identifiesViewer reports whether a request header says who the viewer is.
func identifiesViewer(h *web.Header) bool { return h.Has("Cookie") || h.Has("Authorization") }

// maxPlaylistBytes is how long a playlist may be to be read. Long playlists of recordings are not
// read: each viewer who starts over has their own, and the live playlist lists the same new
// segments.
func (f *attempt) maxPlaylistBytes() int {
	if id := f.rendition(f.r.Key); request.WithoutSpan(id) != id {
		return schedule.MaxBytes
	}
	return maxLiveBytes
}

// maxLiveBytes is how long a live playlist may be, as it comes: that of a day with segments of one
// second has 9 MB.
const maxLiveBytes = 16 << 20

// relayUnread relays a playlist that is too long to be read. If it is of a recording, it forgets
// the earlier versions: they say nothing about this one, and must not be served after it.
func (f *attempt) relayUnread(resp *web.Response) *web.Response {
	f.metrics.playlists.WithLabelValues("too_large").Inc()
	if f.maxPlaylistBytes() <= schedule.MaxBytes {
		f.schedule.Forget(f.rendition(f.r.Key))
	}
	return resp
}

// judge parses a playlist, records the version, and returns the response to serve. First is false
// for a response that already replaces an older one, so that this does not repeat.
func (f *attempt) judge(ctx context.Context, resp *web.Response, raw []byte, first bool) (*web.Response, error) {
	resp.Body = web.Bytes(raw)
	resp, raw, err := f.stitched(ctx, resp, raw)
	if err != nil {
		return nil, err
	}
	body := &readBody{Body: resp.Body}
	resp.Body = body
	now, coding := time.Now(), strings.ToLower(resp.Get("Content-Encoding"))
	id, tag := f.rendition(f.r.Key), resp.Get("ETag")
	f.forgetPurged(id)
	if strings.HasPrefix(tag, "W/") {
		tag = "" // a weak tag does not identify the bytes
	}
	if tag != "" {
		if lim, ok := f.schedule.RecordUnchanged(id, tag, 0, now); ok {
			return f.handleKnownVersion(ctx, resp, body, id, lim, first)
		}
	}
	text, skipped, digest, err := f.textOf(raw, coding)
	switch {
	case errors.Is(err, schedule.ErrTooLarge):
		return f.relayUnread(resp), nil
	case err != nil:
		f.metrics.playlists.WithLabelValues("malformed").Inc()
		return resp, nil
	case len(text) == 0 && !f.opts.QueryAll && f.r.Class == cache.Playlist:
		return f.handleEmpty(resp)
	}
	if tag == "" {
		if lim, ok := f.schedule.RecordUnchanged(id, "", digest, now); ok {
			return f.handleKnownVersion(ctx, resp, body, id, lim, first)
		}
	}
	l, err := schedule.Scan(text)
	switch {
	case errors.Is(err, schedule.ErrTooLarge):
		return f.relayUnread(resp), nil
	case err != nil:
		f.metrics.playlists.WithLabelValues("malformed").Inc()
		return resp, nil
	case l.Multivariant:
		f.metrics.playlists.WithLabelValues("multivariant").Inc()
		f.generations.evictAtMove(&f.r.Target)
		if f.opts.Steering() {
			resp.Header.Set(request.SteerableField, "1")
		}
		var live bool
		body.maxLifetime, live = f.recordVariants(l, now)
		if live {
			CapLifetime(resp, body.maxLifetime, now)
		}
		return resp, nil
	}
	l.Unread = skipped
	if l.MPD != nil {
		f.recordMPD(resp, l)
	}
	kind := schedule.Live
	if l.End {
		kind = schedule.VOD
	}
	body.capped = f.capLiveLifetime(resp, f.r.Key, schedule.Limit{Kind: kind, Target: l.Target, Parts: l.PartTarget > 0, Part: l.PartTarget, Reach: l.Reach()}, now)
	v := schedule.Version{ID: id, Publishing: resp.Get(PublishingField), Tag: tag, Digest: digest, Listing: l, Now: now,
		Key: func(uri string) string { return f.opts.Parser.Resolve(&f.r.Target, uri) }}
	if l.Skipped == 0 && len(raw) <= maxCopy {
		h := resp.Flatten()
		cc := web.ParseCacheControl(&h)
		for _, name := range append(append(cc.PrivateFields, cc.NoCacheFields...), "Set-Cookie") {
			h.Del(name) // they are for one viewer
		}
		v.Copy, v.CopyBytes = &playlistCopy{f.r.ForKey(f.r.Key), h, raw, coding, now, f.purges, l.Reach()}, int64(len(raw)+len(f.r.Key))
	}
	rep := f.observe(ctx, v)
	f.recordPeerMark(id, f.progress.mark, f.progress.node)
	f.metrics.playlists.WithLabelValues(rep.Verdict.String()).Inc()
	if rep.Elsewhere > 0 {
		f.metrics.elsewhere.Add(float64(rep.Elsewhere))
	}
	if rep.Verdict != schedule.Older && resp.Get(PublishingField) != "" {
		f.recordRenditionReports(&f.r.Target, l, v.Now)
	}
	switch rep.Verdict {
	case schedule.Ignored:
		return resp, nil
	case schedule.Older:
		if rep.Late && f.r.Blocking && !f.opts.QueryAll && rep.Reach.Has(f.r.Directives.MSN, f.r.Directives.Part) {
			// A newer version overtook this one on another request. The viewer who requested this
			// version has not seen the newer one.
			body.limit = limitOf(&rep)
			return resp, nil
		}
		return f.handleOlder(ctx, resp, rep, first)
	}
	body.limit = limitOf(&rep)
	return f.unlessPeerAhead(ctx, resp, id, rep.Reach, first)
}

// textOf returns the text of a playlist, or what [schedule.Shorten] leaves of a long one, and a
// digest of the whole text.
func (f *attempt) textOf(raw []byte, coding string) (text []byte, skipped int, digest uint64, err error) {
	text, long := raw, len(raw) > schedule.MaxBytes
	if coding == "gzip" && !long {
		text, err = playlistio.Gunzip(raw, schedule.MaxBytes)
		long = errors.Is(err, web.ErrTooLarge)
	}
	if !long {
		return text, 0, maphash.Bytes(f.requested.seed, text), err
	}
	if f.maxPlaylistBytes() <= schedule.MaxBytes {
		return nil, 0, 0, schedule.ErrTooLarge
	}
	if request.IsMPD(f.r.Path) { // it cannot be shortened
		if coding == "gzip" {
			if text, err = playlistio.Gunzip(raw, dash.MaxBytes); errors.Is(err, web.ErrTooLarge) {
				err = schedule.ErrTooLarge
			}
		}
		return text, 0, maphash.Bytes(f.requested.seed, text), err
	}
	r := io.Reader(bytes.NewReader(raw))
	if coding == "gzip" {
		if r, err = gzip.NewReader(r); err != nil {
			return nil, 0, 0, err
		}
	}
	var h maphash.Hash
	h.SetSeed(f.requested.seed)
	text, skipped, err = schedule.Shorten(io.TeeReader(io.LimitReader(r, playlistio.MaxTextBytes), &h))
	return text, skipped, h.Sum64(), err
}

// handleEmpty handles an empty file where a playlist should be: some packagers truncate the file
// before they write the next version. Players give a stream up for that, but retry after an error.
func (f *attempt) handleEmpty(resp *web.Response) (*web.Response, error) {
	f.metrics.playlists.WithLabelValues("malformed").Inc()
	if held, ok := f.serveCopyOnError(resp, errEmptyPlaylist); ok {
		return held, nil
	}
	resp.Close()
	return nil, errEmptyPlaylist
}

var errEmptyPlaylist = &web.Error{Status: http.StatusBadGateway, Reason: "empty_playlist", RetryAfter: time.Second,
	Err: errors.New("upstream sent an empty playlist: the packager should write a temporary file and rename it")}

// Playlists of which a copy is kept for when upstream lags: maxCopy bounds the bytes as they came,
// and maxUnpackedCopy those for viewers that do not accept gzip.
const (
	maxCopy          = 512 << 10
	maxGunzippedCopy = 32 << 20
)

// handleKnownVersion is judge for a version that was recorded before.
func (f *attempt) handleKnownVersion(ctx context.Context, resp *web.Response, body *readBody, id string, lim schedule.Limit, first bool) (*web.Response, error) {
	f.prefetcher.awaitObserved(ctx, id)
	now := time.Now()
	f.recordPeerMark(id, f.progress.mark, f.progress.node)
	f.metrics.playlists.WithLabelValues(schedule.Same.String()).Inc()
	body.limit = lim
	body.capped = f.capLiveLifetime(resp, f.r.Key, lim, now)
	f.recordVersion(id, lim, false, now)
	return f.unlessPeerAhead(ctx, resp, id, lim.Reach, first)
}

// recordVariants records a multivariant playlist and returns how long it may be cached: as long as
// upstream says (0) if all its renditions are finished; a target duration, and at least two
// seconds, if one is live; and a minute while that is not known. It reports whether one is known to
// be live.
func (f *attempt) recordVariants(l *schedule.Listing, now time.Time) (most time.Duration, isLive bool) {
	f.recordTitle(&f.r.Target, l)
	net := netRates(l)
	var top int64
	for _, v := range net.Variants {
		top = max(top, v.Bandwidth)
	}
	f.RecordRates(f.r.Path, Rates{Declared: top})
	live, all := f.schedule.Variants(net, f.renditionKeys(&f.r.Target), now)
	switch {
	case live > 0:
		return max(live, 2*time.Second), true
	case !all:
		return time.Minute, false
	}
	return 0, false
}

// renditionKeys returns a function that resolves URIs in the playlist q to keys of renditions.
func (a *Stage) renditionKeys(q *request.Target) func(uri string) string {
	return func(uri string) string { return a.rendition(a.opts.Parser.Resolve(q, uri)) }
}

// observe records a version in the schedule. A new version is served once the media that it lists
// for the first time have arrived, if they are being prefetched: players then get them at full
// speed, from which they estimate their bandwidth. The wait is bounded to a fraction of a segment
// or part. All responses with this version wait, and so does the next version: see
// [prefetcher.lockRendition].
func (f *attempt) observe(ctx context.Context, v schedule.Version) schedule.Report {
	unlock := f.prefetcher.lockRendition(ctx, v.ID)
	defer unlock()
	f.forgetPurged(v.ID) // earlier versions may have been requested before a purge
	v.Now = time.Now()
	rep := f.schedule.Observe(v)
	if rep.Verdict == schedule.Ignored || rep.Verdict == schedule.Older {
		return rep
	}
	if rep.Verdict == schedule.Restarted {
		f.opts.Stitcher.Forget(v.ID)
	}
	if coming, patient := f.applyReport(&rep, v.Now); len(coming) > 0 {
		if f.waited {
			patient = 0
		}
		f.metrics.ready.WithLabelValues(awaitAll(ctx, coming, patient)).Inc()
	}
	f.prepareStore(v.ID, &rep)
	return rep
}

// applyReport acts on a new version: it wakes fetches that wait for what it lists, evicts what no
// player may want any more, and prefetches what is wanted next. It returns the same as
// [prefetcher.prefetchNew].
func (f *attempt) applyReport(rep *schedule.Report, now time.Time) (coming []<-chan struct{}, patient time.Duration) {
	c := f.opts.Cache
	for _, key := range rep.Former {
		c.Invalidate(key)
	}
	for _, key := range rep.Expired {
		c.Evict(key)
		c.Evict(watermark.SecondPath(key))
	}
	f.metrics.expired.Add(float64(len(rep.Expired)))
	for _, key := range rep.New {
		f.drop404(key)
		f.drop404(watermark.SecondPath(key))
		f.holds.wake(key)
	}
	if rep.Verdict == schedule.Newer && rep.Kind == schedule.Live {
		coming, patient = f.prefetcher.prefetchNew(f, rep, now)
	}
	if rep.Verdict == schedule.First && rep.Kind == schedule.Live {
		f.prefetcher.prefetchStart(f, rep, now)
	}
	if rep.Kind == schedule.Live {
		f.prefetcher.prefetchHinted(f, rep, now) // also if only the hints have changed
	}
	for i := range rep.Tracks {
		more, wait := f.applyReport(&rep.Tracks[i], now)
		coming, patient = append(coming, more...), max(patient, wait)
	}
	return coming, patient
}

// prepareStore makes a new version the newest one, just before the cache stores it.
func (f *attempt) prepareStore(id string, rep *schedule.Report) {
	now := time.Now()
	f.recordVersion(id, limitOf(rep), rep.Verdict == schedule.Restarted, now)
	mine, other := id+request.KeySeparator+"gzip", id+request.KeySeparator+"identity"
	if !web.AcceptsGzip(f.r.Header) {
		mine, other = other, mine
	}
	f.requested.record(mine, now)
	if rep.Verdict != schedule.Same && (f.r.Key != id || f.requested.within(other, now, 4*rep.Target)) {
		// The previous version must not be served any more without directives or in the other coding:
		// the playlist would go back. If it has neither, the running fetch replaces it: after an
		// eviction, requests in between would start a fetch of their own instead of joining this one.
		f.opts.Cache.Evict(id)
	}
}

// recordVersion records under which key a version is about to be stored, so that requests for older
// versions find it.
func (f *attempt) recordVersion(id string, lim schedule.Limit, anew bool, now time.Time) {
	if f.opts.QueryAll {
		return
	}
	skip := ""
	if f.r.Query != "" {
		d, err := playlist.ParseDirectives(f.r.Query)
		if err != nil {
			return
		}
		skip = d.Skip
	}
	f.versions.add(id, deltaKind(skip), version{key: f.r.Key, reach: lim.Reach, lifetime: liveLifetime(lim, false), current: currentFor(lim),
		seen: now, expected: now.Add(time.Duration(overdueTargets * float64(lim.Target))), asked: f.r.Started}, anew)
}

// limitOf returns the caching limits of the version in a report.
func limitOf(rep *schedule.Report) schedule.Limit {
	return schedule.Limit{Kind: rep.Kind, Target: rep.Target, Parts: rep.Part > 0, Part: rep.Part, Reach: rep.Reach}
}

// recordRenditionReports records what the playlist q says of other renditions
// (EXT-X-RENDITION-REPORT).
func (a *Stage) recordRenditionReports(q *request.Target, l *schedule.Listing, now time.Time) {
	if a.opts.QueryAll {
		return
	}
	for _, r := range l.Reports {
		if id := a.rendition(a.opts.Parser.Resolve(q, r.URI)); id != "" && id != a.rendition(q.Key) {
			a.versions.addReport(id, renditionReport{l.Whole(r), now})
		}
	}
}
