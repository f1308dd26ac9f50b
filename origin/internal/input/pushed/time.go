package pushed

import "time"

// Continuity is how far, in media time, a segment may begin from the end of the one before it
// and still be taken for its continuation, if nothing else proves that it is.
const Continuity = 150 * time.Millisecond

// ClockWrap is the time after which the clock of a transport stream wraps around.
const ClockWrap = time.Duration(1<<33) * time.Second / 90000

// TimeDifference returns a-b for two media times; ts: they wrap around, and the shorter way counts.
func TimeDifference(a, b time.Duration, ts bool) time.Duration {
	d := a - b
	if ts {
		d %= ClockWrap
		switch {
		case d > ClockWrap/2:
			d -= ClockWrap
		case d < -ClockWrap/2:
			d += ClockWrap
		}
	}
	return d
}
