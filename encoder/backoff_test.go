package encoder

import (
	"errors"
	"io"
	"log/slog"
	"syscall"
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

// A provider ends each response after 20 s. With a growing backoff, viewers would lose more of the channel each time.
func TestALiveStreamThatIsCutOffNeedsNoBackoff(t *testing.T) {
	now := time.Now()
	live := content{since: now.Add(-20 * time.Second)}
	f := func(what string, c content, err error, want bool) {
		t.Helper()
		x := &feed{shouldBeLive: true, content: c}
		if got := x.wasCutOff(err, now); got != want {
			t.Errorf("%s: %t", what, got)
		}
	}
	f("it ends", live, nil, true)
	f("it ends within a chunk", live, io.ErrUnexpectedEOF, true)
	f("it is reset", live, syscall.ECONNRESET, true)
	f("it stalls", live, errStalled, false)
	f("it had no frame", content{}, nil, false)
	f("it ends at once", content{since: now.Add(-time.Second)}, nil, false)
	f("a clip", content{since: live.since, clip: replayed}, nil, false)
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
