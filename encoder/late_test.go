package encoder

import (
	"testing"
	"time"
)

// A restart of weir during a premiere does not show its viewers the beginning again, and one after it does not repeat it.
func TestAFilmGoesOnByTheClockAfterARestart(t *testing.T) {
	t.Parallel()
	const length = 300
	film := flash(t, "film.mp4", length, 1, 50)
	for _, late := range []time.Duration{(length - 10) * time.Second, time.Hour} {
		h := newHouse(t)
		c := h.channel(film, "copy")
		c.Start = time.Now().Add(-late)
		h.set(c)
		h.until("the film is over", func() bool {
			s, _ := h.e.Status("c")
			return s.State == Ended
		})
		if s, _ := h.e.Status("c"); s.Restarts > 0 || late < time.Hour && len(h.media("180p").Segments) == 0 {
			t.Errorf("%v late: %+v", late, s)
		}
	}
}
