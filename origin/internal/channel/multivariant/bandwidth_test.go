package multivariant

import (
	"math/rand/v2"
	"testing"
	"time"
)

// PL-27: what is stated is true within what validators allow, at every segment of hours of
// an encoder whose rate moves; and it changes so rarely that players are not troubled.
func TestStatedBandwidthIsAccurateAndStable(t *testing.T) {
	const segment = 6 * time.Second
	b := Bandwidth{Target: segment}
	now := time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)
	random := rand.New(rand.NewPCG(1, 2))
	var changes, peakSaid, averageSaid int64
	publish := func(hours float64, mean float64) {
		t.Helper()
		changes = 0
		for range int(hours * float64(time.Hour/segment)) {
			bytes := int64(mean * (0.6 + 0.8*random.Float64()) * segment.Seconds() / 8)
			b.Add(bytes, segment, now)
			now = now.Add(segment)
			peak, average := b.State()
			if peak != peakSaid || average != averageSaid {
				changes++
			}
			peakSaid, averageSaid = peak, average
			isPeak, isAverage := b.Measured()
			if isPeak*100 >= peak*125 || isAverage*100 >= average*110 || average > peak {
				t.Fatalf("stated %d and %d, measured %d and %d", peak, average, isPeak, isAverage)
			}
		}
	}
	publish(0.2, 4e6)
	if changes > 12 {
		t.Errorf("%d changes in the first minutes", changes)
	}
	publish(4, 4e6)
	if changes > 2 {
		t.Errorf("%d changes in hours of the same", changes)
	}
	if peakSaid < 5e6 || peakSaid > 6.2e6 || averageSaid < 3.7e6 || averageSaid > 4.6e6 {
		t.Errorf("stated %d, %d", peakSaid, averageSaid)
	}
	publish(2, 1e6) // the operator turned it down: an hour later it is not promised any more
	if changes > 8 || peakSaid > 1.9e6 || averageSaid > 1.4e6 {
		t.Errorf("%d changes, stated %d, %d", changes, peakSaid, averageSaid)
	}
	publish(1, 8e6)
	if changes > 40 || peakSaid < 9e6 || averageSaid < 7e6 {
		t.Errorf("%d changes, stated %d, %d", changes, peakSaid, averageSaid)
	}
}

// A channel that was silent for a day states what it was measured at when it was not.
func TestBandwidthSurvivesADayWithoutMedia(t *testing.T) {
	b := Bandwidth{Target: 2 * time.Second}
	now := time.Unix(1.8e9, 0)
	b.Add(500_000, 2*time.Second, now)
	before, average := b.State()
	if before != 2_000_000 || average != 2_000_000 {
		t.Errorf("%d, %d", before, average)
	}
	b.Add(500_000, 2*time.Second, now.Add(24*time.Hour))
	if after, _ := b.State(); after != before {
		t.Errorf("%d became %d", before, after)
	}
	// A clock that goes back is none of the encoder's rate.
	b.Add(500_000, 2*time.Second, now)
	if peak, average := b.Measured(); peak != 2_000_000 || average != 2_000_000 {
		t.Errorf("%d, %d", peak, average)
	}
}

// BANDWIDTH covers any run of segments of half to one and a half target durations.
func TestBandwidthIsThePeakOfRuns(t *testing.T) {
	b := Bandwidth{Target: 4 * time.Second}
	add := func(bytes int64, dur time.Duration, peak, average int64) {
		t.Helper()
		b.Add(bytes, dur, time.Unix(1.8e9, 0))
		if isPeak, isAverage := b.Measured(); isPeak != peak || isAverage != average {
			t.Errorf("peak %d, average %d; want %d, %d", isPeak, isAverage, peak, average)
		}
	}
	add(1000, time.Second, 8000, 8000) // too short for a run
	add(3000, time.Second, 16000, 16000)
	add(3000, 2*time.Second, 16000, 14000)
	add(6000, 2*time.Second, 24000, 17333)
	add(1, 2*time.Second, 24000, 13001)
	add(0, 0, 24000, 13001)
	f := func(n, want int64) {
		t.Helper()
		if got := roundUp(n); got != want {
			t.Errorf("roundUp(%d) = %d, want %d", n, got, want)
		}
	}
	f(0, 1)
	f(999, 999)
	f(1000, 1000)
	f(1001, 1010)
	f(123_456, 124_000)
}

// Edges expect little of a still picture whatever is planned, and much as soon as the match begins.
func TestTheRecentRateRisesAtOnceAndFallsWithinTwoMinutes(t *testing.T) {
	const segment = 2 * time.Second
	b := Bandwidth{Target: segment, Planned: 5_000_000}
	now := time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)
	f := func(rate int64, lasts time.Duration) {
		t.Helper()
		for range lasts / segment {
			b.Add(rate/4, segment, now)
			now = now.Add(segment)
		}
		if got := b.Recent(); got != rate {
			t.Errorf("after %v at %d bit/s: %d", lasts, rate, got)
		}
	}
	f(200_000, 10*time.Minute)
	f(5_000_000, segment)
	f(200_000, 2*time.Minute)
}
