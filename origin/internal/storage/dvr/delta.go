package dvr

import (
	"slices"
	"time"

	"weir/internal/media"
	"weir/origin/internal/output/hls"
)

// A deltaUpdate is what a Playlist Delta Update of a playlist over the past consists of (HLSbis 6.2.5.1):
// a playlist that grows for hours is loaded once, and from then on its end alone.
// As in a live playlist, discontinuities are never skipped.
type deltaUpdate struct {
	first, before media.Segment // the first segment of the playlist, and the last that is skipped
	all           summary       // of the playlist
	list          []media.Segment
}

// skipBoundary is how far from the end segments are listed again: "The Skip Boundary MUST be at least six
// times the Target Duration" (HLSbis 4.4.3.8).
func skipBoundary(target int) time.Duration {
	return hls.SkipUntil * time.Duration(target) * time.Second
}

// deltaUpdate returns the last segments of the playlist; nil: there are none before them that could be skipped,
// or one of those became a gap lately. Players go on listing what is skipped as they know it, and some give up
// where its media are missing: a player that may update a playlist from before that gets all of it.
func (l *list) deltaUpdate(target int) *deltaUpdate {
	x, tail := l.index, l.tail.list
	x.mu.RLock()
	defer x.mu.RUnlock()
	e, _ := l.extent()
	u := &deltaUpdate{}
	u.first, u.all = l.summary()
	most := skipBoundary(max(target, u.all.target))
	if time.Since(x.lost) < most {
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
		if behind > max(most, l.tail.unseen) {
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
