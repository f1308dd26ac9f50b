package packager

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/storage/recording"
)

// Whatever is missing on disk, and however often the origin dies before the disk has taken
// anything: what one life uses the next ones do not.
func TestNumbersAfterLostReservationsNeverRepeat(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	start := time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)
	for range 2000 {
		onDisk := recording.Reservation{Until: 1000, At: start, Wait: 5 * time.Second, Pace: time.Duration(1+rng.IntN(3000)) * time.Millisecond}
		now, used := start, uint64(1000)
		for range 4 {
			now = now.Add(time.Duration(rng.IntN(20_000)) * time.Millisecond)
			r := &Rendition{numbering: numbering{next: 1000, numbers: recording.Numbers{Durable: onDisk}}}
			r.leap(now)
			if r.next < used {
				t.Fatalf("%v: %d was used, and the next is %d", onDisk, used-1, r.next)
			}
			now = now.Add(time.Duration(rng.IntN(20_000)) * time.Millisecond)
			used = max(used, r.numbers.Ceiling(now))
		}
	}
}

// A camera's first frames come in a burst, and a stream may change its rate: what is stated
// becomes right by itself, and one odd segment changes nothing.
func TestTheFrameRateFollowsTheSegments(t *testing.T) {
	f := func(seen string, want float64) {
		t.Helper()
		r := &Rendition{}
		for word := range strings.FieldsSeq(seen) {
			var rate float64
			_, _ = fmt.Sscan(word, &rate)
			r.updateFrameRate(rate)
		}
		if r.rate != want {
			t.Errorf("%s: %v, want %v", seen, r.rate, want)
		}
	}
	f("25", 25)
	f("500", 0)
	f("500 25", 25)
	f("500 25 25 500 25", 25)
	f("25 25.01 24.98 50", 25)
	f("25 50 50 50", 50)
	f("50 25 25 50 25 25 50", 50)
	f("50 25 25 25", 25)
	f("240 240 240", 240)
	f("0 30 0 0 0", 30)
}

// What a segment's first key frame shows is what there is at the segment's date, or it is no
// image of it.
func TestAKeyFrameShowsTheBeginningOfItsSegment(t *testing.T) {
	f := func(at time.Duration, timed, want bool) {
		t.Helper()
		u := &pushed.Upload{Probe: pushed.Probe{Format: pushed.TS, Start: time.Minute, Timed: timed, KeyFrames: []cmaf.KeyFrame{{At: time.Minute + at, Length: 188}}}}
		if got := leadingKeyFrame(u).Length > 0; got != want {
			t.Errorf("%v later: %v", at, got)
		}
	}
	f(0, true, true)
	f(80*time.Millisecond, true, true) // behind frames that are shown before it
	f(time.Second, true, false)
	f(0, false, false)
	f(pushed.ClockWrap, true, true)
}
