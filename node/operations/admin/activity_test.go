package admin

import (
	"testing"
	"time"

	"weir/internal/protocol/profile"
)

// Support must neither see a playback of a crashed edge as playing, nor one whose report waits in a queue as ended.
func TestAPlaybackWithoutNewsIsNeitherPlayingNorEnded(t *testing.T) {
	f := func(e profile.Event, silent time.Duration, playing, overdue bool) {
		t.Helper()
		e.Until = time.Now().Add(-silent).UnixMilli()
		if p := (Activity{}).playbackOf(e); p.Playing != playing || p.Overdue != overdue {
			t.Errorf("after %v: %+v", silent, p)
		}
	}
	f(profile.Event{}, 5*time.Minute, true, false)
	f(profile.Event{}, 6*time.Minute, false, true)
	f(profile.Event{Seldom: true}, 35*time.Minute, true, false)
	f(profile.Event{Seldom: true}, 36*time.Minute, false, true)
	f(profile.Event{Ended: true}, 0, false, false)
	f(profile.Event{Ended: true}, time.Hour, false, false)
}
