package live

import (
	"hash/maphash"
	"sync/atomic"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/schedule"
)

// versionTable remembers under which cache keys the newest versions of playlists are stored. So a
// request for an older version is answered with the newest one (HLSbis 6.2.5.2), without an
// upstream request.
//
// It is read on each playlist request, without a lock or an allocation. Its size is fixed: a
// rendition that hashes to the slot of another replaces it, and requests then go upstream as if
// nothing was known.
type versionTable struct {
	seed  maphash.Seed
	slots [1 << 14]atomic.Pointer[renditionVersions] // with 500 renditions, one in thirty shares its slot
}

// renditionVersions are the cached versions of one rendition, as a full playlist and as the two
// kinds of delta update. Of each kind it has the newest version, and the same one under another key
// or the one before, which is used while the newest is about to be stored. It is immutable.
type renditionVersions struct {
	id        string
	restarted time.Time       // when a new publishing session began; zero: it is still the first
	report    renditionReport // what another rendition reports of this one
	kinds     [3][2]version
}

// version is a playlist version in the cache. The zero version is none.
type version struct {
	key      string // cache key
	reach    schedule.Reach
	lifetime time.Duration // how long a downstream cache may keep it if requested without directives
	current  time.Duration // for how long after seen it answers requests without directives
	seen     time.Time     // when upstream had it last
	expected time.Time     // when there should be a newer one
	asked    time.Time     // when upstream was asked for it
}

// renditionReport is how far another rendition's playlist says that this one has got; the zero
// value is none.
//
// Each rendition of a live channel reports how far the others are (HLSbis 4.4.5.4). When a player
// switches and the new playlist lacks the segment that it has seen reported, some stall, and
// Chromium's own gives up. So a cached playlist no longer answers requests without directives once
// another rendition reports a newer version. Only reports of weir's own origin are used; those of
// others may be wrong.
type renditionReport struct {
	next uint64 // number after the last segment
	at   time.Time
}

func newVersionTable() *versionTable { return &versionTable{seed: maphash.MakeSeed()} }

// add records a version that is about to be stored. Restarted says that earlier versions belong to
// another publishing session. A version that goes less far than the newest one is ignored if both
// arrived at once; otherwise the schedule has forgotten the rendition meanwhile, and the table
// starts again with this version.
func (n *versionTable) add(id string, kind int, v version, anew bool) {
	if len(id) > maxIDBytes {
		return
	}
	slot := n.slot(id)
	for {
		was := slot.Load()
		now := &renditionVersions{id: id}
		switch {
		case anew:
			now.restarted = v.seen
		case was != nil && was.id == id && !was.supersededBy(v):
			*now = *was
		}
		of := &now.kinds[kind]
		switch last := &of[0]; {
		case last.key != "" && v.reach.Before(last.reach):
			return // a newer version was recorded first
		case last.key != "" && v.reach == last.reach && (last.key == v.key || request.HasBlockingDirective(last.key) && !request.HasBlockingDirective(v.key)):
			last.seen, last.expected = v.seen, v.expected // keep the key that names the version: it is cached for longer
			if last.key != v.key {
				of[1] = v
			}
		default:
			of[0], of[1] = v, of[0]
		}
		if now.report.next <= v.reach.Next || v.asked.After(now.report.at) {
			now.report = renditionReport{}
		}
		if slot.CompareAndSwap(was, now) {
			return
		}
	}
}

// overdueTargets is for how many target durations a version answers requests for older ones. A
// newer one should exist by then, and perhaps nobody has requested it.
const overdueTargets = 1.5

// slot returns the slot that the rendition id shares with others.
func (n *versionTable) slot(id string) *atomic.Pointer[renditionVersions] {
	return &n.slots[maphash.String(n.seed, id)%uint64(len(n.slots))]
}

// deltaKind returns the index in renditionVersions.kinds for a value of _HLS_skip.
func deltaKind(skip string) int {
	switch skip {
	case "":
		return 0
	case "YES":
		return 1
	}
	return 2
}

// maxIDBytes bounds the names of renditions in the table, so that a slot takes a KiB at most.
const maxIDBytes = 512

// raceWindow is how much later an older version may be recorded because its response overtook, or
// was overtaken by, a newer one.
const raceWindow = time.Second

// supersededBy reports whether v shows that these versions are forgotten.
func (s *renditionVersions) supersededBy(v version) bool {
	for k := range s.kinds {
		if top := &s.kinds[k][0]; top.key != "" && v.reach.Before(top.reach) && v.seen.Sub(top.seen) > raceWindow {
			return true
		}
	}
	return false
}

// isOutdated reports whether the cached response o must no longer be served for q: for a request
// that names a version, if it is from an earlier publishing session, where the number meant another
// segment; for one without directives, if it is not the newest version; and for a delta update
// without a number, if any newer version has arrived.
func (n *versionTable) isOutdated(q *request.Target, o *cache.Object) bool {
	s := n.slot(q.Path).Load()
	if s == nil || s.id != q.Path {
		return false
	}
	if q.Query == "" {
		newest := s.newestReach() // once: each playlist hit comes here
		return s.report.next > newest.Next || newest != schedule.Reach{} && o.Version() != newest.Version()
	}
	now := q.Time()
	since := s.restarted
	if !q.Blocking {
		for k := range s.kinds {
			if at := s.kinds[k][0].seen; at.After(since) {
				since = at
			}
		}
	}
	return !since.IsZero() && o.Age(now) > now.Sub(since)
}

// storeDelay is how long it may take until a recorded version is stored.
const storeDelay = 100 * time.Millisecond

// substituteFor returns the number for a copy that is served because upstream, asked at that time,
// lacks the newest version. It is 0 if that version arrived after the request: upstream may have it
// by now.
func (n *versionTable) substituteFor(id string, r schedule.Reach, asked time.Time) uint16 {
	s := n.slot(id).Load()
	if s == nil || s.id != id {
		return 0
	}
	for k := range s.kinds {
		if top := &s.kinds[k][0]; r.Before(top.reach) && top.seen.After(asked) {
			return 0
		}
	}
	if last := s.newestReach(); r.Before(last) {
		return last.Absence()
	}
	return 0
}

// isSubstitute reports whether the cached response with that number is the best there is: a copy
// that stands in for a version which upstream lacks, or something that is no playlist.
func (n *versionTable) isSubstitute(id string, version uint16) bool {
	if version == 0 {
		return true
	}
	s := n.slot(id).Load()
	return s != nil && s.id == id && version == s.newestReach().Absence()
}

// newestReach returns how far the newest version goes, whichever kind it is.
func (s *renditionVersions) newestReach() (last schedule.Reach) {
	for k := range s.kinds {
		if r := s.kinds[k][0].reach; last.Before(r) {
			last = r
		}
	}
	return last
}

// newestVersion returns the number of the newest version that was served here; 0: none is known. A
// request without directives notes it at the start: while it waits, a newer version may arrive for
// a blocking request or a delta update, and viewers who have seen that must not get the older one.
func (n *versionTable) newestVersion(path string) uint16 {
	s := n.slot(path).Load()
	if s == nil || s.id != path {
		return 0
	}
	return s.newestReach().Version()
}

// newerReported reports whether a newer version is reported than has arrived.
func (s *renditionVersions) newerReported() bool { return s.report.next > s.newestReach().Next }

// addReport records a report. It replaces no other rendition in the table.
func (n *versionTable) addReport(id string, r renditionReport) {
	if len(id) > maxIDBytes {
		return
	}
	slot := n.slot(id)
	for {
		was := slot.Load()
		now := &renditionVersions{id: id}
		switch {
		case was != nil && was.id != id:
			return
		case was != nil:
			*now = *was
		}
		if r.next <= max(now.report.next, now.newestReach().Next) {
			return
		}
		now.report = r
		if slot.CompareAndSwap(was, now) {
			return
		}
	}
}

// removeReport removes a report up to next, after that version could not be fetched.
func (n *versionTable) removeReport(id string, next uint64) {
	slot := n.slot(id)
	for {
		was := slot.Load()
		if was == nil || was.id != id || was.report.next != next {
			return
		}
		now := *was
		now.report = renditionReport{}
		if slot.CompareAndSwap(was, &now) {
			return
		}
	}
}
