package e2e

import (
	"fmt"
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
	tier.Need(t, "ffmpeg")
	bestOfThree(t, func() []string { return outlivesEdgeAndEncoder(t) })
}

// outlivesEdgeAndEncoder is one run, and returns what disturbed the viewer.
func outlivesEdgeAndEncoder(t *testing.T) (missed []string) {
	h := build(t, 3)
	defer h.kill()
	encoder := h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 4)
	b := open(t, h.lowPage(t, "live", h.edges[0])+"/?engine=hls")
	defer b.close()
	b.firstFrame(20 * time.Second)
	p := b.advance(6*time.Second, 30*time.Second)
	if p.Stalls > 0 || p.Latency == nil || *p.Latency > recovers {
		missed = append(missed, fmt.Sprintf("while all was well: %d stalls, latency %.2f s", p.Stalls, deref(p.Latency)))
	}

	before := p
	h.nodes["e2"].kill()
	h.nodes["e3"].kill() // whoever owned what: now it is the viewer's own edge
	p = b.advance(8*time.Second, 30*time.Second)
	missed = append(missed, b.freshAgain("after the edges' death", 15*time.Second)...)
	t.Logf("the edges died at %.0f ms: %d stalls, latency %.2f s before, %.2f s after, errors %q", before.Now, p.Stalls-before.Stalls, deref(before.Latency), deref(b.playback().Latency), p.Errors)
	if p.Stalls-before.Stalls > 1 || p.Moves > 0 || p.Recoveries > 0 {
		missed = append(missed, fmt.Sprintf("after the edges' death: %d stalls, %d moves, %d recoveries", p.Stalls-before.Stalls, p.Moves, p.Recoveries))
	}

	before = b.playback()
	encoder.kill()
	time.Sleep(time.Second)
	defer h.encodeLow(t, "live", "0.333").kill()
	p = b.advance(8*time.Second, 40*time.Second)
	missed = append(missed, b.freshAgain("after the encoder's restart", 25*time.Second)...)
	b.screenshot("after-encoder-restart")
	t.Logf("the encoder died at %.0f ms and was started again: %d stalls, latency %.2f s, errors %q", before.Now, p.Stalls-before.Stalls, deref(b.playback().Latency), p.Errors)
	if p.Moves > 0 || p.Recoveries > 0 {
		missed = append(missed, fmt.Sprintf("after the encoder's restart: %d moves, %d recoveries", p.Moves, p.Recoveries))
	}
	return missed
}

// freshAgain waits until the picture is fresh again, and returns how late it is if it is not:
// hls.js stays further behind after each stall.
func (b *browser) freshAgain(when string, bound time.Duration) (missed []string) {
	b.t.Helper()
	for end := time.Now().Add(bound); ; time.Sleep(100 * time.Millisecond) {
		p := b.playback()
		if p.Latency != nil && *p.Latency <= recovers {
			return nil
		}
		if time.Now().After(end) {
			return []string{fmt.Sprintf("%s: latency %.2f s, %v later: %+v", when, deref(p.Latency), bound, p)}
		}
	}
}
