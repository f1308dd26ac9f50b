package packager

import (
	"log/slog"
	"testing"
	"time"

	"weir/internal/base/faultlog"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/metrics"
)

// Whether an encoder lost time, had its clock set or went on is told from media times and
// the wall clock together, not from its numbers: a viewer sees a gap as long as the loss, a
// discontinuity where the clock was set, and nothing where EXTINF is merely imprecise.
func TestHowASegmentFollows(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	f := func(what string, unproven bool, owed, jump, passed time.Duration, how relation, lost time.Duration) {
		t.Helper()
		r := &Rendition{mediaClock: mediaClock{placed: true, timed: true, expectedStart: time.Minute, date: start, unproven: unproven, unlistedLoss: owed}}
		r.rule, r.format = &Rule{Target: 4}, pushed.TS
		s := &sequence.Step{Entry: sequence.Entry{Duration: 4 * time.Second}, Upload: &pushed.Upload{Done: start.Add(passed + 4*time.Second), Probe: pushed.Probe{Format: pushed.TS}}}
		got, n := r.judge(s, &material{start: time.Minute + jump, timed: true})
		if got != how || n != lost {
			t.Errorf("%s: %v, %v; want %v, %v", what, got, n, how, lost)
		}
	}
	const s = time.Second
	f("in a row", false, 0, 0, 0, followsOn, 0)
	f("EXTINF in whole seconds", false, 0, s, s/2, followsOn, 0)
	f("EXTINF in whole seconds, too long", false, 0, -s, 0, followsOn, 0)
	f("the input paused for a segment", false, 0, 4*s, 4*s, followsLoss, 4*s)
	f("the same, and the upload was late", false, 0, 4*s, 7*s, followsLoss, 4*s)
	f("the input paused for three segments", false, 0, 12*s, 12*s, followsNot, 0)
	f("the clock was set forward", false, 0, 12*s, 0, followsNot, 0)
	f("the clock was set back", false, 0, -12*s, 0, followsNot, 0)
	f("a pause, and the clock went on", false, 0, 0, 60*s, followsOn, 0)
	f("a new run that goes on", true, 0, s/10, 0, followsOn, 0)
	f("a new run on the same clock, later", true, 0, 5*s, 6*s, followsLoss, 5*s)
	f("a new run on a clock of its own", true, 0, s, s/4, followsNot, 0)
	f("numbers are missing, and time with them", false, 8*s, 7*s, 0, followsLoss, 7*s)
	f("numbers are missing, but no time", false, 8*s, 0, 0, followsOn, 0)
}

// All renditions change over at the same moment, also those whose own media would go on.
func TestRenditionsJoinANewTimeline(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	r := &Rendition{mediaClock: mediaClock{timeline: 7, date: start}}
	r.rule = &Rule{Target: 4}
	f := func(number uint64, at, lost time.Duration, want bool) {
		t.Helper()
		if got := r.joins(&timeline.Line{Number: number, Date: start.Add(at)}, lost); got != want {
			t.Errorf("timeline %d at %v, %v lost: %v", number, at, lost, got)
		}
	}
	f(7, 0, 0, false)
	f(8, 0, 0, true)
	f(8, time.Second, 0, true)
	f(8, 4*time.Second, 0, false)
	f(8, 4*time.Second, 4*time.Second, true)
	f(8, -time.Minute, 0, true)
}

// Lost time that is too much to list becomes a discontinuity, and that fills places: they are
// reserved as well.
func TestReservationCoversDiscontinuities(t *testing.T) {
	pub := &Publication{status: Status{Lines: timeline.Lines{Opened: true, Latest: timeline.Line{Number: 9}}}}
	r := &Rendition{mediaClock: mediaClock{placed: true, timeline: 3}}
	r.rule = &Rule{Target: 2}
	if n := (&placement{r: pub.Writer(r), how: followsLoss, lost: time.Hour}).numbers(); n != 6 {
		t.Errorf("%d numbers are reserved for 6 places", n)
	}
}

// A rendition that missed a timeline has a place for it, and no date twice, though that timeline
// began ahead of the clock and the one behind it did not.
func TestAMissedTimelineAheadOfTheClockTakesNoDate(t *testing.T) {
	at, log := time.Now(), slog.New(slog.DiscardHandler)
	env := &Env{Metrics: metrics.New(metrics.Options{}), Faults: &faultlog.Log{}, NewEpoch: func(time.Time) string { return "e" }}
	pub := New(Options{Name: "c", Env: env, Log: log, View: live.New(live.Options{Name: "c"})}, at)
	pub.Start(2, at)
	main := pub.Writer(pub.Add("main", "index.m3u8"))
	const number = 7
	date := at.Add(2 * time.Second)
	main.timeline, main.date, main.placed = number, at, true
	pub.status.Lines.Past = []timeline.Line{{Number: number, Date: at}, {Number: number + 1, Date: at.Add(time.Minute)}}
	pub.status.Lines.Latest = timeline.Line{Number: number + 2, Date: date}
	main.seek(&Copy{Segment: &live.Segment{}, Timeline: number + 2, Date: date}, at)
	if missed := main.log[len(main.log)-1]; missed.Timeline != number+1 || !missed.Date.Equal(at) || missed.Duration != 2*time.Second {
		t.Errorf("on timeline %d, %v later, for %v", missed.Timeline-number, missed.Date.Sub(at), missed.Duration)
	}
}
