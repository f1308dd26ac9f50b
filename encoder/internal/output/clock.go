package output

import (
	"time"

	"weir/encoder/internal/fragment"
	"weir/internal/protocol/seam"
)

const (
	// settling is for how long a stream keeps its dates, while its input's clock gets over the burst at the start.
	settling = 10 * time.Second
	// minDrift is the least that a stream's dates move by.
	minDrift = 100 * time.Millisecond
)

// An inputClock keeps a stream's dates at their distance from those of its input, whose clock drifts.
type inputClock struct {
	zero     func() time.Time // see [Stream.FollowClock]; nil: the stream follows no clock
	began    time.Time
	followed time.Time     // the date of time 0 by that clock, as far as the stream has followed it
	moved    time.Duration // how far that is from where it began
	newest   time.Time     // that date as it was at the last cut; zero: the stream is settling
}

// FollowClock has the stream's dates follow the clock of its input, and the origins' too. zero returns the date that
// Begin would get now. It is called before the first Write.
func (s *Stream) FollowClock(zero func() time.Time) {
	s.o.mu.Lock()
	defer s.o.mu.Unlock()
	s.clock.zero, s.clock.began = zero, time.Now()
}

// follow returns what to add to the stream's dates after a segment of that duration. They move no faster than an origin's
// can, so that the encoder knows when those are far ahead.
func (k *inputClock) follow(segment time.Duration) time.Duration {
	if k.zero == nil || time.Since(k.began) < settling {
		return 0
	}
	k.newest = k.zero().Round(0).Add(-fragment.Zero) // by the wall clock, which may have been set
	drift := k.newest.Sub(k.followed)
	if drift.Abs() < minDrift {
		return 0
	}
	step := seam.Limit(drift, segment)
	k.followed, k.moved = k.followed.Add(step), k.moved+step
	return step
}

// date returns when a time of the stream was by the input's clock.
func (k *inputClock) date(at time.Duration) time.Time {
	switch {
	case k.zero == nil:
		return time.Time{}
	case k.newest.IsZero():
		return k.followed.Add(at)
	}
	return k.newest.Add(at)
}
