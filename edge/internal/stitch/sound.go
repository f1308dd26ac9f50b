package stitch

import (
	"time"

	"weir/playlist"
)

// Renditions change origins one after the other, and their segments do not begin at the same moment. So each by itself
// might resume with another segment. hls.js begins the new timeline with the pictures. If the sound begins a segment
// later, the end of its playlist lies behind the position where a low-latency player loads, and that loads no more sound.

// A resumption is where a rendition with parts went on with another publishing.
type resumption struct {
	date  time.Time // of the segment, at the origin
	at    time.Time // when; zero: it has not
	sound bool
}

// followTargets is for how many target durations other renditions follow a resumption.
const followTargets = 3

// isSound reports whether a playlist has parts, and all are independent. A media playlist has no other sign of its codecs.
func (l numbered) isSound() (is bool) {
	for n := l.First(); l.at(n) != nil; n++ {
		for _, p := range l.at(n).Parts {
			if !p.Independent {
				return false
			}
			is = true
		}
	}
	return is
}

// inStep returns upstream's segment with which to resume in place of from, if other renditions have resumed already: an
// earlier one for sound, though none before least, and a later one for pictures. That may be the next to come.
func (s *seam) inStep(from, least uint64, others []resumption) uint64 {
	if s.up.PartTarget == 0 || s.up.publishing == s.was.publishing {
		return from
	}
	sound := s.up.isSound()
	for _, other := range others {
		switch n := s.nearest(other.date, least); {
		case sound && !other.sound:
			from = min(from, n)
		case !sound && other.sound:
			from = max(from, n)
		}
	}
	return from
}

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
