package pair_test

import (
	"testing"
	"time"

	"weir/origin"
)

// halfSegment has a stopped encoder push one more segment, of its first rendition only.
func (w *world) halfSegment(e *encoder) {
	cut := e.feed.Cut(5)
	_, _ = e.feed.Media(w.Context(), 0, cut), e.feed.List(w.Context(), 0, cut, false)
}

// An encoder freezes between two renditions of the segment with which it is to go on air. The other rendition would
// get a gap with a discontinuity, which stops hls.js. The former encoder goes on instead.
func TestAnEncoderThatFreezesAsItGoesOnAirLeavesNoTrace(t *testing.T) {
	for _, place := range []string{"one origin", "two origins", "an origin that stops"} {
		t.Run(place, func(t *testing.T) {
			inPair(t, origin.Channel{Window: time.Minute}, func(w *world) {
				fmp4.push(w, "c@b", 1, w.b)
				time.Sleep(2750 * time.Millisecond)
				a := fmp4.push(w, "c@a", 0, map[bool]*node{true: w.b, false: w.a}[place == "one origin"])
				time.Sleep(9900 * time.Millisecond)
				viewers := fmp4.watch(w, w.b)
				a.stop()
				time.Sleep(100 * time.Millisecond)
				w.halfSegment(a)
				is(t, "switch", w.b.process().Switch("c", "a"), nil)
				time.Sleep(500 * time.Millisecond)
				is(t, "on air", w.b.onAir(), "a")
				if place == "an origin that stops" {
					w.a.process().Leave()
				}
				time.Sleep(8 * time.Second)
				is(t, "on air at the end", w.b.onAir(), "b")
				viewers.saw(0, 0, target+target/2)
			})
		})
	}
}

// The same happens in a failover, when no other encoder is there to wait for. Players switch between renditions by
// number, so the gap that carries the discontinuity is the only one.
func TestARenditionThatMissedATimelineStaysInStep(t *testing.T) {
	alone(t, origin.Channel{Window: time.Minute}, func(w *world) {
		b := fmp4.push(w, "c@b", 1, w.a)
		time.Sleep(2750 * time.Millisecond)
		a := fmp4.push(w, "c@a", 0, w.a)
		time.Sleep(9900 * time.Millisecond)
		a.stop()
		w.quit(b, 2, 1)
		time.Sleep(100 * time.Millisecond)
		w.halfSegment(a)
		fmp4.push(w, "c@b", 2, w.a)
		time.Sleep(9 * time.Second)
		renditions := w.a.stream().Renditions
		is(t, "discontinuities", w.a.count("lo/index.m3u8", "#EXT-X-DISCONTINUITY\n"), 2)
		is(t, "the last number", renditions[1].Last, renditions[0].Last)
	})
}

// The encoder on air restarts while it finishes its last segment before a planned change. The change does not wait
// for the rest of that segment.
func TestAPlannedChangeDoesNotWaitForAnEncoderThatRestarted(t *testing.T) {
	alone(t, origin.Channel{}, func(w *world) {
		b := low.push(w, "c@b", 1, w.a)
		time.Sleep(3700 * time.Millisecond)
		low.push(w, "c@a", 0, w.a)
		time.Sleep(7050 * time.Millisecond)
		viewers := low.watch(w, w.a)
		is(t, "switch", w.a.process().Switch("c", "a"), nil)
		b.stop()
		time.Sleep(550 * time.Millisecond)
		low.push(w, "c@b", 1, w.a)
		time.Sleep(6 * time.Second)
		is(t, "on air", w.a.onAir(), "a")
		viewers.saw(1, 0, target*3/4)
	})
}
