package steering

import (
	"testing"
	"time"
)

func TestAShareIsCutOnceForWhatTheLoadDoesNotShowYet(t *testing.T) {
	var s Share
	now := time.Unix(1, 0)
	f := func(after time.Duration, used, want int) {
		t.Helper()
		now = now.Add(after)
		s.Follow(now, used)
		if s.Percent != want {
			t.Errorf("%v later at %d %%, the share is %d and not %d", after, used, s.Percent, want)
		}
	}
	f(0, 90, 0) // it has appeared full
	s = Share{}
	f(0, 0, 100)
	f(time.Second, 70, 100)
	f(time.Second, 80, 87)
	f(time.Second, 90, 77)
	f(time.Second, Refusing, 76)
	f(time.Second, 100, 53)
	f(pause, 100, 53) // a gauge tells no fall sooner
	f(2*time.Second, 80, 46)
	f(time.Second, 50, 46)
	f(pause, 50, 64)
	f(pause, 70, 69)
	f(time.Second, 80, 60)
	f(pause, 10, 100)
}
