package loop

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestEveryTicksUntilTheContextIsDoneOrTheLoopBreaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		start := time.Now()
		var got []time.Duration
		for now := range Every(ctx, time.Second) {
			got = append(got, now.Sub(start))
		}
		for now := range Every(t.Context(), time.Second) {
			got = append(got, now.Sub(start))
			break
		}
		if want := []time.Duration{time.Second, 2 * time.Second, 3500 * time.Millisecond}; !slices.Equal(got, want) {
			t.Errorf("ticks at %v, want %v", got, want)
		}
	})
}

func TestWakeKeepsOneSignal(t *testing.T) {
	c := make(chan struct{}, 1)
	Wake(c)
	Wake(c)
	if len(c) != 1 {
		t.Errorf("%d signals", len(c))
	}
}
