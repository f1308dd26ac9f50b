package pair_test

import (
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin"
)

// Viewers can watch an event that is over at an origin that never saw it.
func TestANewOriginGetsAChannelThatHasEnded(t *testing.T) {
	tier.Unraced(t)
	for by, end := range map[string]func(w *world, e *encoder) error{
		"operator": func(w *world, _ *encoder) error { return w.a.process().End("c") },
		"encoder":  func(w *world, e *encoder) error { return e.feed.End(w.Context()) },
	} {
		t.Run("by the "+by, func(t *testing.T) {
			inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second, EndWithEncoder: by == "encoder"}, func(w *world) {
				w.a.withDisk()
				w.b.withDisk()
				w.a.start()
				paths := []string{"hi/index.m3u8", past(time.Now(), "hi")}
				e := ts.push(w, "c", 0, w.a)
				time.Sleep(91 * time.Second)
				e.stop()
				is(t, "end", end(w, e), nil)
				time.Sleep(10 * time.Second)
				var want []string
				for _, p := range paths {
					_, text := w.a.get("/live/c/" + p)
					want = append(want, text)
					w.a.playsAll(p, "hi")
				}
				state := w.a.stream().State

				w.b.start()
				w.b.awaitReady()
				w.a.kill()
				time.Sleep(2 * time.Second)
				for i, p := range paths {
					_, text := w.b.get("/live/c/" + p)
					has(t, p, text, "#EXT-X-ENDLIST")
					is(t, p, text, want[i])
				}
				is(t, "segments of the DVR", w.b.playsAll(paths[1], "hi"), 45)
				is(t, "state", w.b.stream().State, state)
			})
		})
	}
}
