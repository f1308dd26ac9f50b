package splice

import (
	"testing"
	"time"

	"weir/origin/internal/live"
	"weir/origin/internal/packager"
)

// An outage has left a backup's audio with other dates than its video for the same media times. On air they agree,
// since hls.js aligns renditions by their dates.
func TestASpliceGivesRenditionsTheSameDates(t *testing.T) {
	now := time.Now()
	for _, off := range []time.Duration{0, 560 * time.Millisecond, -200 * time.Millisecond, 3 * time.Second} {
		video := live.Segment{Timed: true, Start: time.Minute, Duration: 2 * time.Second, Date: now, Listed: now}
		audio := live.Segment{Timed: true, Start: time.Minute, Duration: 2 * time.Second, Date: now.Add(off), Listed: now}
		sp := &Splice{first: &video, shift: time.Hour}
		from := &packager.Rendition{}
		from.Rule, from.Log = &packager.Rule{Target: 2}, []*live.Segment{&audio}
		sp.connect(from, &packager.Rendition{})
		if apart := audio.Date.Add(sp.tracks[0].shift).Sub(video.Date.Add(sp.shift)); apart != 0 {
			t.Errorf("dates that were %v apart are %v apart on air", off, apart)
		}
	}
}
