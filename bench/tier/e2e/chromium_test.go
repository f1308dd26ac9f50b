package e2e

import (
	"fmt"
	"testing"
	"time"

	"weir/bench/tier"
)

// engines are the two ways a browser plays HLS.
var engines = []string{"native", "hls"}

// A viewer opens a token URL in Chromium, natively and with hls.js: the first
// frame is there within two seconds, playback advances and never stalls.
// Then the encoder is killed and started again, and the viewer goes on; then
// the viewer's edge is killed, and the viewer goes on from another.
func TestChromiumPlaysThroughEverything(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	tier.Need(t, "ffmpeg")
	for _, engine := range engines {
		t.Run(engine, func(t *testing.T) {
			h := build(t, 3)
			encoder := h.encode(t, "live", fmp4, persistent)
			h.awaitListed("live", 4) // a channel that has been on for a while
			b := open(t, servePage(t, h.edges, h.path("live"))+"/?engine="+engine)
			tier.AtMost(t, engine+": first frame, s", b.firstFrame(40*time.Second), 2)
			p := b.advance(lasting(2*time.Second, 10*time.Second), 40*time.Second)
			// The page loads a native player anew when it has stalled for long: a recovery, and the second time a move.
			tier.AtMost(t, engine+": stalls, recoveries, moves and errors while all is well", p.Stalls+p.Recoveries+p.Moves+len(p.Errors), 0)
			if engine == "hls" && p.Moves > 0 || len(playerFaults(p.Errors)) > 0 {
				t.Errorf("while all was well: %d moves, errors %q", p.Moves, p.Errors)
			}
			b.screenshot("playing")
			if want := map[string]string{"native": "native", "hls": "hls.js"}[engine]; p.Engine != want {
				t.Errorf("played by %q, want %q", p.Engine, want)
			}
			t.Logf("%s: first frame %.2f s, latency %.2f s, %s, %d frames", p.Engine, deref(p.FirstFrame), deref(p.Latency), p.Rendition, p.Frames)

			before := p
			encoder.kill()
			time.Sleep(time.Second) // the outage
			h.encode(t, "live", fmp4, persistent)
			p = b.advance(15*time.Second, 60*time.Second)
			b.screenshot("after-encoder-restart")
			// Chromium's own player may need the page to load anew; hls.js does not.
			tier.AtMost(t, engine+": recoveries after the encoder's restart", p.Recoveries-before.Recoveries, map[string]int{"native": 1, "hls": 0}[engine])
			tier.AtMost(t, engine+": moves after the encoder's restart", p.Moves-before.Moves, 0)
			if engine == "hls" && p.Moves > 0 {
				t.Errorf("after the encoder's restart: %d moves, %d recoveries, errors %q", p.Moves, p.Recoveries, p.Errors)
			}
			t.Logf("after the encoder's restart: %d stalls, %d recoveries, errors %q", p.Stalls, p.Recoveries, p.Errors)

			var dead int
			for i, e := range h.edges {
				if e == p.Edge {
					dead = i
				}
			}
			h.nodes[[]string{"e1", "e2", "e3"}[dead]].kill()
			eventually(t, 40*time.Second, "the viewer moves", func() error {
				p = b.playback()
				if p.Edge == h.edges[dead] {
					return fmt.Errorf("not yet: %+v", p)
				}
				return nil
			})
			b.advance(time.Second, 40*time.Second) // it may begin anywhere
			p = b.advance(lasting(3*time.Second, 8*time.Second), 40*time.Second)
			b.screenshot("after-edge-loss")
			eventually(t, 10*time.Second, "the page tells a latency", func() error {
				p = b.playback()
				if deref(p.Latency) < 0 {
					return fmt.Errorf("%+v", p)
				}
				return nil
			})
			tier.AtMost(t, engine+": latency after the loss of its edge, s", p.latency(), 25)
			t.Logf("after the loss of its edge: now at %s, %d moves, %d stalls, errors %q", p.Edge, p.Moves, p.Stalls, p.Errors)
		})
	}
}

func deref(p *float64) float64 {
	if p == nil {
		return -1
	}
	return *p
}
