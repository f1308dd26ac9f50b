package pair_test

import (
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
	"weir/playlist"
)

// The first leader dates an encoder that states no dates. A viewer finds the past at the other origin by the dates of the
// playlist, and not by that origin's clock.
func TestTheDVRGoesByTheDatesOfTheFirstLeader(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	withOtherClocks(t, origin.Channel{DVR: time.Hour}, func(w *world, ahead time.Duration) {
		w.whole("c@a", bench.FeedOptions{TS: true, Undated: true}, w.a)
		time.Sleep(7 * time.Second)
		w.b.startAhead(ahead)
		w.b.awaitReady()
		_, text := w.b.get("/live/c/hi/index.m3u8")
		m, err := playlist.ParseMedia([]byte(text))
		if err != nil {
			w.Fatal(err)
		}
		byClock := time.Now()
		time.Sleep(2 * time.Minute)
		w.b.playsAll(past(m.Segments[len(m.Segments)-1].ProgramDateTime, "hi"), "hi")
		status, _ := w.b.get("/live/c/" + past(byClock, "hi"))
		is(w, "status by its own clock", status, 404)
	})
}
