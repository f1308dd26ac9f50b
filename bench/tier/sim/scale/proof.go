package scale

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/bench/internal/report"
)

// Report describes a run of [Match], and any number of runs of [LostZone], [ScaleIn] and [Suffering]. Each of those has one section,
// and the last section lists the assumptions.
func Report(match *Result, others ...*Result) report.Report {
	sections := []report.Section{match.introduction(), match.arrival(), match.scaleIn("The scale-in", match.Losses[0].At),
		match.firstLosses(), match.lostZone("The loss of a zone"), match.playedTime()}
	if match.History.Edges != nil {
		sections = append(sections, match.history())
	}
	for _, r := range others {
		switch {
		case r.Mishap != "":
			sections = append(sections, r.mishap())
		case r.Scaling != Scaling{}:
			s := r.scaleIn("A scale-in of edges that the audience needs", r.Length)
			s.Figures = append(s.Figures, r.neededFigures()...)
			sections = append(sections, s)
		case r.Subscribers:
			sections = append(sections, r.lostZone("The loss of the zone that has the origin of the match"))
		default:
			more := float64(r.Edges*match.peak())/float64(match.Edges*r.peak()) - 1
			title := fmt.Sprintf("The loss of a zone with %.0f %% spare edges and %s, without subscribers, a pair or a CDN", 100*more, r.Player.describe())
			sections = append(sections, r.lostZone(title))
		}
	}
	sections = append(sections, report.Section{Title: "What is simulated", List: match.assumptions()})
	return report.Report{Title: "weir at scale, simulated", Sections: sections}
}

func (r *Result) introduction() report.Section {
	text := fmt.Sprintf("This is a simulation: weir's code runs under a fake clock, with models of links, processors, a database, a CDN and players. "+
		"No real network was measured. %s subscribers watch at up to %g Mbit/s from %d origins, through %d edges of %g Gbit/s with %d cores in %d zones. "+
		"%.0f %% of them use IPTV apps, and the others %s.",
		count(float64(r.peak())), r.Bitrate/1e6, r.Origins, r.Edges, r.Link/1e9, r.Cores, r.Zones, 100*r.IPTV, r.Player.describe())
	for _, part := range []struct {
		isOn bool
		text string
	}{
		{r.Channels > 1, fmt.Sprintf(" The match is the most popular of %d channels.", r.Channels)},
		{r.Pair, " The match is on a pair of origins."},
		{r.CDN, " A CDN takes the overflow."},
	} {
		if part.isOn {
			text += part.text
		}
	}
	return report.Section{Text: []string{text, "Below its plots, each section lists the tries of viewers that have failed, and what the nodes have warned of."}}
}

func (r *Result) arrival() report.Section {
	first, loss := r.Audience[1], r.Losses[0].At
	before, all := r.Between(0, loss), r.Between(0, r.Length)
	figures := []report.Figure{
		startFigure("in the first surge", r.Between(0, first.At)),
		startFigure("from then until the first loss", r.Between(first.At, loss)),
		startFigure("in the whole run", all),
		r.refusedFigure("before any loss", before),
		r.refusedFigure("until the zone is lost", r.Between(0, r.Losses[len(r.Losses)-1].At)),
		r.refusedAfterZoneFigure(),
		r.stallsBeforeLosses(),
	}
	return report.Section{Title: "The arrival", Figures: append(figures, before.work()...), Plots: r.Plots(0, loss), List: r.causes(before.Second),
		Text: []string{fmt.Sprintf("%s viewers arrive in %g s, and then the others. A viewer counts as refused after one 403, 429 or 503 for a login, a list or media, "+
			"even if their next try succeeds. The counts are for the time before the first loss. %s", count(float64(first.Viewers)), first.At.Seconds(), failures(before))}}
}

// work returns the counters, and the load of the origins.
func (s Span) work() (figures []report.Figure) {
	for c := range counters {
		figures = append(figures, report.Figure{Name: c.String(), Value: count(s.Counts[c])})
	}
	return append(figures,
		report.Figure{Name: "All requests to origins", Value: count(s.OriginRequests)},
		report.Figure{Name: "Cores of the busiest origin in its busiest second", Value: fmt.Sprintf("%.1f", s.MostOriginCPU)})
}

// scaleIn describes the time from the drain of the autoscaled edges on.
func (r *Result) scaleIn(title string, end time.Duration) report.Section {
	at := r.Scaling
	s := r.Between(at.Drain, end)
	return report.Section{Title: title, Figures: r.scaleInFigures(end), Plots: r.Plots(at.Join, end), List: r.causes(s.Second),
		Text: []string{fmt.Sprintf("%d autoscaled edges join the %d lasting ones at %g s. They are drained at %g s, while %s viewers watch, and drop all packets from %g s on. %s",
			r.Autoscaled, r.Edges, at.Join.Seconds(), at.Drain.Seconds(), count(float64(r.viewers(at.Drain))), at.Stop.Seconds(), failures(s))}}
}

func (r *Result) firstLosses() report.Section {
	from, zone := r.Losses[0].At, r.Losses[2].At
	losses, all := r.Between(from, zone), r.Between(0, zone)
	figures := slices.Concat(r.lossFigures(0), []report.Figure{r.lostOriginFigure(1)}, r.lossFigures(1), []report.Figure{
		{Name: "Start-up p99 between the loss of the edge and that of the zone", Value: seconds(quantile(losses.Startups, 0.99))},
		{Name: "Requests served in that time", Value: percent(losses.Served()),
			Bar: fmt.Sprintf("%.2f %% with one retry", 100*servedBar), Missed: losses.Served() < servedBar},
		{Name: "Most fetches of one media object from the origins, by one zone", Value: strconv.Itoa(all.MostFetches),
			Bar: fmt.Sprint("at most ", fetchesBar), Missed: all.MostFetches > fetchesBar},
		{Name: "The same for a playlist version, by plain and blocking requests together", Value: strconv.Itoa(all.MostPlaylistFetches)},
		{Name: "Most peers to which one edge sent one segment", Value: strconv.Itoa(all.MostCopies)},
	})
	return report.Section{Title: "The loss of an edge and of an origin", Figures: figures, Plots: r.Plots(from-aftermath/3, zone-segmentDuration), List: r.causes(losses.Second),
		Text: []string{"The edge that is lost fetches the most popular playlist for its zone. The origin has the match, and in a pair it is the leader. " +
			"Both drop all packets from then on, and do not return. The origin is lost at the instant at which it lists a segment. " + failures(losses)}}
}

func (r *Result) playedTime() report.Section {
	return report.Section{Title: "The time that is played", Figures: r.playedFigures(),
		Text: []string{fmt.Sprintf("The first figure counts from each viewer's first frame. The second counts from their first request, so start-ups are time that is not played. "+
			"The first %g s of the match are simulated, with all arrivals and losses. The other %g s are extrapolated: they are taken to be like the last %g s of the run, "+
			"with the whole audience, with the zone still lost, and without a further loss.",
			r.Length.Seconds(), (matchLength - r.Length).Seconds(), extrapolatedFrom.Seconds())}}
}

func (r *Result) history() report.Section {
	return report.Section{Title: "The cost of the viewers' history", Figures: r.historyFigures(),
		Text: []string{"The edges' real counters and census have run apart from the match, for one minute of the whole audience, and their CPU time on this machine was measured. " +
			"Each edge is charged all of that for each minute of its life, although the history is only a part of it. " +
			"An autoscaled edge has no viewers there, and is compared with the published CPU time of a real idle edge. " +
			"Origins store the last playbacks in the match, and are charged for a backup's copy of each page too."}}
}

func (r *Result) mishap() report.Section {
	s := r.Between(r.MishapAt, r.Length)
	return report.Section{Title: string(r.Mishap), Figures: append(r.mishapFigures(), s.work()...), Plots: r.Plots(0, r.Length), List: r.causes(s.Second),
		Text: []string{fmt.Sprintf("Up to %s subscribers play from %d edges. It happens at %g s, while more arrive. The figures are for the %g s after that. %s",
			count(float64(r.peak())), r.Edges, r.MishapAt.Seconds(), (r.Length - r.MishapAt).Seconds(), failures(s))}}
}

// lossFigures returns what viewers notice of the nth loss.
func (r *Result) lossFigures(n int) []report.Figure {
	s := r.afterLoss(n)
	figures := r.stallsAfterLoss(n)
	if r.Subscribers {
		figures = slices.Insert(figures, 1, appsFigure("Those viewers", s.stalledWith, r.countViewers))
	}
	return append(figures, report.Figure{
		Name:  "Viewers who stepped down after the loss of the " + string(r.Losses[n].What),
		Value: count(float64(s.SteppedDown * r.Party)),
	}, report.Figure{
		Name:  "Mean bit rate of those who play: lowest, last",
		Value: megabits(s.LeastBitrate) + ", " + megabits(s.Bitrate),
	})
}

func (r *Result) lostZone(title string) report.Section {
	last := len(r.Losses) - 1
	at := r.Losses[last].At
	s := r.afterLoss(last)
	figures := r.lossFigures(last)
	if r.Subscribers {
		figures = slices.Concat(r.lostZoneFigures(), figures, []report.Figure{
			{Name: "Viewers who were refused", Value: count(float64(s.Refused * r.Party))},
			{Name: Offloaded.String(), Value: count(s.Counts[Offloaded])},
			{Name: Bypasses.String(), Value: count(s.Counts[Bypasses])},
			{Name: Lowered.String(), Value: count(s.Counts[Lowered])},
		})
	}
	if last == 0 { // otherwise the section of the arrival has it
		figures = append(figures, r.stallsBeforeLosses())
	}
	which := "It has the origin of the most popular channel."
	if last > 0 && r.Pair {
		which = "It is that of the lost leader, since a pair does not outlive both of its origins."
	}
	return report.Section{Title: title, Plots: r.Plots(at-aftermath/3, r.Length), List: r.causes(s.Second),
		Text: []string{fmt.Sprintf("%s viewers play from %d edges. One of the %d zones drops all packets. %s "+
			"The figures are for the %g s after that. %s", count(float64(r.viewers(at))), r.Edges, r.Zones, which, aftermath.Seconds(), failures(s))},
		Figures: append(figures,
			report.Figure{Name: "Viewers without video at the end", Value: count(s.Stalled + s.Starting)},
			report.Figure{Name: "Requests served", Value: fmt.Sprintf("%.2f %%", 100*s.Served())},
			report.Figure{Name: "Start-up: median, p99", Value: seconds(quantile(s.Startups, 0.5)) + ", " + seconds(quantile(s.Startups, 0.99))},
			report.Figure{Name: "Most fetches of one media object by one zone, in the whole run", Value: strconv.Itoa(r.Between(0, r.Length).MostFetches)},
			report.Figure{Name: "Mean load of the edges at the end", Value: fmt.Sprintf("%.0f %%", 100*s.MeanLoad)})}
}

// appsFigure shows a number for each kind of app.
func appsFigure(name string, numbers byApp, format func(float64) string) report.Figure {
	var names, values []string
	for a := range apps {
		names = append(names, a.String())
		values = append(values, format(numbers[a]))
	}
	return report.Figure{Name: name + ": " + strings.Join(names, "; "), Value: strings.Join(values, "; ")}
}

// countViewers writes how many viewers some players stand for.
func (r *Result) countViewers(players float64) string { return count(players * float64(r.Party)) }

func failures(s Span) string {
	if s.Failed == 0 {
		return "No request failed twice."
	}
	var kinds []string
	for _, what := range slices.SortedFunc(maps.Keys(s.Failures), func(a, b string) int { return cmp.Compare(s.Failures[b], s.Failures[a]) }) {
		kinds = append(kinds, fmt.Sprintf("%s (%s)", what, count(s.Failures[what])))
	}
	return fmt.Sprintf("Of %s requests, these failed twice: %s.", count(s.Requests), strings.Join(kinds, ", "))
}

// Plots returns a part of the run. The first four give an overview.
func (r *Result) Plots(from, to time.Duration) []report.Plot {
	const step = 2 * segmentDuration // so that each point has as many new segments
	var spans []Span
	for at := from; at+step <= to; at += step {
		spans = append(spans, r.Between(at, at+step))
	}
	series := func(name string, value func(*Span) float64) report.Series {
		s := report.Series{Name: name, Start: from + step, Step: step}
		for i := range spans {
			s.Values = append(s.Values, value(&spans[i]))
		}
		return s
	}
	startup := func(name string, share float64) report.Series {
		return series(name, func(s *Span) float64 {
			if len(s.Startups) == 0 {
				return math.NaN()
			}
			return quantile(s.Startups, share).Seconds()
		})
	}
	var marks []report.Annotation
	for _, l := range r.Losses {
		marks = append(marks, report.Annotation{At: l.At, Name: string(l.What) + " lost"})
	}
	plot := func(title, unit string, limit float64, s ...report.Series) report.Plot {
		return report.Plot{Title: title, Unit: unit, Limit: limit, Marks: marks, Series: s}
	}
	each := step.Seconds()
	stalled := series("stalled", func(s *Span) float64 { return s.MostStalled })
	return []report.Plot{
		plot("Viewers, simulated", "viewers", 0, series("playing", func(s *Span) float64 { return s.Playing + s.Stalled - s.MostStalled }), stalled),
		plot("Start-up time, by time of arrival", "s", startupBar.Seconds(), startup("median", 0.5), startup("p99", 0.99)),
		plot("Load of the edges", "% of overload.bandwidth", 90, series("mean", func(s *Span) float64 { return 100 * s.MeanLoad }),
			series("busiest edge", func(s *Span) float64 { return 100 * s.MostLoad })),
		plot("Origin load: bytes", "Mbit/s", 0, series("sent by all origins", func(s *Span) float64 { return s.OriginBytes * 8e-6 / each })),
		plot("Origin load: requests", "requests/s", 0, series("to all origins, with those for the directory", func(s *Span) float64 { return s.OriginRequests / each })),
		plot("Stalls", "viewers", 0, stalled),
		plot("Bit rate", "Mbit/s", 0, series("mean of the viewers who play", func(s *Span) float64 { return s.Bitrate / 1e6 })),
		plot("Requests served", "requests/s", 0, series("served", func(s *Span) float64 { return (s.Requests - s.Failed) / each })),
		plot("Requests that failed", "requests/s", 0, series("at the first try", func(s *Span) float64 { return s.Retried / each }),
			series("at the retry too", func(s *Span) float64 { return s.Failed / each })),
		plot("Segments from the overflow", "segments/s", 0, series("the CDN", func(s *Span) float64 { return s.Counts[Offloaded] / each }),
			series("autoscaled edges", func(s *Span) float64 { return s.Counts[Delegated] / each })),
		plot("Bytes between edges", "Gbit/s", 0, series("all edges", func(s *Span) float64 { return s.PeerBytes * 8e-9 / each })),
		plot("Processor of the busiest edge", "cores", float64(r.Cores), series("in its busiest second", func(s *Span) float64 { return s.MostCPU })),
	}
}

func (p Player) describe() string {
	if p == Weir {
		return "weir's player"
	}
	return "a stock player"
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

func percent(share float64) string { return fmt.Sprintf("%.4f %%", 100*share) }

func megabits(bitrate float64) string { return fmt.Sprintf("%.2f Mbit/s", bitrate/1e6) }

// count writes a whole number with commas.
func count(v float64) string {
	s := strconv.FormatFloat(v, 'f', 0, 64)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
