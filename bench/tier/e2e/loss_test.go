package e2e

import (
	"testing"
	"time"

	"weir/bench/tier"
)

// The encoder is killed without a word and started again, names and numbers
// from zero: players that decode every frame and stop at any error go on, and
// no playlist breaks a rule.
func TestPlayersGoOnWhenTheEncoderRestarts(t *testing.T) {
	story(t, tier.Origin)
	tier.Need(t, "ffmpeg", "mpv")
	for _, c := range []struct{ kind, connections string }{{transport, persistent}, {fmp4, separate}} {
		t.Run(c.kind, func(t *testing.T) {
			h := build(t, 2)
			encoder := h.encode(t, "live", c.kind, c.connections)
			h.eventually(15*time.Second, "the channel", func() error { _, err := h.get(h.url(0, "live")); return err })
			w := watch(t, h.origin+"/live/live/index.m3u8", h.url(0, "live"), h.url(1, "live"))
			for edge := range h.edges {
				awaitListed(t, h.rendition(edge, "live", "360p"), 3)
			}
			const length = 16 * time.Second // five segments of the first run, three of the second
			watchWith := map[string]func(*testing.T, string, time.Duration) *process{transport: ffmpegEndures, fmp4: ffmpegPlays}[c.kind]
			ff, mpv := watchWith(t, h.url(0, "live"), length), mpvPlays(t, h.url(1, "live"), length)
			awaitFurther(t, h.origin+"/live/live/360p/index.m3u8", 2)
			encoder.kill()
			time.Sleep(time.Second) // the outage
			h.encode(t, "live", c.kind, c.connections)
			plays(t, ff, 90*time.Second, false)
			plays(t, mpv, 90*time.Second, false)
			h.awaitCount(t, "origin", "weir_origin_discontinuities_total", 1)
			w.verdict(t)
		})
	}
}

// A node is told to stop while viewers play: it says so, finishes what it is
// doing and exits with 0.
func TestNodesDrainOnSIGTERM(t *testing.T) {
	story(t, tier.Edge)
	tier.Need(t, "ffmpeg")
	h := build(t, 2)
	h.encode(t, "live", fmp4, persistent)
	for edge := range h.edges {
		awaitListed(t, h.rendition(edge, "live", "360p"), 3)
	}
	player := ffmpegReports(t, h.url(1, "live"), 10*time.Second)
	awaitPlayed(t, player, time.Second)
	if code := h.nodes["e1"].end(20 * time.Second); code != 0 {
		t.Errorf("the edge exited with %d", code)
	}
	plays(t, player, 40*time.Second, false)
	if code := h.nodes["origin"].end(20 * time.Second); code != 0 {
		t.Errorf("the origin exited with %d", code)
	}
}
