package live

import (
	"slices"
	"time"

	"weir/origin/internal/output/hls"
)

const (
	// leadOf is how many segments tell the lead of the dates. One that was late by chance does not count.
	leadOf = 4
	// Lost time is forgotten at one part in forgetRatio. That is faster than a clock drifts, and only some seconds while
	// a viewer watches.
	forgetRatio = 1000
)

// lead returns [media.Live.Lead]; false: none of the newest segments has media.
func (s *Version) lead() (lead time.Duration, known bool) {
	for _, seg := range s.Window[max(0, len(s.Window)-leadOf):] {
		if by := seg.MediaDate().Add(seg.Duration).Sub(seg.Listed); seg.Upload != nil && seg.Timeline == s.lastListed().Timeline && (!known || by > lead) {
			lead, known = by, true
		}
	}
	return lead, known
}

// A slip is the time that a source has lost against the clock. A clock that is only wrong, or drifts, loses none.
type slip struct {
	lost     time.Duration
	lag      time.Duration // of the media dates behind the clock
	timeline uint64        // that has those dates
	at       time.Time     // when they had that lag; zero: never
}

// after returns the slip once a version is published.
func (was slip) after(s *Version) slip {
	lead, known := s.lead()
	if !known {
		return was
	}
	is := slip{lag: max(0, -lead), timeline: s.lastListed().Timeline, at: s.made}
	if was.at.IsZero() {
		return is
	}
	growth := is.lag - was.lag
	if is.timeline != was.timeline { // its dates may be of another clock
		growth = min(0, growth)
	}
	forgotten := is.at.Sub(was.at) / forgetRatio
	is.lost = max(0, was.lost+growth-forgotten)
	return is
}

// unseen returns [media.Live.Unseen]. A player may request a delta update of a playlist that is half as old as the skip
// boundary (HLSbis 6.3.7).
func (s *Version) unseen() (total time.Duration) {
	since := s.made.Add(-hls.SkipUntil * s.TargetDuration() / 2)
	for _, seg := range slices.Backward(s.Log) {
		if seg.Listed.Before(since) {
			break
		}
		total += seg.Duration
	}
	return total
}
