package dvr

import (
	"slices"
	"time"

	"weir/internal/media"
	"weir/origin/internal/output/hls"
)

// A deltaUpdate is what a Playlist Delta Update of a playlist over the past consists of (HLSbis 6.2.5.1):
// a player that has a playlist of hours mostly loads only its end.
// As in a live playlist, discontinuities are never skipped.
type deltaUpdate struct {
	first, before media.Segment // the first segment of the playlist, and the last that is skipped
	all           summary       // of the playlist
	list          []media.Segment
}

// skipBoundary is what a playlist states as CAN-SKIP-UNTIL: "The Skip Boundary MUST be at least six
// times the Target Duration" (HLSbis 4.4.3.8).
func skipBoundary(target int) time.Duration {
	return hls.SkipUntil * time.Duration(target) * time.Second
}

// video.js requests delta updates however old its playlist is, and stops for good when it reaches a segment that was
// skipped while its line was down. Its requests do not tell what it has. So each update covers a short outage, and after a
// longer one a whole playlist repairs the player's list.
const (
	minUnskipped   = time.Minute // what each update lists
	minWholePeriod = 16          // segments from one whole playlist to the next
	maxWholeShare  = 256         // segments that whole playlists add to the average update
)

// isSentWhole reports whether the version of a playlist with so many segments has no delta update.
func isSentWhole(segments int) bool {
	period := minWholePeriod
	for segments > period*maxWholeShare {
		period *= 2
	}
	return segments%period == 0
}

// deltaUpdate returns the last segments of the playlist; nil: this version [isSentWhole], nothing can be skipped,
// or a segment became a gap lately. Players go on listing what is skipped as they know it, and some give up
// where its media are missing: a player that may update a playlist from before that gets all of it.
func (l *list) deltaUpdate(target int) *deltaUpdate {
	x, tail := l.index, l.tail.list
	x.mu.RLock()
	defer x.mu.RUnlock()
	e, _ := l.extent()
	u := &deltaUpdate{}
	u.first, u.all = l.summary()
	most := skipBoundary(max(target, u.all.target))
	if time.Since(x.lost) < most || isSentWhole(u.all.n) {
		return nil
	}
	var behind time.Duration
	for at, i := e.to, len(tail)-1; ; i-- {
		var s media.Segment
		if i >= 0 {
			s = tail[i]
		} else if p, ok := x.pages.listedBefore(at); ok && !p.before(e.from) {
			s, at = x.segment(x.pages.at(p)), p
		} else {
			return nil
		}
		if behind > max(most, minUnskipped, l.tail.unseen) {
			u.before = s
			break
		}
		u.list, behind = append(u.list, s), behind+s.Duration
	}
	slices.Reverse(u.list)
	if skipped := uint64(u.all.n - len(u.list)); u.before.Timeline != u.first.Timeline || u.before.Number-u.first.Number+1 != skipped {
		return nil // there is a discontinuity in between, or numbers are missing, which is one
	}
	return u
}
