package backoff_test

import (
	"context"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/backoff"
)

func TestPausesDoubleUpToTheLimitAndNeverOverflow(t *testing.T) {
	var pause time.Duration
	for n, want := range []time.Duration{3, 6, 12, 24, 25, 25} {
		pause = backoff.Next(pause, 3, 25)
		if doubled := backoff.Doubled(n, 3, 25); pause != want || doubled != want {
			t.Errorf("pause %d is %d by Next and %d by Doubled, want %d", n, pause, doubled, want)
		}
	}
	for n := range 200 {
		pause = backoff.Next(pause, time.Hour, math.MaxInt64)
		if doubled := backoff.Doubled(n, time.Hour, math.MaxInt64); doubled != pause {
			t.Fatalf("pause %d is %d by Next and %d by Doubled", n, pause, doubled)
		}
	}
}

func TestJitterTakesOffUpToAFifth(t *testing.T) {
	seen := map[time.Duration]bool{}
	for range 1000 {
		seen[backoff.Jitter(10)] = true
	}
	if len(seen) != 3 || !seen[8] || !seen[9] || !seen[10] || backoff.Jitter(-10) != -10 {
		t.Error(seen)
	}
}

func TestASleepEndsWithItsTimeItsSignalOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		start, wake := time.Now(), make(chan struct{}, 1)
		check := func(got, want bool, at time.Duration) {
			t.Helper()
			if got != want || time.Since(start) != at {
				t.Errorf("%v after %v, want %v after %v", got, time.Since(start), want, at)
			}
		}
		check(backoff.Sleep(ctx, time.Second), true, time.Second)
		wake <- struct{}{}
		check(backoff.SleepOrWake(ctx, time.Hour, wake), true, time.Second)
		check(backoff.Sleep(ctx, time.Hour), false, time.Minute)
		check(backoff.Sleep(ctx, 0), false, time.Minute)
	})
}
