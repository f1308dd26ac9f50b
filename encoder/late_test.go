package encoder

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/encoder/input"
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

// A premiere is not shown again by a restart a week later. A new file on a channel with an old start plays whole.
func TestAFilmStaysOverAfterALateRestart(t *testing.T) {
	const week = 7 * 24 * time.Hour
	path := filepath.Join(t.TempDir(), "film.mp4")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	in, err := input.Parse(path)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	for start, want := range map[time.Time]bool{now: true, now.Add(-week): false} {
		f := &feed{}
		f.in = in
		c := &channel{Channel: Channel{Start: start}, sources: []*source{{feed: f}}}
		c.joinLate(now.Add(week))
		if got := f.began.Load() != nil; got != want {
			t.Errorf("start %v: it follows the clock: %v", start, got)
		}
	}
}
