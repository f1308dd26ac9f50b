package encoder

import (
	"testing"
	"time"
)

func TestThePacerKeepsWhatTheFirstViewerCannotUse(t *testing.T) {
	f := func(gop time.Duration, whole, segmented bool, want time.Duration) {
		t.Helper()
		b := backlog{length: 12 * time.Second}
		for at := gop; at < b.length; at += gop {
			b.cuts = append(b.cuts, at)
		}
		if got := (&headStart{whole: whole}).share(b, segmented); got != want {
			t.Errorf("GOPs of %v, whole %t, segmented %t: %v, want %v", gop, whole, segmented, got, want)
		}
	}
	f(2*time.Second, true, false, 12*time.Second)
	f(2*time.Second, false, false, 6*time.Second+closesSegment)
	f(6*time.Second, false, false, 12*time.Second)
	f(2*time.Second, true, true, 6*time.Second)
	f(6*time.Second, true, true, 6*time.Second+closesSegment)
}
