package recording

import (
	"testing"
	"time"
)

// An origin stops in order just after it has listed very short gaps, and its successor is killed before it has reserved
// numbers. The next one must not skip so many that viewers lose their window.
func TestShortGapsDoNotSpeedUpTheLastReservation(t *testing.T) {
	now := time.Now()
	if got := LastReservation(7, 4*time.Millisecond, now).Ceiling(now.Add(10 * time.Second)); got != 7+200 {
		t.Errorf("%d numbers are skipped after ten seconds", got-7)
	}
}
