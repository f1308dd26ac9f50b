package origin

import (
	"testing"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/live"
)

func TestOnlyPartsWithSeparateAudioGetABridge(t *testing.T) {
	f := func(name string, want bool, parts int, idle time.Duration, tracks ...cmaf.Track) {
		t.Helper()
		now := time.Now()
		r := &rendition{newest: &live.Version{}}
		r.rule, r.tracks, r.last = &rule{target: 2, part: time.Second / 2}, tracks, now.Add(-idle)
		r.log = []*live.Segment{{Duration: 2 * time.Second, Parts: make([]live.Part, parts)}}
		sp := &splice{from: &source{in: &intake{pub: &publication{renditions: renditions{r}}}}, tracks: []*track{{from: r, to: r}}}
		if got := sp.pace(now).Segment > 0; got != want {
			t.Errorf("%s: has a pace: %v, want %v", name, got, want)
		}
	}
	video, audio := cmaf.Track{Kind: cmaf.Video}, cmaf.Track{Kind: cmaf.Audio}
	f("video", true, 4, 0, video)
	f("radio", true, 4, 0, audio)
	f("muxed", false, 4, 0, video, audio)
	f("whole segments", false, 0, 0, video)
	f("stalled", false, 4, 2*time.Second, video)
}
