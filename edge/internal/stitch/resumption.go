package stitch

import (
	"time"

	"weir/playlist"
)

// Renditions change origins one after the other, so each by itself might resume with another segment. hls.js begins the
// new timeline with the video. If the audio begins a segment later, a low-latency player loads no more of it. If it
// begins a segment earlier, the player loads that segment again and again for three seconds. So the first rendition
// with parts chooses for the whole channel. One that has meanwhile gone on at the former origin chooses anew.

// A resumption is where a rendition with parts went on with another publishing.
type resumption struct {
	date time.Time // of the segment, at the origin
	at   time.Time // when; zero: it has not
}

// moves reports whether up takes a rendition with parts to another origin's publishing. r may be nil.
func (r *shown) moves(up upstream) bool {
	return r != nil && up.fromOrigin && up.PartTarget > 0 && up.publishing != r.publishing
}

// mayFollow reports whether r has not gone on for long at the former origin: its viewers would see all that twice.
func (r *shown) mayFollow(first resumption) bool { return r.grew.Sub(first.at) <= r.target() }

// trails returns for how long another rendition has gone on at the former origin after r last grew. The time of the
// fetch alone does not tell, since a playlist that stalls is new to the edge when a viewer first asks for it.
func (r *shown) trails(other *shown) time.Duration {
	if other.list.PartTarget == 0 {
		return 0
	}
	return min(other.grew.Sub(r.grew), number(other.list).end().Sub(number(r.list).end()))
}

// isStale reports whether the other renditions went on without this one for long: they must not resume where it stood.
func (s *seam) isStale() bool { return s.others.ahead > s.was.target() }

// nearest returns upstream's segment from n on that begins closest to a date, and is no gap.
func (s *seam) nearest(date time.Time, n uint64) uint64 {
	passed := func(seg *playlist.Segment) bool {
		lasts := seg.Duration
		if seg.URI == "" {
			lasts = s.was.target()
		}
		return seg.Gap || seg.ProgramDateTime.Add(lasts/2).Before(date)
	}
	for s.up.at(n) != nil && passed(s.up.at(n)) {
		n++
	}
	return n
}
