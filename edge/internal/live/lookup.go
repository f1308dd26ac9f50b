package live

import (
	"context"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
	"weir/playlist"
)

// Lookup returns a cached response that answers q: the one under its key, or a newer version of the
// playlist that is as new as q asks for. It never waits.
func (a *Stage) Lookup(q *request.Target) (*cache.Object, bool) {
	if a.EvictIfPeerAhead(q) {
		q.MinVersion = a.versions.newestVersion(q.Path)
		return nil, false
	}
	if q.Blocking && a.tracksVersions() {
		if o, ok := a.lookupVersion(q, q.Directives); ok {
			return o, true
		}
	}
	o, ok := a.opts.Cache.Lookup(q.CacheQuery())
	if !q.MayBePlaylist() || !a.tracksVersions() || ok && !a.versions.isOutdated(q, o) {
		return o, ok
	}
	newest, found := a.lookupNewest(q)
	switch {
	case ok && !found && q.Query == "" && a.versions.isSubstitute(q.Path, o.Version()):
		return o, true
	case ok:
		o.Release()
		q.Validate = !found
	case q.Query != "" && !q.Blocking:
		q.Validate = q.Validate || a.hasOutdated(q)
	}
	if !found {
		q.MinVersion = a.versions.newestVersion(q.Path)
	}
	return newest, found
}

// hasOutdated reports whether the cache has a stale delta update for q, and a newer version has arrived since. It must
// not be served while it is revalidated: a player that polls would get its last one again.
func (a *Stage) hasOutdated(q *request.Target) bool {
	o, _ := a.opts.Cache.Peek(q.CacheQuery())
	if o == nil {
		return false
	}
	defer o.Release()
	return a.versions.isOutdated(q, o)
}

// lookupNewest finds the newest cached version of a playlist that is requested without directives.
func (a *Stage) lookupNewest(q *request.Target) (*cache.Object, bool) {
	if q.Class != cache.Playlist || q.Query != "" {
		return nil, false
	}
	return a.lookupVersion(q, playlist.Directives{MSN: -1, Part: -1})
}

// tracksVersions reports whether the edge knows which versions of playlists are in the cache.
func (a *Stage) tracksVersions() bool { return a.Playlists != nil && !a.opts.QueryAll }

// lookupVersion finds a cached version that is as new as d asks for. Requests without directives,
// and those for a version that has left the window, may get any version; downstream caches may then
// keep it only as long as a playlist without directives. If the viewer is too far behind for a
// delta update, q becomes a request for the whole playlist.
func (a *Stage) lookupVersion(q *request.Target, d playlist.Directives) (*cache.Object, bool) {
	s := a.versions.slot(q.Path).Load()
	if s == nil || s.id != q.Path {
		return nil, false
	}
	plain := d.MSN < 0
	if plain && s.newerReported() {
		return nil, false
	}
	if d.NeedsWhole(s.kinds[deltaKind(d.Skip)][0].reach.Next) {
		d.Skip = ""
		q.SetDirectives(d)
	}
	now := q.Time()
	of := &s.kinds[deltaKind(d.Skip)]
	for i := range of {
		v := &of[i]
		switch {
		case v.key == "" || plain && v.reach.Before(s.newestReach()):
			return nil, false // viewers of the newest version request the next one, or any
		case v.reach.Before(of[0].reach) && now.Sub(of[0].seen) > storeDelay:
			return nil, false
		case plain && now.Sub(v.seen) >= v.current, !plain && (!v.reach.Has(d.MSN, d.Part) || !v.reach.End && now.After(v.expected)):
			return nil, false // the next entry is older still
		}
		o, ok := a.opts.Cache.Lookup(cache.Query{Now: q.Now, Key: v.key, Header: q.Header, Class: q.Class})
		if !ok {
			continue
		}
		if o.Version() != v.reach.Version() {
			o.Release() // v is about to be stored: until then its key may have an older version
			continue
		}
		if plain || !v.reach.End && uint64(d.MSN) < v.reach.First {
			q.MaxAge = v.lifetime
		}
		if v.key != q.Key {
			a.metrics.newer.Inc()
		}
		return o, true
	}
	return nil, false
}

// NewestInstead returns a newer cached version of the playlist o, or else o. It is for requests
// without directives that waited for o while newer versions arrived for other requests. It reports
// false if o is older than the version that was known when q was made, which the viewer may have
// seen.
func (a *Stage) NewestInstead(q *request.Target, o *cache.Object) (*cache.Object, bool) {
	if q.Query != "" || !q.MayBePlaylist() || !a.tracksVersions() || !a.versions.isOutdated(q, o) {
		return o, true
	}
	if newest, ok := a.lookupNewest(q); ok {
		o.Release()
		return newest, true
	}
	return o, !schedule.Earlier(o.Version(), q.MinVersion)
}

// Refresh replaces f with what upstream has now if the viewer may have seen a newer version. The
// second request starts after the viewer's, so its response is new enough. If it takes too long, f
// is returned as it is: upstream may have died meanwhile.
func (a *Stage) Refresh(ctx context.Context, q *request.Target, f Found) Found {
	if f.Err != nil {
		return f
	}
	var ok bool
	if f.Object, ok = a.NewestInstead(q, f.Object); ok {
		return f
	}
	anew := *q
	anew.Validate = true
	patient, cancel := context.WithTimeout(ctx, request.MaxPromptDelay)
	defer cancel()
	g := a.Get(patient, &anew)
	switch {
	case g.Err == nil:
		f.Object.Release()
		g.Object, _ = a.NewestInstead(q, g.Object)
		return g
	case ctx.Err() != nil:
		f.Object.Release()
		return Found{Err: context.Cause(ctx)}
	}
	return f // nothing newer could be fetched
}

// CatchUp gets the version of a playlist that another rendition's report announces
// (EXT-X-RENDITION-REPORT), for a request without directives. It requests that version by its
// number, as players do: caches on the way would answer a request without directives with an older
// one, and all requests for the number share one upstream request. If it does not come in time, the
// cached version is returned. The result is empty if no newer version is reported, or nothing is
// cached.
func (a *Stage) CatchUp(ctx context.Context, q *request.Target) Found {
	s, behind := a.ReportedNewer(q)
	if !behind {
		return Found{}
	}
	validate := q.Validate
	q.Validate = false
	kept, good := a.opts.Cache.Lookup(q.CacheQuery()) // the fallback
	q.Validate = validate
	patient, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	n := a.targetWithSegment(q, q.Path, s.report.next-1)
	f := a.Get(patient, &n)
	if f.Err == nil {
		f.Object.Release()
		if o, ok := a.Lookup(q); ok {
			if good {
				kept.Release()
			}
			return Found{o, f.Outcome, f.Trace, nil}
		}
	}
	if ctx.Err() != nil {
		if good {
			kept.Release()
		}
		return Found{Err: context.Cause(ctx)}
	}
	a.versions.removeReport(q.Path, s.report.next)
	if !good {
		return Found{}
	}
	return Found{kept, request.LookupOutcome(kept), f.Trace, nil}
}

// catchUpTimeout is how long a viewer waits for a reported version, which upstream already has.
const catchUpTimeout = time.Second

// ReportedNewer reports whether another rendition announces a newer version of the playlist q than
// is known here. It also returns the known versions.
func (a *Stage) ReportedNewer(q *request.Target) (*renditionVersions, bool) {
	if q.Class != cache.Playlist || q.Query != "" || !a.tracksVersions() {
		return nil, false
	}
	s := a.versions.slot(q.Path).Load()
	return s, s != nil && s.id == q.Path && s.newerReported()
}

// EvictIfPeerAhead reports whether another edge has served a newer version of a playlist than is
// cached here. It then evicts the cached one, which must not even be served on errors.
func (a *Stage) EvictIfPeerAhead(q *request.Target) bool {
	if a.Playlists == nil || !q.MayBePlaylist() {
		return false
	}
	s, short := a.schedule.PeerAhead(a.rendition(q.Key), q.Time())
	if !short || s.Tried && q.Blocking {
		return false // nothing newer can be had; a request that names a version may get the cached one, see unlessPeerAhead
	}
	a.opts.Cache.Evict(q.Key)
	q.Validate = true
	return true
}
