package crowd

import (
	"testing"
	"time"
)

// An operator decides by these times: none may be off by more than a sixtieth.
func TestTimesAreTold(t *testing.T) {
	var even, odd times
	for us := 1; us <= 100_000; us++ {
		if d := time.Duration(us) * time.Microsecond; us%2 == 0 {
			even.add(d)
		} else {
			odd.add(d)
		}
	}
	even.merge(odd)
	if n := even.count(); n != 100_000 {
		t.Errorf("%d are counted", n)
	}
	for part, want := range map[float64]time.Duration{0: time.Microsecond, 0.0005: 51 * time.Microsecond, 0.5: 50 * time.Millisecond, 0.99: 99 * time.Millisecond} {
		if got := even.at(part); got > want || got < want-want/60 {
			t.Errorf("%v of all took %s, want %s", part, got, want)
		}
	}
	if got := times(nil).at(0.5); got != 0 {
		t.Error(got)
	}
}

// A watcher who waits a second for one response has lost ten requests' time, not one's.
func TestAStallCountsForAllRequestsThatWereDue(t *testing.T) {
	var all times
	for range 5 {
		all.addSteady(time.Millisecond, 100*time.Millisecond)
	}
	all.addSteady(time.Second, 100*time.Millisecond)
	if s := all.spread(); s.Count != 15 || s.P50.Round(10*time.Millisecond) != 300*time.Millisecond || s.Max.Round(100*time.Millisecond) != time.Second {
		t.Errorf("%d: %s", s.Count, s)
	}
}
