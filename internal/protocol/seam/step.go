package seam

import "time"

// A source's clock never runs at quite the speed of the wall clock. So the date of a segment may be a step away from the
// end of the one before (docs/internals/decisions/live-channels.md).

// FarAhead is how far ahead of the clock dates have to be for a new stream to set them back at once, which hides the
// overlap from catch-up. Steps take back a smaller lead.
const FarAhead = time.Minute

const (
	// tolerated is by how much dates may be off without a step. Media do not arrive evenly.
	tolerated = 500 * time.Millisecond
	// gentleStep is shorter than a frame, and makes up for a clock that is 1 % off if segments last 2 s.
	gentleStep = 20 * time.Millisecond
	// From urgent on, each step also takes a third of the excess.
	urgent = 900 * time.Millisecond
	// maxStep keeps the dates of two segments from overlapping by a second (HLSbis 6.2.1).
	maxStep = 900 * time.Millisecond
)

// Step returns what to add to a date that is earlier than it should be by off, or later if off is negative.
func Step(off time.Duration) time.Duration {
	if off.Abs() <= tolerated {
		return 0
	}
	step := min(maxStep, gentleStep+max(0, off.Abs()-urgent)/3).Truncate(time.Millisecond)
	if off < 0 {
		return -step
	}
	return step
}

// Limit returns as much of a step as may follow a segment of that duration, in whole milliseconds. Dates still rise.
func Limit(step, before time.Duration) time.Duration {
	most := min(maxStep, before*2/5)
	return max(-most, min(most, step)).Truncate(time.Millisecond)
}
