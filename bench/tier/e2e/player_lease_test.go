package e2e

import (
	"fmt"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// passSeconds returns a script that advances the page's wall clock as standby does, in which no timer runs.
func passSeconds(n int) string {
	return fmt.Sprintf(`((now) => !!(Date.now = () => now() + %d))(Date.now)`, 1000*n)
}

// After a long pause or standby, a viewer continues where they were, and their former edge's address gets no token.
func TestAPausedTitleResumesAtTheFirstAddress(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none")
	h.addTone("tone", 90)
	withEachEngine(t, h, func(t *testing.T, engine string, open func(string, ...*gate) spectator) {
		first, a, b, c := newGate(t, h.edges[0]), newGate(t, h.edges[0]), newGate(t, h.edges[0]), newGate(t, h.edges[0])
		first.on(startingPath, a.takeOver)
		s := open("/embed/vod/tone", first, a, b, c)
		playsAt := func(g *gate) {
			t.Helper()
			s.Holds(fmt.Sprintf("%s.edge === %q", thePlayback, g.url))
			s.playsOn(20)
		}
		playsAt(a)
		first.on(startingPath, b.takeOver)

		// A title that plays from its buffer keeps its edge.
		for range 5 {
			s.Holds(passSeconds(15))
			time.Sleep(2 * time.Second)
		}
		playsAt(a)

		// move wakes the player with a script, which returns the position at which it has to continue.
		move := func(from, to *gate, wake string) {
			t.Helper()
			s.Holds(`!void ` + theVideo + `.pause()`)
			time.Sleep(2 * time.Second) // for the buffer to fill
			first.on(startingPath, to.takeOver)
			from.on("", sendText("welcome"))
			before := len(from.asked(h.token))
			position := chromium.Await[float64](s.Page, passSeconds(61)+` && (async (v) => {`+wake+`})(`+theVideo+`)`)
			playsAt(to)
			s.Holds(fmt.Sprintf(`Math.abs(%s.played.start(0) - %v) < 2`, theVideo, position))
			if leaks := from.asked(h.token)[before:]; len(leaks) > 0 && engine != "native" { // which the page cannot hold back
				t.Errorf("the stranger was asked for %v", leaks)
			}
		}
		move(a, b, `await new Promise((done) => setTimeout(done, 1000)); v.play().catch(() => {}); return v.currentTime`)
		// With its buffer gone, the engine makes a request before any timer has run.
		move(b, c, thePlayback+`.hls.value?.trigger('hlsBufferFlushing', {startOffset: 0, endOffset: Infinity, type: null});
			v.currentTime = 70; v.play().catch(() => {}); return 70`)
	})
}
