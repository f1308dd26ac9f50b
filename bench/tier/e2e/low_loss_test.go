package e2e

import (
	"math"
	"testing"
	"time"

	"weir/bench/tier"
)

// recovers bounds how late a viewer is some seconds after something died.
const recovers = 2.0

// A viewer plays in low latency through an edge; another edge, which owns half of what it
// plays, is killed. The viewer plays on and is as close to live as before. Then the encoder is
// killed and started again: the viewer goes on from there, and is close to live again.
func TestLowLatencyOutlivesEdgeAndEncoder(t *testing.T) {
	story(t, tier.Players, tier.App, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := build(t, 3)
	encoder := h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 4)
	b := open(t, h.lowPage(t, "live", h.edges[0])+"/?engine=hls")
	b.firstFrame(20 * time.Second)
	p := b.advance(lasting(2*time.Second, 6*time.Second), 30*time.Second)
	tier.AtMost(t, "while all is well: stalls", p.Stalls, 0)
	tier.AtMost(t, "while all is well: latency, s", p.latency(), recovers)

	before := p
	h.nodes["e2"].kill()
	h.nodes["e3"].kill() // whoever owned what: now it is the viewer's own edge
	p = b.advance(lasting(5*time.Second, 8*time.Second), 30*time.Second)
	tier.AtMost(t, "after the edges' death: stalls", p.Stalls-before.Stalls, 1)
	tier.AtMost(t, "after the edges' death: latency, s", b.freshAgain(), recovers)
	if p.Moves > 0 || p.Recoveries > 0 {
		t.Fatalf("after the edges' death at %.0f ms: %d moves, %d recoveries, errors %q", before.Now, p.Moves, p.Recoveries, p.Errors)
	}

	before = b.playback()
	encoder.kill()
	time.Sleep(time.Second) // the outage
	h.encodeLow(t, "live", "0.333")
	p = b.advance(8*time.Second, 40*time.Second)
	tier.AtMost(t, "after the encoder's restart: latency, s", b.freshAgain(), recovers)
	b.screenshot("after-encoder-restart")
	t.Logf("the encoder died at %.0f ms and was started again: %d stalls, errors %q", before.Now, p.Stalls-before.Stalls, p.Errors)
	if p.Moves > 0 || p.Recoveries > 0 {
		t.Errorf("after the encoder's restart: %d moves, %d recoveries", p.Moves, p.Recoveries)
	}
}

// freshAgain returns the latency. A timed test first gives the player time to catch up: it keeps
// the buffer that a stall has won for up to a minute, and then returns gently.
func (b *browser) freshAgain() (latency float64) {
	b.t.Helper()
	const within = 100 * time.Second
	for end := time.Now().Add(within); ; time.Sleep(100 * time.Millisecond) {
		latency = b.playback().latency()
		if latency <= recovers || !tier.Timed() || time.Now().After(end) {
			return latency
		}
	}
}

// latency is in seconds. It is NaN, which misses every bar, if the page cannot tell.
func (p playback) latency() float64 {
	if p.Latency == nil {
		return math.NaN()
	}
	return *p.Latency
}
