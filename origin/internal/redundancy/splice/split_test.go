package splice

import (
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/ingest"
	"weir/origin/internal/redundancy/pair"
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

// The loser of a split has the winner's epoch already. Its playlists name its own until they join: edges tell the two
// origins apart by it, and the preload hint names the next segment by it.
func TestAForkPublishesInItsOwnEpoch(t *testing.T) {
	now := time.Now()
	pub := published(t, pair.Segment{Duration: 2 * time.Second, Date: now})
	in := published(t, pair.Segment{Duration: 2 * time.Second, Date: now.Add(2 * time.Second)})
	to, winners := pub.Renditions()[0], pub.Rule().Epoch
	sw := &Switcher{Pub: pub, Finishing: &Splice{
		from: &Source{In: &ingest.Channel{Pub: in}}, tracks: []*track{{from: in.Renditions()[0], to: to, next: 1}},
		fork: &fork{epoch: "loser", open: map[string]uint64{"r": 2}, bridge: &pair.Bridge{}},
	}}
	sw.flowFork(now)
	v := to.View.Live.Latest()
	if last := v.Window[len(v.Window)-1]; last.Number != 2 || last.Epoch != "loser" || v.Epoch != "loser" {
		t.Errorf("segment %d has the epoch %q, and its playlist %q; want 2 and the loser's for both", last.Number, last.Epoch, v.Epoch)
	}
	if got := pub.Rule().Epoch; got != winners {
		t.Errorf("the channel has the epoch %q, want the winner's, %q", got, winners)
	}
}
