package mpd

import (
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
)

// An edge adds the lowest audio to a video's bandwidth. Below the variant's, it would offer media that it then refuses.
func TestVideoAndTheLowestAudioHaveTheBandwidthOfTheVariant(t *testing.T) {
	audio := func(group string, rate int64) *track {
		return &track{kind: cmaf.Audio, about: media.Alternative{Kind: media.Audio, Group: group}, bitRate: rate}
	}
	video := &track{kind: cmaf.Video, variant: media.Variant{Track: "v", Bandwidth: 900_000, Audio: "g"}}
	d := document{tracks: []*track{video, audio("g", 384_000), audio("g", 128_000), audio("other", 64_000)}}
	if got := d.bandwidth(&representation{track: video}); got != 836_000 {
		t.Errorf("got %d, want 836000", got)
	}
}

// Both origins of a pair state the same rate for a span, whichever spans their viewers have requested before.
func TestASpanHasItsOwnAudioRate(t *testing.T) {
	x := newTitle(t, simple(), 20, func(_ *media.Listing, s *media.Segment) {
		s.Size = 500
		if s.Number >= 10 { // silence, then sound
			s.Size = 32_000
		}
	})
	all := x.listings["a"].Segments.(media.Slice)
	span := func(from, to int) string {
		for _, track := range x.Tracks() {
			x.listings[track] = &media.Listing{Track: track, Target: 2 * time.Second, Ended: true, Segments: all[from:to]}
		}
		return x.text(t, Index)
	}
	says(t, span(0, 10), `id="a" bandwidth="2000"`)
	says(t, span(10, 20), `id="a" bandwidth="128000"`)
}

// A recording that has lost a segment still has an MPD.
func TestALostSegmentIsNotMeasured(t *testing.T) {
	x := newTitle(t, simple(), 5, nil)
	x.lost = "e-2.m4s"
	says(t, x.text(t, Index), `id="a" bandwidth=`)
}
