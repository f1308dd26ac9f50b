package scale

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/report"
)

// misses describes each figure that misses its threshold.
func misses(sections ...report.Section) (all []string) {
	for _, s := range sections {
		for _, f := range s.Figures {
			if f.Missed {
				all = append(all, fmt.Sprintf("%s: %s is %s, and the threshold is %s", s.Title, f.Name, f.Value, f.Bar))
			}
		}
	}
	return all
}

// checkStalls judges only the stalls of a run.
func checkStalls(t *testing.T, r *Result) {
	t.Helper()
	figures := []report.Figure{r.stallsBeforeLosses()}
	for n := range r.Losses {
		figures = append(figures, r.stallsAfterLoss(n)...)
	}
	for _, miss := range misses(report.Section{Title: "Stalls", Figures: figures}) {
		t.Error(miss)
	}
}

// flawless returns a run in which a player stands for a thousand viewers, a thousand of them start at once, and none stalls.
// The first 300 are in the lost zone, where 200 have weir's player.
func flawless(s Scenario, thresholds map[Part]Threshold) *Result {
	s.Thresholds = thresholds
	r := newResult(Deployment{Edges: 311, Party: 1000, Bitrate: 5e6}, s)
	r.scales = []float64{1}
	r.InZone, r.Elsewhere = map[int]bool{}, 700
	for id := range 1000 {
		r.Startups = append(r.Startups, Wait{Player: id, From: time.Duration(id) * 240 * time.Millisecond})
		if id < 300 {
			r.InZone[id] = id < 200
		}
	}
	return r
}

func flawlessMatch() *Result {
	r := flawless(Match(1_000_000, time.Minute), matchThresholds(311))
	r.Subscribers = true
	return r
}

// checkMisses compares the figures of a report that miss their thresholds with parts of their descriptions.
func checkMisses(t *testing.T, r report.Report, want ...string) {
	t.Helper()
	if got := misses(r.Sections...); !slices.EqualFunc(got, want, strings.Contains) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// stall has the players from first up to end stall for some seconds.
func (r *Result) stall(at time.Duration, first, end int, took float64) {
	for id := first; id < end; id++ {
		r.Stalls = append(r.Stalls, Wait{Player: id, From: at, Took: time.Duration(took * 1e9)})
	}
}

func TestStallsBeyondAThresholdFailTheMatch(t *testing.T) {
	const calm, edge, origin, zone = 300 * time.Second, 331 * time.Second, 391 * time.Second, 451 * time.Second
	f := func(at time.Duration, first, end int, took float64, want ...string) {
		t.Helper()
		r := flawlessMatch()
		r.stall(at, first, end, took)
		checkMisses(t, Report(r), want...)
	}
	f(calm, 0, 0, 0)
	f(calm, 0, 1, 0.1, "before any loss", "after the drain")
	f(edge, 0, 4, 6.8)
	f(edge, 0, 5, 6.8, "stalled after the loss of the edge")
	f(edge, 0, 4, 12, "Median", "Longest")
	f(origin, 0, 9, 5)
	f(origin, 0, 10, 0.1, "whom the lost origin stalls")
	f(zone, 300, 306, 5)
	f(zone, 300, 307, 0.1, "in the other zones")
	f(zone, 0, 200, 2.9)
	f(zone, 0, 99, 9)
	f(zone, 0, 101, 3, "own viewers on weir's player")

	// Two hours of a million viewers allow for 1.4 million seconds without video.
	f(zone, 200, 300, 14)
	f(zone, 200, 300, 15, "match of two hours")
	f(zone, 200, 300, 24, "match of two hours", "if start-ups count")
	// What the last 30 s have is taken to go on.
	f(520*time.Second, 200, 201, 6)
	f(520*time.Second, 200, 201, 7, "match of two hours")
}

func TestSlowStartsAndRefusalsFailTheMatch(t *testing.T) {
	slow := func(players int, took time.Duration, want ...string) {
		t.Helper()
		r := flawlessMatch()
		for i := range players {
			r.Startups[i].Took = took
		}
		checkMisses(t, Report(r), want...)
	}
	slow(500, 2*time.Second)
	slow(4, 3*time.Second)
	slow(6, 2010*time.Millisecond, "in the first surge")
	slow(1000, 1500*time.Millisecond)
	slow(1000, 2400*time.Millisecond, "first surge", "until the first loss", "whole run", "if start-ups count")

	refused := func(at time.Duration, party int, want ...string) {
		t.Helper()
		r := flawlessMatch()
		r.Refusals, r.Party = []time.Duration{at}, party
		checkMisses(t, Report(r), want...)
	}
	refused(time.Minute, 1, "refused, before any loss", "refused, until the zone is lost")
	refused(7*time.Minute, 1, "refused, until the zone is lost")
	refused(8*time.Minute, 30)
	refused(8*time.Minute, 31, "refused, after the loss of the zone")
}

func TestACostlyHistoryFailsTheMatch(t *testing.T) {
	f := func(change func(*Result), want ...string) {
		t.Helper()
		r := flawlessMatch()
		r.EdgeUse = []Use{{Alive: 9 * time.Minute, CPU: 1800}, {Alive: 5 * time.Minute, CPU: 500}}
		r.OriginUse = []Use{{Alive: 9 * time.Minute, CPU: 900}, {Alive: 5 * time.Minute, CPU: 105, LastPlaybacks: 4.9}}
		r.History.Edges = []float64{4.9, 4.9}
		r.History.Autoscaled = []float64{0.017, 0.017}
		change(r)
		checkMisses(t, Report(r), want...)
	}
	f(func(*Result) {})
	f(func(r *Result) { r.History.Edges[0] = 5.1 }, "the keeper")
	f(func(r *Result) { r.History.Edges[1] = 5.1 }, "any other edge")
	f(func(r *Result) { r.History.Autoscaled = []float64{0.019, 0.019} }, "an autoscaled edge")
	f(func(r *Result) { r.OriginUse[1].LastPlaybacks = 5.1 }, "an origin")
	f(func(r *Result) { r.History.Shelf = 0.2 }, "the keeper", "any other edge", "an origin")
}

func TestAScaleInFailsIfAViewerOfHLSNoticesIt(t *testing.T) {
	f := func(change func(*Result), want ...string) {
		t.Helper()
		r := flawless(ScaleIn(200_000, time.Minute), nil)
		r.Seconds = make([]Second, r.Length/time.Second)
		r.CDN, r.Line = true, 20e6
		r.Seconds[79] = Second{Playing: 1, Bitrate: r.Bitrate}
		r.Seconds[79].Counts[Delegated] = 1
		change(r)
		checkMisses(t, Report(flawlessMatch(), r), want...)
	}
	f(func(r *Result) { r.Stalls = []Wait{{From: r.Scaling.Stop, Took: time.Second, app: iptvEndless}} })
	f(func(r *Result) { r.Stalls = []Wait{{From: r.Scaling.Stop, Took: tick, app: iptvHLS}} }, "Viewers of HLS who stalled")
	f(func(r *Result) { r.Seconds[115].Counts[FailedAtAutoscaled] = 1 }, "failed at an autoscaled edge")
	f(func(r *Result) { r.Seconds[79].Counts[Delegated] = 0 }, "they sent before the drain")
	f(func(r *Result) { r.Stalls = []Wait{{From: time.Minute, Took: tick}} }, "stalled before the drain")
	f(func(r *Result) { r.Seconds[70] = Second{Playing: 1, Bitrate: 4.7e6} }, "Lowest mean bit rate")
}

func TestAMishapFailsUnlessLoginsAndPlaybackGoOn(t *testing.T) {
	f := func(m Mishap, change func(r *Result, last *Second), want ...string) {
		t.Helper()
		r := flawless(Suffering(m, 200_000, time.Minute), nil)
		r.Seconds = make([]Second, r.Length/time.Second)
		last := &r.Seconds[len(r.Seconds)-1]
		last.Playing, last.Counts[Logins] = float64(r.peak()), 1
		change(r, last)
		checkMisses(t, Report(flawlessMatch(), r), want...)
	}
	stalls := func(r *Result, _ *Second) { r.stall(r.MishapAt, 0, 1, 5) }
	f(Outage, stalls)
	f(DeadDatabase, stalls, "Viewers who stalled")
	f(AllGoHome, func(_ *Result, s *Second) { s.Counts[FailedLogins] = 1 }, "Logins that failed")
	f(AllGoHome, func(_ *Result, s *Second) { s.Counts[Logins] = 0 }, "Logins that were served")
	f(Outage, func(_ *Result, s *Second) { s.Playing *= 0.98 }, "play at the end")
}

func TestStallsBeyondAThresholdFailALostZone(t *testing.T) {
	f := func(thresholds map[Part]Threshold, at time.Duration, players int, took float64, want ...string) {
		t.Helper()
		r := flawless(LostZone(200_000), thresholds)
		r.stall(at, 0, players, took)
		checkMisses(t, Report(flawlessMatch(), r), want...)
	}
	published := lostZoneThresholds(Stock, true)
	f(published, 0, 1, 0.1, "before any loss")
	f(published, time.Minute, 140, 4.1)
	f(published, time.Minute, 160, 26, "stalled after the loss of the zone", "Median", "Longest")
	f(nil, time.Minute, 160, 26)
	f(nil, 0, 1, 0.1, "before any loss")

	r := flawless(LostZone(200_000), lostZoneThresholds(Weir, true))
	r.Stalls = []Wait{{Channel: 1, From: time.Minute, Took: time.Second}}
	checkMisses(t, Report(flawlessMatch(), r), "another channel")
}
