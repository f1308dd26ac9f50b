package splice

import (
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/spool"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/metrics"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/recording"
)

// An outage has left a backup's audio with other dates than its video for the same media times. On air they agree,
// since hls.js aligns renditions by their dates.
func TestASpliceGivesRenditionsTheSameDates(t *testing.T) {
	now := time.Now()
	for _, off := range []time.Duration{0, 560 * time.Millisecond, -200 * time.Millisecond, 3 * time.Second} {
		video := live.Segment{Timed: true, Start: time.Minute, Duration: 2 * time.Second, Date: now, Listed: now}
		sp := &Splice{first: &video, shift: time.Hour}
		from := published(t, pair.Segment{Timed: true, Start: time.Minute, Duration: 2 * time.Second, Date: now.Add(off)}).Renditions()[0]
		sp.connect(from, &packager.Rendition{})
		if apart := now.Add(off).Add(sp.tracks[0].shift).Sub(video.Date.Add(sp.shift)); apart != 0 {
			t.Errorf("dates that were %v apart are %v apart on air", off, apart)
		}
	}
}

// published returns a publication whose one rendition has a segment, which came x.Age ago.
func published(t *testing.T, x pair.Segment, tracks ...cmaf.Track) *packager.Publication {
	env := &packager.Env{Metrics: metrics.New(metrics.Options{}), NewEpoch: func(time.Time) string { return "e" }}
	pub := packager.New(packager.Options{Name: "c", Env: env, Store: uploads.New(uploads.Limits{}), View: live.New(live.Options{Name: "c"})}, time.Now())
	x.Number, x.Media = 1, spool.NewSlab(spool.SlabOptions{}).NewBuffer([]byte("media"))
	u := &pair.Update{
		Channel:    &pair.ChannelUpdate{ChannelState: recording.ChannelState{Target: 2, First: 1, Part: time.Second / 2}},
		Renditions: []pair.RenditionUpdate{{Name: "r", Segments: []pair.Segment{x}, State: &pair.RenditionState{RenditionState: recording.RenditionState{Tracks: tracks}}}},
	}
	if err := pub.Apply(u, false, func(string) {}, time.Now()); err != nil {
		t.Fatal(err)
	}
	return pub
}
