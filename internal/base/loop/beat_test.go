package loop

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitsThatStartApartEndOnOneGrid(t *testing.T) {
	for _, d := range []time.Duration{beat, 900 * time.Millisecond, 5 * time.Second} {
		time.Sleep(7 * time.Millisecond)
		before := time.Since(started)
		wait := ToBeat(d)
		after := time.Since(started)
		if grid := (after + wait).Truncate(beat); grid < before+wait {
			t.Errorf("a wait of %v ends %v after a beat", d, before+wait-grid)
		}
		if (wait - d).Abs() > beat/2 {
			t.Errorf("a wait of %v takes %v", d, wait)
		}
	}
	if wait := ToBeat(beat / 2); wait != beat/2 {
		t.Errorf("a short wait takes %v", wait)
	}
}

func TestALoopOnTheBeatKeepsItsIntervalWhileItWorks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var ticks []time.Duration
		for now := range OnBeat(t.Context(), time.Second) {
			ticks = append(ticks, now.Sub(start))
			if len(ticks) == 3 {
				break
			}
			time.Sleep(time.Second / 3)
		}
		if want := []time.Duration{time.Second, 2 * time.Second, 3 * time.Second}; !slices.Equal(ticks, want) {
			t.Errorf("ticks at %v, want %v", ticks, want)
		}
	})
}
