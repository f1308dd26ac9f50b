package hls

import (
	"testing"
	"time"

	"weir/internal/media"
	"weir/playlist"
)

// An encoder was started anew: hls.js 1.6.2 ends where an update leaves the discontinuity out.
func TestDeltaUpdateNeverSkipsADiscontinuity(t *testing.T) {
	f := func(at int, want bool) {
		t.Helper()
		m := &playlist.Media{TargetDuration: 2, Control: &playlist.Control{CanSkipUntil: 12 * time.Second}}
		for i := range 15 {
			m.Segments = append(m.Segments, playlist.Segment{URI: "x.ts", Duration: 2 * time.Second, Discontinuity: i == at})
		}
		m.Partial = &playlist.Segment{Discontinuity: at == 15}
		for _, ranges := range []bool{false, true} {
			if ok := delta(&media.Listing{Live: &media.Live{Published: time.Now()}}, m, ranges) != nil; ok != want {
				t.Errorf("a discontinuity before segment %d: an update is %v", at, ok)
			}
		}
	}
	f(-1, true) // there is none
	f(1, false)
	f(7, false)
	f(8, true)   // it is told again
	f(15, false) // before the open segment hls.js overlooks it, and its sound waits
}
