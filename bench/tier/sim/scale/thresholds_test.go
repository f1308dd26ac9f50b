package scale

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/report"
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

// flawless returns a run in which a player stands for a thousand viewers, and none stalls.
func flawless(s Scenario, thresholds map[Part]Threshold) *Result {
	s.Thresholds = thresholds
	r := newResult(Deployment{Edges: 311, Party: 1000, Bitrate: 5e6}, s)
	r.scales = []float64{1}
	r.Startups = []Wait{{From: 4 * time.Minute}, {From: 0}}
	return r
}

func TestStallsBeyondAThresholdFailTheReport(t *testing.T) {
	peak := flawless(Peak(1_000_000, time.Minute), peakThresholds(311))
	zone := flawless(LostZone(200_000), lostZoneThresholds(Stock, true))
	f := func(r *Result, minute time.Duration, players, channel int, took float64, want ...string) {
		t.Helper()
		for id := range players {
			r.Stalls = append(r.Stalls, Wait{id, channel, minute * time.Minute, time.Duration(took * 1e9)})
		}
		if got := misses(Report(peak, zone).Sections...); !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("got %q, want %q", got, want)
		}
		r.Stalls = nil
	}
	f(peak, 4, 1, 0, 0.1, "before any loss")
	f(peak, 5, 4, 1, 6.8)
	f(peak, 5, 5, 0, 6.8, "stalled after the loss of the edge")
	f(peak, 5, 4, 0, 12, "Median", "Longest")
	f(peak, 6, 545, 0, 2.7)
	f(peak, 6, 545, 0, 3.7, "Median time without video after the loss of the origin")
	f(peak, 6, 1, 1, 0.1, "another channel")
	f(peak, 11, 913, 0, 8.1)
	f(peak, 11, 1000, 0, 14, "stalled after the loss of the zone", "Median")
	f(zone, 0, 1, 0, 0.1, "before any loss")
	f(zone, 1, 140, 0, 4.1)
	f(zone, 1, 160, 0, 26, "stalled after the loss of the zone", "Median", "Longest")

	zone.Thresholds = nil
	f(zone, 1, 160, 0, 26)
	f(zone, 0, 1, 0, 0.1, "before any loss")
}
