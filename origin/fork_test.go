package origin

import (
	"testing"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/live"
)

func TestOnlyPartsWithSeparateSoundGetABridge(t *testing.T) {
	f := func(name string, want bool, parts int, idle time.Duration, tracks ...cmaf.Track) {
		t.Helper()
		now := time.Now()
		r := &rendition{rule: &rule{target: 2, part: time.Second / 2}, tracks: tracks, last: now.Add(-idle), newest: &live.Version{},
			log: []*live.Segment{{Duration: 2 * time.Second, Parts: make([]live.Part, parts)}}}
		sp := &splice{from: &source{in: &channel{pub: &publication{renditions: renditions{r}}}}, tracks: []*track{{from: r, to: r}}}
		if got := sp.pace(now).Segment > 0; got != want {
			t.Errorf("%s: has a pace: %v, want %v", name, got, want)
		}
	}
	pictures, sound := cmaf.Track{Kind: cmaf.Video}, cmaf.Track{Kind: cmaf.Audio}
	f("pictures", true, 4, 0, pictures)
	f("radio", true, 4, 0, sound)
	f("muxed", false, 4, 0, pictures, sound)
	f("whole segments", false, 0, 0, pictures)
	f("stalled", false, 4, 2*time.Second, pictures)
}
