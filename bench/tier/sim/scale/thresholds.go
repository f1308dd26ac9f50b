package scale

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"weir/bench/internal/report"
)

// What any deployment has to reach in a match. These are requirements, and rest on no run.
const (
	// 99 % of the viewers start within 2 s, and nobody is refused until a zone is lost. After that, so many may be.
	startedBar, startupBar, refusedBar = 0.99, 2 * time.Second, 30

	// A lost origin stalls fewer than 1 % of the viewers. A lost zone stalls fewer than 1 % of those in the other zones, and
	// its own viewers on weir's player for under 3 s at the median.
	stalledBar, ownZoneBar = 0.01, 3 * time.Second

	// Of all time that viewers want to watch in a match of two hours with these losses, 99.98 % is played from their first frame.
	playedBar, matchLength = 0.9998, 2 * time.Hour

	// While a CDN has room, viewers play this share of the highest bit rate on average. Those who have just started play less.
	bitrateBar = 0.97

	// After a mishap, logins and playback go on: no login fails, and this share of the viewers plays at the end.
	playingBar = 0.99

	// Until a zone is lost, this share of the requests is served with at most one retry, and a zone fetches an object so often.
	servedBar, fetchesBar = 0.9998, 2

	// The viewers' history adds at most this share to the CPU time of any node.
	historyBar = 0.05
)

// playedWithStartsBar is for the same share from the viewers' first requests. It rests on the published run, since playedBar
// is out of reach there: IPTV apps wait for their own time-outs at the lost zone for about 0.015 % of the match, and the
// round trips and first segments on the viewers' own lines take about 0.011 % more. The report measures both.
const playedWithStartsBar = 0.99968

// surgeStalledBar is the share of the viewers that may stall before a [ScaleIn]. All of them arrive in one minute, so an
// autoscaled edge can be full for the seconds that its load takes to show that. One modelled player of 4,467 has stalled, for 0.1 s.
const surgeStalledBar = 0.001

// A Threshold is how much viewers may stall after a loss, beside what is required. The zero value allows no stall.
//
// These thresholds notice a change for the worse. They rest on the worst figures of several runs with three zones,
// origins and channels, and with a ladder.
type Threshold struct {
	Share   float64       // of all viewers
	Others  float64       // the same for those who stall on another channel than the most popular
	Median  time.Duration // of the time without video of each viewer who stalls
	Longest time.Duration // the same; 0: it is not judged
}

// oneTimeOut is the median stall of stock players whose edge is silent, with a segment as margin. Their buffers hide
// the rest of playerTimeout.
const oneTimeOut = 6800*time.Millisecond + segmentDuration

// lostEdgeThreshold lets the viewers of one edge wait for one time-out. Up to 1.14 times the mean audience of an edge
// stalled. The longest time was 9 s, and has a segment as margin.
func lostEdgeThreshold(edges int) Threshold {
	share := 1.5 / float64(edges)
	return Threshold{Share: share, Others: share, Median: oneTimeOut, Longest: 11 * time.Second}
}

// lostOriginThreshold lets the 55 % of the viewers whose channel moves wait for one lease and the next segment.
//
// The lease of 4 s lasts exactly two segments, so chance decides whether the channel has moved when the second of them
// is uploaded. With the same code, the median is 0.7 s if so and 2.7 s if not. Its threshold fails a move that costs
// one more reload of the playlist, which is a second. The longest time was 6 s, and has a segment as margin.
func lostOriginThreshold() Threshold {
	return Threshold{Share: 0.60, Median: 3500 * time.Millisecond, Longest: 8 * time.Second}
}

// matchThresholds returns the thresholds of [Match]. Its other losses have to meet the requirements.
func matchThresholds(edges int) map[Part]Threshold {
	return map[Part]Threshold{Edge: lostEdgeThreshold(edges)}
}

// lostZoneThresholds returns the thresholds of [LostZone], with the planned edges or with 50 % more.
func lostZoneThresholds(player Player, spareEdges bool) map[Part]Threshold {
	var t Threshold
	switch {
	case player == Weir && spareEdges:
		t = lostOriginThreshold() // viewers notice only the move of their channel
		t.Others = 0.001          // one modelled player of 20,000 has stalled
	case player == Weir:
		t = withMargin(Threshold{Share: 0.70, Others: 0.15, Median: 4 * time.Second, Longest: 34 * time.Second})
	case spareEdges:
		t = withMargin(Threshold{Share: 0.70, Others: 0.16, Longest: 20 * time.Second})
		// A quick move of the channel spares many viewers a short stall, and so raises the median of the rest.
		t.Median = oneTimeOut
	default:
		t = withMargin(Threshold{Share: 0.79, Others: 0.24, Median: 6900 * time.Millisecond, Longest: 62 * time.Second})
	}
	return map[Part]Threshold{Zone: t}
}

// withMargin adds 5 % of the viewers and a quarter of the times to the worst figures of a lost zone.
func withMargin(worst Threshold) Threshold {
	return Threshold{
		Share:   worst.Share + 0.05,
		Others:  worst.Others + 0.05,
		Median:  worst.Median * 5 / 4,
		Longest: worst.Longest * 5 / 4,
	}
}

// startFigure judges the start-up of those who arrive in a span.
func startFigure(when string, s Span) report.Figure {
	started := s.Started(startupBar)
	return report.Figure{
		Name:   fmt.Sprintf("Viewers who start within %g s, %s", startupBar.Seconds(), when),
		Value:  fmt.Sprintf("%s (median %s, p99 %s)", percent(started), seconds(quantile(s.Startups, 0.5)), seconds(quantile(s.Startups, 0.99))),
		Bar:    fmt.Sprintf("%g %%", 100*startedBar),
		Missed: started < startedBar,
	}
}

// noneFigure judges a number of viewers that has to be 0.
func noneFigure(name string, viewers float64) report.Figure {
	return report.Figure{Name: name, Value: count(viewers), Bar: "none", Missed: viewers > 0}
}

func (r *Result) refusedFigure(when string, s Span) report.Figure {
	return noneFigure("Viewers who were refused, "+when, float64(s.Refused*r.Party))
}

func (r *Result) refusedAfterZoneFigure() report.Figure {
	refused := r.afterLoss(len(r.Losses)-1).Refused * r.Party
	return report.Figure{Name: "Viewers who were refused, after the loss of the zone", Value: count(float64(refused)),
		Bar: fmt.Sprint("at most ", refusedBar), Missed: refused > refusedBar}
}

// scaleInFigures judges the time from the drain of the autoscaled edges on. Models of players never end, but VLC does at one
// failed segment.
func (r *Result) scaleInFigures(end time.Duration) []report.Figure {
	s, all := r.Between(r.Scaling.Drain, end), r.Between(0, end)
	return []report.Figure{
		{Name: Delegated.String(), Value: count(all.Counts[Delegated])},
		{Name: "Segments from the CDN after the drain", Value: count(s.Counts[Offloaded])},
		noneFigure("Viewers of HLS who stalled after the drain", (s.stalledWith[webApp]+s.stalledWith[iptvHLS])*float64(r.Party)),
		noneFigure(FailedAtAutoscaled.String(), all.Counts[FailedAtAutoscaled]),
		{Name: "Viewers of endless MPEG-TS who stalled after the drain", Value: r.countViewers(s.stalledWith[iptvEndless])},
	}
}

// neededFigures checks that the autoscaled edges had viewers when they were drained, and that all viewers played well until then.
func (r *Result) neededFigures() []report.Figure {
	drain := r.Scaling.Drain
	sent := r.Between(drain-segmentDuration, drain).Counts[Delegated]
	stalled, most := float64(len(r.Between(0, drain).Stalls)*r.Party), surgeStalledBar*float64(r.peak())
	return []report.Figure{
		{Name: "Viewers who stalled before the drain", Value: count(stalled), Bar: "at most " + count(most), Missed: stalled > most},
		r.bitrateFigure("from the last arrival to the drain", r.Between(r.Audience[len(r.Audience)-1].At, drain)),
		{Name: "Viewers whose segments they sent before the drain", Value: count(sent), Bar: "some", Missed: sent == 0},
		{Name: "Viewers who were refused", Value: count(float64(r.Between(0, r.Length).Refused * r.Party))},
	}
}

// bitrateFigure judges the quality, unless there is no CDN, or the viewers' lines are too slow for the highest variant.
func (r *Result) bitrateFigure(when string, s Span) report.Figure {
	f := report.Figure{Name: "Lowest mean bit rate, " + when, Value: fmt.Sprintf("%.2f Mbit/s", s.LeastBitrate/1e6)}
	if least := bitrateBar * r.Bitrate; r.CDN && r.Line >= 2*r.Bitrate {
		f.Bar, f.Missed = fmt.Sprintf("%.2f Mbit/s", least/1e6), s.LeastBitrate < least
	}
	return f
}

// fewFigure judges the share of some viewers that has stalled.
func fewFigure(name string, stalled, of int) report.Figure {
	share := float64(stalled) / float64(max(1, of))
	return report.Figure{Name: name, Value: percent(share), Bar: fmt.Sprintf("fewer than %g %%", 100*stalledBar), Missed: share >= stalledBar}
}

// lostOriginFigure judges the nth loss.
func (r *Result) lostOriginFigure(n int) report.Figure {
	return fewFigure("Share of the viewers whom the lost origin stalls", len(r.afterLoss(n).Stalls)*r.Party, r.viewers(r.Losses[n].At))
}

// lostZoneFigures judges the last loss.
func (r *Result) lostZoneFigures() []report.Figure {
	z := r.zoneStalls(r.Losses[len(r.Losses)-1].At)
	median := quantile(z.weir, 0.5)
	stalls := func(name string, all []time.Duration) report.Figure {
		stalled := ofStalled(all)
		return report.Figure{Name: name, Value: fmt.Sprintf("%s of %s; median %s, longest %s", count(float64(len(stalled)*r.Party)),
			count(float64(len(all)*r.Party)), seconds(quantile(stalled, 0.5)), seconds(quantile(stalled, 1)))}
	}
	return []report.Figure{
		fewFigure("Share of the viewers in the other zones whom the lost zone stalls", int(z.elsewhere.sum()), r.Elsewhere),
		appsFigure("Those viewers", z.elsewhere, r.countViewers),
		{Name: "Median stall of all the lost zone's own viewers on weir's player", Value: seconds(median),
			Bar: fmt.Sprintf("under %g s", ownZoneBar.Seconds()), Missed: median >= ownZoneBar},
		stalls("Those of them who stalled", z.weir),
		stalls("Its own viewers on other players who stalled", z.others),
	}
}

func playedFigure(name string, played, bar float64) report.Figure {
	return report.Figure{Name: name, Value: percent(played), Bar: fmt.Sprintf("%.5g %%", 100*bar), Missed: played < bar}
}

// playedFigures judges the whole match.
func (r *Result) playedFigures() []report.Figure {
	v := r.wholeMatch()
	share := func(seconds float64) string { return percent(seconds / v.wanted) }
	return []report.Figure{
		playedFigure("Share of the time from the first frame that is played in a match of two hours, extrapolated", v.playedOnceStarted(), playedBar),
		playedFigure("The same if start-ups count as time that is not played", v.played(), playedWithStartsBar),
		appsFigure("Share of that time that start-ups take", v.starting, share),
		appsFigure("Share of that time that stalls take", v.stalled, share),
		{Name: "Share that players wait for their own time-out at the lost edge from which they played", Value: share(v.delayed[silentEdge])},
		{Name: "The same at a lost edge that DNS has named", Value: share(v.delayed[staleDNS])},
		{Name: "Best share that these time-outs leave, if starting took no time", Value: percent(v.best(silentEdge, staleDNS))},
		{Name: "Share that the least round trips of a start take", Value: share(v.delayed[roundTrips])},
		{Name: "Share that first segments take on the viewers' own lines", Value: share(v.delayed[firstSegment])},
		{Name: "Best share that all four leave", Value: percent(v.best(silentEdge, staleDNS, roundTrips, firstSegment))},
		{Name: "Share that is played in the simulated time alone, with start-ups", Value: percent(r.viewing(0, r.Length).played())},
	}
}

// historyFigure judges the machine to whose other CPU time the history adds the largest share. Beside its last playbacks,
// each is charged so many seconds of a core for each minute of its life.
func historyFigure(whose string, machines []Use, eachMinute float64) report.Figure {
	added := func(u Use) float64 { return u.LastPlaybacks + eachMinute*u.Alive.Minutes() }
	other := func(u Use) float64 { return u.CPU - u.LastPlaybacks }
	share := func(u Use) float64 { return added(u) / other(u) }
	worst := slices.MaxFunc(machines, func(a, b Use) int { return cmp.Compare(share(a), share(b)) })
	return report.Figure{Name: "CPU time that the history adds to " + whose,
		Value: fmt.Sprintf("%.2f %% (%.3f s to %.2f s)", 100*share(worst), added(worst), other(worst)),
		Bar:   fmt.Sprintf("at most %g %%", 100*historyBar), Missed: share(worst) > historyBar}
}

// historyFigures judges each task of an edge at the edge that has the least other work, since any may get any task.
// An autoscaled edge has the least while it is idle: its viewers add the same work and history as those of a lasting one.
func (r *Result) historyFigures() []report.Figure {
	h := r.History
	figures := []report.Figure{
		historyFigure("the keeper", r.EdgeUse, h.Edges[0]+h.Shelf),
		historyFigure("any other edge, as a relay and with its copy", r.EdgeUse, slices.Max(h.Edges[min(1, len(h.Edges)-1):])+h.Shelf),
		historyFigure("an origin", r.OriginUse, h.Shelf),
	}
	if len(h.Autoscaled) > 0 {
		idle := Use{Alive: time.Minute, CPU: cpuOfIdleEdge * time.Minute.Seconds()}
		// All have one task, which is so small that a pause for the garbage of the whole process would decide the largest figure.
		median := quantile(slices.Sorted(slices.Values(h.Autoscaled)), 0.5)
		figures = append(figures, historyFigure("an autoscaled edge, in a minute without viewers, at the median", []Use{idle}, median),
			report.Figure{Name: "The most that was measured at one of those", Value: fmt.Sprintf("%.3f s", slices.Max(h.Autoscaled))})
	}
	return figures
}

// mishapFigures judges the time from the mishap on. Viewers may notice their own outage or rush, but not a dead database.
func (r *Result) mishapFigures() []report.Figure {
	const when = "from then on"
	s := r.Between(r.MishapAt, r.Length)
	playing := s.Playing / float64(r.viewers(r.Length))
	figures := []report.Figure{
		{Name: "Logins that were served", Value: count(s.Counts[Logins]), Bar: "some", Missed: s.Counts[Logins] == 0},
		noneFigure(FailedLogins.String(), s.Counts[FailedLogins]),
		{Name: "Viewers who play at the end", Value: percent(playing), Bar: fmt.Sprintf("%g %%", 100*playingBar), Missed: playing < playingBar},
	}
	noticed := []report.Figure{
		startFigure(when, s),
		r.refusedFigure(when, s),
		noneFigure("Viewers who stalled, "+when, float64(len(s.Stalls)*r.Party)),
	}
	for _, f := range noticed {
		if r.Mishap != DeadDatabase {
			f.Bar, f.Missed = "", false
		}
		figures = append(figures, f)
	}
	return append(figures, report.Figure{Name: "Time without video of those who stalled: median, longest",
		Value: seconds(quantile(s.Stalls, 0.5)) + ", " + seconds(quantile(s.Stalls, 1))})
}

// stallsBeforeLosses returns the figure of the time without a fault, in which no viewer of any deployment may stall.
func (r *Result) stallsBeforeLosses() report.Figure {
	return noneFigure("Viewers who stalled before any loss", float64(len(r.Between(0, r.Losses[0].At).Stalls)*r.Party))
}

// afterLoss sums up the time from the nth loss to the next one, or to the end.
func (r *Result) afterLoss(n int) Span {
	if n+1 < len(r.Losses) {
		return r.Between(r.Losses[n].At, r.Losses[n+1].At)
	}
	return r.Between(r.Losses[n].At, r.Length)
}

// stallsAfterLoss returns the figures of the nth loss, and judges them if the scenario has a threshold for it.
func (r *Result) stallsAfterLoss(n int) []report.Figure {
	loss := r.Losses[n]
	most, judged := r.Thresholds[loss.What]
	when := " after the loss of the " + string(loss.What)
	viewers := func(name string, players int, share float64) report.Figure {
		stalled := float64(players * r.Party)
		f := report.Figure{Name: name + when, Value: count(stalled)}
		if judged {
			limit := share * float64(r.viewers(loss.At))
			f.Bar = fmt.Sprintf("at most %s (%.3g %%)", count(limit), 100*share)
			f.Missed = stalled > limit
		}
		return f
	}
	duration := func(name string, took, limit time.Duration) report.Figure {
		f := report.Figure{Name: name + when, Value: seconds(took)}
		if limit > 0 {
			f.Bar = "at most " + seconds(limit)
			f.Missed = took > limit
		}
		return f
	}
	s := r.afterLoss(n)
	return []report.Figure{
		viewers("Viewers who stalled", len(s.Stalls), most.Share),
		viewers("Viewers who stalled on another channel than the most popular", s.OthersStalled, most.Others),
		duration("Median time without video", quantile(s.Stalls, 0.5), most.Median),
		duration("Longest time without video", quantile(s.Stalls, 1), most.Longest),
	}
}
