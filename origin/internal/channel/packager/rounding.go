package packager

import (
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/sequence"
)

// Dates are the sum of listed durations, which are rounded. Half a microsecond for each segment would put the audio's dates
// seconds from the video's within a year. So a segment is now and then listed a millisecond longer or shorter.

const (
	// maxRounding is by how much a segment may begin off the listed end of the one before, if that comes from rounding.
	maxRounding = 3 * time.Millisecond
	// roundingStep is what one segment makes up for.
	roundingStep = time.Millisecond
)

// noteRounding adds by how much the last segment was listed too short, given the media time at which the next one begins.
func (k *mediaClock) noteRounding(start time.Duration) {
	if off := start - k.expectedStart; k.timed && off.Abs() < maxRounding {
		k.unlisted += off
	}
}

// makeUp returns what to add to the duration of the next segment. A segment with parts has it in the last of those that
// viewers do not know yet, which makeUp changes.
func (r *Rendition) makeUp(lasts time.Duration, unseen []live.Part) time.Duration {
	by := max(-roundingStep, min(roundingStep, r.unlisted.Truncate(roundingStep)))
	if by == 0 || lasts <= maxRounding || sequence.Seconds(lasts+by) != sequence.Seconds(lasts) {
		return 0
	}
	if n := len(unseen); n > 0 {
		last := &unseen[n-1]
		if last.Duration <= maxRounding || last.Duration+by > r.rule.Part {
			return 0
		}
		last.Duration += by
	}
	return by
}
