package e2e

import (
	"testing"
	"time"

	"weir/bench/tier"
)

// Players that know nothing of low latency play the same channel: FFmpeg, which stops at the
// first error, and mpv. Meanwhile an auditor reads every version of every playlist at the
// origin and at two edges, with directives and without, and hls-parser in strict mode accepts
// them all.
func TestPlainPlayersIgnoreLowLatency(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg", "mpv")
	h := build(t, 2)
	h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 3)
	w := watchLow(t, h.origin+"/live/live/index.m3u8", h.url(0, "live"), h.url(1, "live"))
	const length = 12 * time.Second // by then the playlists are long enough for delta updates to skip
	players := []*process{
		ffmpegPlays(t, h.url(0, "live"), length),
		mpvPlays(t, h.url(1, "live"), length),
	}
	for i, p := range players {
		plays(t, p, 60*time.Second, i == 0)
	}
	w.verdict(t)
	if gaps := h.metric("origin", "weir_origin_gaps_total"); gaps > 0 {
		t.Errorf("%v gaps", gaps)
	}
}
