package stitch

import (
	"time"

	"weir/playlist"
)

// Renditions change origins one after the other, so each by itself might resume with another segment. hls.js begins the
// new timeline with the pictures. If the sound begins a segment later, a low-latency player loads no more of it. If it
// begins a segment earlier, the player loads that segment again and again for three seconds. So the first rendition
// with parts chooses for the whole channel.

// A resumption is where a rendition with parts went on with another publishing.
type resumption struct {
	date time.Time // of the segment, at the origin
	at   time.Time // when; zero: it has not
}

// followTargets is for how many target durations other renditions follow a resumption.
const followTargets = 3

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
