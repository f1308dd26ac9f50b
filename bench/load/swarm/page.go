package swarm

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"weir/bench/internal/report"
	"weir/internal/format/units"
)

// Page returns the result as a report with plots.
func (r *Result) Page() report.Report {
	page := report.Report{Title: fmt.Sprintf("weir bench viewers: %d viewers", r.Viewers)}
	if len(r.Warnings) > 0 {
		page.Sections = append(page.Sections, report.Section{Title: "Warning: these figures may mislead", List: r.Warnings})
	}
	page.Sections = append(page.Sections, r.limitSections()...)
	page.Sections = append(page.Sections, report.Section{Title: "What viewers saw", Figures: r.figures(), Plots: r.plots(),
		Text: []string{fmt.Sprintf("The run started on %s and took %s. Viewers: %s.", r.Start.UTC().Format("2 January 2006 at 15:04:05 UTC"), r.Took.Round(time.Second), r.Setup.Plan)}})
	if r.IsRehearsal() {
		page.Sections = append(page.Sections, r.stepSection())
	}
	list := func(title string, rows [][2]string, named bool) {
		s := report.Section{Title: title}
		for _, row := range rows {
			if named {
				row[1] = row[0] + ": " + row[1]
			}
			s.List = append(s.List, row[1])
		}
		if len(rows) > 0 {
			page.Sections = append(page.Sections, s)
		}
	}
	list("Faults", r.faults(), true)
	list("By line", r.lines(), false)
	list("By the edge at which viewers started, worst first", r.edges(len(r.ByEdge)), false)
	page.Sections = append(page.Sections, r.generators(), r.method())
	return page
}

func (r *Result) figures() []report.Figure {
	none := func(name string, n int64) report.Figure {
		return report.Figure{Name: name, Value: strconv.FormatInt(n, 10), Bar: "none", Missed: n > 0}
	}
	return []report.Figure{
		{Name: "Viewers who played", Value: fmt.Sprintf("%d of %d", r.Started, r.Viewers), Bar: "all", Missed: r.Started != r.Viewers},
		none("Stalls", r.Stalls),
		none("Stalls of separate audio", r.Silences),
		none("Failed requests", sum(r.Failures)),
		none("Viewers who gave up", sum(r.GaveUp)),
		none("Rules of HLS or DASH broken", sum(r.Broken)),
		{Name: "Start-up p50, p99", Value: fmt.Sprintf("%s, %s", ms(r.Startup[0]), ms(r.Startup[1]))},
		{Name: "Time in stalls", Value: ms(r.Stalled).String()},
		{Name: "Requests", Value: strconv.FormatInt(r.Requests, 10)},
		{Name: "Mean bit rate played", Value: units.BitRate(r.bitrate())},
		{Name: "Switches of variant", Value: strconv.FormatInt(r.Switches, 10)},
	}
}

func (r *Result) plots() []report.Plot {
	series := func(name string, value func(Tally) float64) report.Series {
		s := report.Series{Name: name, Start: time.Second, Step: time.Second}
		for _, t := range r.Timeline {
			s.Values = append(s.Values, value(t))
		}
		return s
	}
	startup := func(i int) func(Tally) float64 {
		return func(t Tally) float64 {
			if t.Started == 0 {
				return math.NaN()
			}
			return t.Startup[i].Seconds() * 1000
		}
	}
	plot := func(title, unit string, s ...report.Series) report.Plot {
		return report.Plot{Title: title, Unit: unit, Series: s}
	}
	return []report.Plot{
		plot("Viewers", "", series("playing", func(t Tally) float64 { return float64(t.Playing) })),
		plot("Start-up time", "ms", series("p50", startup(0)), series("p99", startup(1))),
		plot("Requests", "per second", series("served", func(t Tally) float64 { return float64(t.Requests - sum(t.Failures)) }),
			series("failed", func(t Tally) float64 { return float64(sum(t.Failures)) })),
		plot("Stalls and switches", "per second", series("stalls", func(t Tally) float64 { return float64(t.Stalls) }),
			series("switches of variant", func(t Tally) float64 { return float64(t.Switches) }),
			series("moves to another edge", func(t Tally) float64 { return float64(t.Moves) })),
		plot("Traffic", "bit/s", series("received", func(t Tally) float64 { return float64(8 * t.Bytes) })),
		plot("Bit rate played", "bit/s", series("mean", func(t Tally) float64 { return t.Bits / t.Seconds })),
	}
}

// generators plots the busiest machine of each second.
func (r *Result) generators() report.Section {
	s := report.Section{Title: "The load generators", Text: []string{
		"Above a dashed line, a generator's own delays are a large part of what it measures. Its link is judged only if its network card states a speed: otherwise compare each peak with that link."}}
	cpu, lag := make([]float64, len(r.Timeline)), make([]float64, len(r.Timeline))
	for _, m := range r.Machines {
		for i := range min(len(m.CPU), len(m.Lag)) {
			if at := m.Offset + i; at >= 0 && at < len(cpu) {
				cpu[at], lag[at] = max(cpu[at], 100*m.CPU[i]), max(lag[at], 1000*m.Lag[i].Seconds())
			}
		}
		s.List = append(s.List, fmt.Sprintf("%s: at the peak %.0f %% of %d cores, and %s", m.Name, 100*slices.Max(append([]float64{0}, m.CPU...)), m.Cores, units.BitRate(float64(8*m.PeakBytes))))
	}
	busiest := func(values []float64) []report.Series {
		return []report.Series{{Name: "the busiest generator", Start: time.Second, Step: time.Second, Values: values}}
	}
	s.Plots = []report.Plot{
		{Title: "CPU", Unit: "%", Series: busiest(cpu), Limit: 100 * busyCPU},
		{Title: "Longest wait for a core", Unit: "ms", Series: busiest(lag), Limit: 1000 * busyLag.Seconds()},
	}
	return s
}

func (r *Result) method() report.Section {
	either := func(is bool, yes, no string) string {
		if is {
			return yes
		}
		return no
	}
	return report.Section{Title: "What was measured", List: []string{
		fmt.Sprintf("The requests and responses were real. Edges: %d. Channels: %d. Load generators: %d.", len(r.ByEdge), r.Setup.Channels, len(r.Machines)),
		"The players were simulated. Each had HTTP/1.1 connections of its own, loaded playlists or MPDs and " + either(r.Setup.LowLatency, "low-latency parts", "segments") +
			" by the rules of HLS or DASH, and kept a buffer. They decoded nothing.",
		either(r.IsRehearsal(), "Each viewer was a test subscriber on a new device: "+r.Setup.Audience+".",
			either(r.Setup.Tokens, "Each viewer had a token of their own.", "Viewers had no tokens of their own.")),
		either(r.Setup.Adaptive, "Players started with the lowest variant, and then chose by the throughput that they measured.", "Each player kept one of the first three variants."),
		"Start-up is the time from a viewer's first request to the last byte of their first " + either(r.Setup.LowLatency, "part", "segment") +
			". A stall is a buffer that ran empty; it is plotted when media arrives again or the viewer leaves. The bit rate played is the BANDWIDTH of the variants.",
		"A slow line limits how fast a player reads. It adds no latency and loses no packets.",
	}}
}
