package encoder

import (
	"maps"
	"strings"
	"time"

	"weir/internal/protocol/presence"
)

const (
	// reportCovers is for how long after an edge's report its requests do not count. Then the next report is overdue.
	reportCovers = presence.Every * 3 / 2
	// lateReload is by how much a player's next request may at least be late.
	lateReload = 1500 * time.Millisecond
	// maxCaches bounds the caches and the reports that a channel keeps.
	maxCaches = 256
)

// viewers is the evidence that a channel is watched at this origin. Its demand guards it.
type viewers struct {
	player  time.Time            // the last request of a player that came through no cache
	waiting time.Time            // when a request last waited for the channel to open
	caches  map[string]cacheSeen // by their names in CDN-Loop
	reports map[string]time.Time // by their IDs: when that edge last had a viewer
}

type cacheSeen struct{ requested, reported time.Time }

// isCovered reports whether the cache reports the viewers for which it sends requests.
func (c cacheSeen) isCovered(now time.Time) bool { return now.Sub(c.reported) < reportCovers }

// absence returns how long after its last request a player counts as gone. Players reload once in a target duration
// (HLSbis 6.3.4). They may miss one reload, unless a viewer who changes channels could not wait that long.
func absence(target time.Duration) time.Duration {
	return max(target+lateReload, min(2*target, viewerWait-lateReload))
}

// request records a request of a cache, or with "" of a player. It reports whether that stands for a viewer.
func (v *viewers) request(cache string, at time.Time) (counts bool) {
	if cache == "" {
		v.player = at
		return true
	}
	seen, known := v.caches[cache]
	if !known && len(v.caches) >= maxCaches {
		cache = presence.Unnamed
		seen = v.caches[cache]
	}
	if at.After(seen.requested) {
		seen.requested = at
	}
	v.setCache(cache, seen)
	return !seen.isCovered(at)
}

func (v *viewers) setCache(name string, seen cacheSeen) {
	if v.caches == nil {
		v.caches, v.reports = map[string]cacheSeen{}, map[string]time.Time{}
	}
	v.caches[strings.Clone(name)] = seen
}

// report records an edge's report, and returns when that edge last had a viewer.
func (v *viewers) report(edge string, r *presence.Report, now time.Time) (viewer time.Time) {
	viewer = now
	if !r.Streaming {
		viewer = now.Add(-r.Idle)
	}
	for name, idle := range r.Caches {
		v.request(name, now.Add(-idle))
	}
	if edge == presence.Unnamed || max(len(v.caches), len(v.reports)) >= maxCaches {
		v.request(presence.Unnamed, viewer)
		return viewer
	}
	v.setCache(edge, cacheSeen{v.caches[edge].requested, now})
	v.reports[r.ID] = viewer
	return viewer
}

// arePresent reports whether anybody may be watching a channel with that target duration.
func (v *viewers) arePresent(now time.Time, target time.Duration) bool {
	if now.Sub(v.player) < absence(target) || now.Sub(v.waiting) < presence.Every {
		return true
	}
	for _, viewer := range v.reports {
		if now.Sub(viewer) < absence(target) {
			return true
		}
	}
	for _, c := range v.caches {
		if !c.isCovered(now) && now.Sub(c.requested) < 2*target { // it may respond to a reload by itself
			return true
		}
	}
	return false
}

// dismiss drops the requests that reports have covered, so that a late report does not open the channel again.
func (v *viewers) dismiss(now time.Time) {
	for name, c := range v.caches {
		if c.isCovered(now) {
			v.caches[name] = cacheSeen{reported: c.reported}
		}
	}
}

// forget drops the evidence from before a time.
func (v *viewers) forget(before time.Time) {
	maps.DeleteFunc(v.reports, func(_ string, at time.Time) bool { return at.Before(before) })
	maps.DeleteFunc(v.caches, func(_ string, c cacheSeen) bool { return c.requested.Before(before) && c.reported.Before(before) })
}

// WantsReports reports whether a channel is on demand, and has a connection or capacity for which another may have to wait.
func (e *Encoder) WantsReports(channel string) bool {
	c := e.demanded(channel)
	return c != nil && c.demand.contested.Load()
}

// Report records what an edge knows of a channel's viewers.
func (e *Encoder) Report(channel, edge string, r *presence.Report) {
	if c := e.demanded(channel); c != nil {
		c.demand.noteReport(time.Now(), edge, r)
	}
}

// NoteMedia records that a player has requested a segment from the origin itself. It opens no channel.
func (e *Encoder) NoteMedia(channel string) {
	if c := e.demanded(channel); c != nil && c.demand.contested.Load() {
		c.demand.noteMedia(time.Now())
	}
}
