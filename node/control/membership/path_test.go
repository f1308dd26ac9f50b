package membership

import (
	"testing"
	"time"

	"weir/internal/transport/tunnel"
)

func TestAPathCarriesLowLatencyIfItIsShortOrClean(t *testing.T) {
	const ms = time.Millisecond
	f := func(roundTrip time.Duration, seconds, lossEvery int, tooFar bool) {
		t.Helper()
		var p path
		for i := range seconds {
			p.add([]tunnel.Sample{
				{Service: Peers},
				{Service: Media, RoundTrip: roundTrip, Received: 1 << 20, Lost: (i+1)%lossEvery == 0},
				{Service: Media, RoundTrip: 400 * ms}}) // another origin
		}
		if p.tooFar.Load() != tooFar {
			t.Errorf("%v for %d s, with a loss every %d s: too far: %v", roundTrip, seconds, lossEvery, !tooFar)
		}
	}
	const never = 1 << 30
	f(0, 1, 1, false)
	f(90*ms, 60, 1, false)
	f(200*ms, 5, never, true)
	f(200*ms, 60, never, false)
	f(200*ms, 600, 100, false)
	f(200*ms, 600, 2, true)
	f(300*ms, 600, never, true)
}
