package encoder

import (
	"testing"
	"testing/synctest"
	"time"
)

// A multicast source drops out for some seconds. Viewers keep its own video as the top rendition, until its GOPs really
// become too long.
func TestAnOutageIsNotALongGOP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, 1)
		s.play(0, "avc1.a", 10*time.Second, true, 0)
		time.Sleep(4 * time.Second)
		s.play(0, "avc1.a", 10*time.Second, true, 0)
		if !s.sources[0].mayCopy(s.Segment) {
			t.Error("the input is encoded after an outage")
		}
		s.play(0, "avc1.a", 5*time.Second, false, 0)
		if s.sources[0].mayCopy(s.Segment) {
			t.Error("a GOP of 5 s is copied")
		}
	})
}
