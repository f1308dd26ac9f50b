package transmux

import (
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/format/mpegts"
)

// second is in the ticks of MPEG-TS, in which this package counts.
const second = 90000

func duration(ticks int64) time.Duration { return scaled(ticks, second) }

// scaled converts a time in a timescale, without overflow.
func scaled(n, scale int64) time.Duration {
	return time.Duration(n/scale)*time.Second + time.Duration(n%scale*int64(time.Second)/scale)
}

// Steps from one frame to the next beyond which the timestamps have jumped, or the source was interrupted.
const (
	maxGap    = 3 * second / 2 // a frame that lasts longer would make its segment too long
	maxBack   = second         // up to this, frames are squeezed together
	maxOutage = 60 * second    // beyond this, it was no outage
)

// maxSkew is how far apart the first timestamps of two tracks may be if they have the same clock.
const maxSkew = 8 * second

// A timeline converts the timestamps of the leading track to media time, which never wraps and never jumps.
type timeline struct {
	offset   int64 // media time less timestamp, modulo 2^33
	anchored bool  // the offset is set
	begun    bool  // the leading track has had a frame
	newest   int64 // media time of its newest frame
	step     int64 // to that from the one before
	era      int   // counts the jumps
	eraStart int64 // media time of the first frame after the last
}

// anchor sets the offset by the first timestamp of any track.
func (t *timeline) anchor(timestamp int64, isMediaTime bool) {
	if t.anchored {
		return
	}
	t.anchored, t.newest = true, int64(fragment.Zero/time.Second)*second
	t.offset = t.newest - timestamp
	if isMediaTime {
		t.offset, t.newest = 0, max(timestamp, maxSkew)
	}
}

// time returns the media time of a timestamp under an offset.
func (t *timeline) time(timestamp, offset int64) int64 {
	return t.newest + mpegts.Since(timestamp+offset, t.newest)
}

// usual returns how long a frame lasts whose successor does not show it.
func (t *timeline) usual() int64 {
	if t.step == 0 || t.step > maxGap {
		return second / 25
	}
	return t.step
}

// isGap reports whether a step is too long for one frame. Some radio channels send a frame every few seconds.
func (t *timeline) isGap(step int64) bool { return step > maxGap && step > 3*t.step }

// place returns the media time of the leading track's next frame. After a jump it follows the one before at once.
func (t *timeline) place(timestamp int64) (at int64, jumped bool) {
	at = t.time(timestamp, t.offset)
	step := at - t.newest
	switch {
	case !t.begun && abs(step) <= maxSkew:
	case !t.begun, step < -maxBack, t.isGap(step):
		next := t.newest + t.usual()
		t.offset += next - at
		t.era++
		at, t.eraStart, jumped = next, next, t.begun
		if step > 0 && step < 10*second {
			t.step = step
		}
	case step <= 0:
		at = t.newest + 1
	default:
		t.step = step
	}
	t.begun, t.newest = true, at
	return at, jumped
}

func abs(n int64) int64 { return max(n, -n) }
