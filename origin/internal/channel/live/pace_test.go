package live

import (
	"testing"
	"time"

	"weir/origin/internal/input/pushed"
)

func TestOnlyASlowSourceLosesTime(t *testing.T) {
	now := time.Now()
	var s slip
	var timeline uint64
	f := func(later, behind time.Duration, media *pushed.Upload, want time.Duration) {
		t.Helper()
		now = now.Add(later)
		s = s.after(&Version{made: now, Window: []*Segment{{Date: now.Add(-behind), Listed: now, Upload: media, Timeline: timeline}}})
		if s.lost != want {
			t.Errorf("%v later and %v behind: %v are lost, want %v", later, behind, s.lost, want)
		}
	}
	media := &pushed.Upload{}
	f(0, time.Minute, media, 0)
	f(time.Second, time.Minute, nil, 0) // a gap tells nothing
	f(time.Second, time.Minute, media, 0)
	f(100*time.Hour, 2*time.Minute, media, 0)
	f(1000*time.Second, 3*time.Minute, media, 59*time.Second)
	f(24*time.Hour, 3*time.Minute, media, 0)
	f(time.Second, -time.Hour, media, 0) // a burst
	f(time.Hour, 0, media, 0)
	timeline++ // another encoder, whose clock is wrong
	f(time.Second, time.Hour, media, 0)
}
