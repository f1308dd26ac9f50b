package live

import (
	"time"

	"weir/cache"
	"weir/edge/internal/request"
)

// StandInAfter is how long a viewer waits for a playlist that has a stand-in. A player that starts requests two playlists.
const StandInAfter = 300 * time.Millisecond

// MayStandIn reports whether q is a request that [Stage.StandIn] may answer: for a live playlist of a fleet, in any version.
// When its origin dies, the fetch takes seconds to fail or to reach the successor.
func (a *Stage) MayStandIn(q *request.Target) bool {
	return q.Class == cache.Playlist && q.Query == "" && !q.Validate && a.tracksVersions() && !request.IsRecorded(q.Path) &&
		a.opts.Position != nil && a.opts.Position(q.Path).Generation > 0
}

// StandIn returns the newest cached version of a playlist whose fetch is late, if that may be served while upstream fails;
// nil: the viewer has to wait. The last version of a rendition that has had no viewers may be far behind, and is not used.
func (a *Stage) StandIn(q *request.Target) *cache.Object {
	now, cq := time.Now(), q.CacheQuery()
	if _, short := a.schedule.PeerAhead(q.Key, now); short {
		return nil
	}
	keys := []string{q.Key}
	lim, rendition := a.schedule.Limit(q.Key, q.Key, now)
	if s := a.versions.slot(q.Path).Load(); s != nil && s.id == q.Path {
		rendition, keys = true, append(keys, s.kinds[0][0].key)
	}
	if rendition && !a.requested.within(q.Path, now, pollInterval(q, lim.Target)) {
		return nil
	}
	for _, cq.Key = range keys {
		if o, _ := a.opts.Cache.Peek(cq); o != nil && o.StaleIfError(now) && !a.versions.isOutdated(q, o) {
			return o
		} else if o != nil {
			o.Release()
		}
	}
	return nil
}
