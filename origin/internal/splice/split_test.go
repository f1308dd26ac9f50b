package splice

import (
	"testing"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/ingest"
	"weir/origin/internal/live"
	"weir/origin/internal/pair"
)

func TestOnlyPartsWithSeparateAudioGetABridge(t *testing.T) {
	f := func(name string, want bool, parts int, idle time.Duration, tracks ...cmaf.Track) {
		t.Helper()
		pub := published(t, pair.Segment{Duration: 2 * time.Second, Parts: make([]live.Part, parts), Age: idle}, tracks...)
		r := pub.Renditions()[0]
		sp := &Splice{from: &Source{In: &ingest.Channel{Pub: pub}}, tracks: []*track{{from: r, to: r}}}
		if got := sp.Pace(time.Now()).Segment > 0; got != want {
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
