package mpd

import (
	"testing"

	"weir/internal/cmaf"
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
