package pair_test

import (
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
)

// The preferred encoder returns from an outage with one long segment, and dies just before it goes on air again. The
// channel waits for it no longer than for any other.
func TestALongSegmentOfAStandbyDoesNotDelayAFailover(t *testing.T) {
	for _, after := range []int{0, 1} { // segments of the usual length
		alone(t, origin.Channel{Encoders: []string{"a", "b"}, ReturnAfter: time.Duration(after+1) * target}, func(w *world) {
			a := ts.push(w, "c@a", 0, w.a)
			time.Sleep(2700 * time.Millisecond)
			ts.push(w, "c@b", 1, w.a)
			time.Sleep(9400 * time.Millisecond)
			a.stop()
			time.Sleep(7900 * time.Millisecond)
			viewers := ts.watch(w, w.a)
			w.outage(a.feed, 20)
			for range after {
				time.Sleep(target)
				_ = a.feed.Step(w.Context())
			}
			time.Sleep(20 * time.Second)
			is(t, "on air", w.a.onAir(), "b")
			for _, v := range viewers {
				v.mu.Lock()
				if v.longest > target+target/2 {
					t.Errorf("the playlist stood still for %v", v.longest)
				}
				v.mu.Unlock()
			}
		})
	}
}

// A standby whose segments are often longer than the channel's is healthy all the same.
func TestAStandbyWithLongSegmentsIsHealthy(t *testing.T) {
	tier.Long(t)
	for _, units := range [][]int{{15}, {15, 15, 2}, {15, 5}} {
		alone(t, origin.Channel{}, func(w *world) {
			ts.push(w, "c@a", 0, w.a)
			time.Sleep(2700 * time.Millisecond)
			b := ts.push(w, "c@b", 1, w.a)
			b.stop()
			for i := range 12 {
				n := units[i%len(units)]
				time.Sleep(time.Duration(n) * bench.Unit)
				if i > 2 {
					is(t, "healthy encoders", w.a.metric("weir_origin_encoder_healthy"), 2)
				}
				w.outage(b.feed, n)
			}
		})
	}
}
