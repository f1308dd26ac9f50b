package encoder

import (
	"errors"
	"log/slog"
	"testing"
	"time"
)

// A source that is down is asked less and less often. One that ran well for a while is reopened at once again.
func TestTheBackoffOfAnInputGrowsAndResets(t *testing.T) {
	var wait time.Duration
	f := func(lasted time.Duration, seconds float64) {
		t.Helper()
		wait = nextBackoff(wait, lasted)
		if wait.Seconds() != seconds {
			t.Errorf("%v, want %vs", wait, seconds)
		}
	}
	for _, seconds := range []float64{0.5, 1, 2, 4, 8, 10, 10} {
		f(time.Second, seconds)
	}
	f(29*time.Second, 10)
	f(31*time.Second, 0.5)
	f(time.Second, 1)
}

// An encoder that fails after half a minute on air is restarted on the same input, whatever failed before.
func TestTheBackoffOfAnEncoderResets(t *testing.T) {
	f := func(onAir time.Duration, skipped bool) {
		t.Helper()
		s := &source{feed: &feed{}, fails: 5}
		c := &channel{sources: []*source{s}, log: slog.New(slog.DiscardHandler)}
		c.runEnded(&run{feed: s.feed, onAir: time.Now().Add(-onAir), ended: make(chan struct{})}, errors.New("crashed"))
		if got := c.isBackingOff(0, s.failed); got != skipped {
			t.Errorf("after %v on air the input is skipped: %v", onAir, got)
		}
	}
	f(time.Second, true)
	f(31*time.Second, false)
}
