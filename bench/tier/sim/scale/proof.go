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

	"weir/bench/report"
)

// The bars that a deployment has to reach.
const (
	startupBar = 2 * time.Second // at the 99th percentile
	servedBar  = 0.9998
	fetchesBar = 2
)

// Peak returns the scenario of make scale: a surge to half of the viewers in a minute, another to all, and then the loss
// of an edge, an origin and a zone. Tests make the minute shorter. The origin is lost at the instant of a segment.
func Peak(viewers int, minute time.Duration) Scenario {
	return Scenario{
		Audience: []Level{{0, viewers / 50}, {minute / 2, viewers / 50}, {3 * minute / 2, viewers / 2}, {2 * minute, viewers / 2}, {3 * minute, viewers}},
		Losses:   []Loss{{5 * minute, Edge}, {6 * minute, Origin}, {11 * minute, Zone}},
		Stay:     30 * time.Minute, Silent: true, Length: 11*minute + aftermath,
	}
}

// LostZone returns a scenario that only loses a zone, soon after all viewers have come.
func LostZone(viewers int) Scenario {
	return Scenario{Audience: []Level{{0, 0}, {40 * time.Second, viewers}}, Losses: []Loss{{time.Minute, Zone}},
		Stay: 30 * time.Minute, Silent: true, Length: time.Minute + aftermath}
}

// aftermath is how long a run goes on after the loss of a zone.
const aftermath = 90 * time.Second

// Report describes a run of [Peak], and any number of runs of [LostZone].
func Report(peak *Result, lostZones ...*Result) report.Report {
	zone := peak.Losses[2].At
	sections := []report.Section{{
		Text: []string{fmt.Sprintf("This is a simulation: weir's code runs under a fake clock, with models of links, processors and players. "+
			"No real network was measured. %s viewers watch %d channels of up to %g Mbit/s from %d origins, through %d edges of %g Gbit/s with %d cores in %d zones. They use %s.",
			count(float64(peak.viewers(zone))), peak.Channels, peak.Bitrate/1e6, peak.Origins, peak.Edges, peak.Link/1e9, peak.Cores, peak.Zones, peak.Player.describe())},
	}, {
		Title: "The surge, and the loss of an edge and of an origin", Figures: peak.bars(), Plots: peak.Plots(0, zone-segmentDuration),
		Text: []string{"The edge that is lost fetches the most popular playlist for its zone, and the origin has the most popular channel. " +
			"Both drop all packets from then on, and do not return. The origin is lost at the instant at which it lists a segment. " + failures(peak.Between(0, zone))},
	}, peak.lostZone("The loss of a zone")}
	for _, r := range lostZones {
		more := float64(r.Edges*peak.viewers(zone))/float64(peak.Edges*r.viewers(r.Length)) - 1
		sections = append(sections, r.lostZone(fmt.Sprintf("The loss of a zone with %.0f %% spare edges and %s", 100*more, r.Player.describe())))
	}
	return report.Report{Title: "weir at scale, simulated", Sections: append(sections, report.Section{Title: "What is simulated", List: peak.assumptions()})}
}

// bars returns the figures of the time before the zone is lost.
func (r *Result) bars() (figures []report.Figure) {
	full, half, zone := r.Audience[len(r.Audience)-1].At, r.Losses[0].At, r.Losses[2].At
	for _, part := range []struct {
		name string
		Span
	}{{"of all viewers before the zone is lost", r.Between(0, zone)}, {"in the surge", r.Between(0, full)}, {"at the peak, before any loss", r.Between(full, half)},
		{"at the peak, with both losses", r.Between(full, zone)}} {
		p99 := quantile(part.Startups, 0.99)
		figures = append(figures, report.Figure{Name: "Start-up p99 " + part.name, Value: seconds(p99), Bar: fmt.Sprintf("under %g s", startupBar.Seconds()),
			Missed: p99 >= startupBar || len(part.Startups) == 0})
	}
	for _, l := range r.Losses[:2] {
		figures = append(figures, report.Figure{Name: "Start-up p99 in the minute after the loss of the " + string(l.What),
			Value: seconds(quantile(r.Between(l.At, l.At+time.Minute).Startups, 0.99))})
		served := r.Between(l.At-half, l.At+half).Served()
		figures = append(figures, report.Figure{Name: fmt.Sprintf("Requests served in the %g minutes around the loss of the %s", (2 * half).Minutes(), l.What),
			Value: fmt.Sprintf("%.5f %%", 100*served), Bar: fmt.Sprintf("%g %% with one retry", 100*servedBar), Missed: served < servedBar})
	}
	all := r.Between(0, zone)
	figures = append(figures,
		report.Figure{Name: "Most fetches of one media object from the origins, by one zone", Value: strconv.Itoa(all.MostFetches),
			Bar: fmt.Sprint("at most ", fetchesBar), Missed: all.MostFetches > fetchesBar},
		report.Figure{Name: "The same for a playlist version, by plain and blocking requests together", Value: strconv.Itoa(all.MostPlaylistFetches)},
		report.Figure{Name: "Most peers to which one edge sent one segment", Value: strconv.Itoa(all.MostCopies)})
	return slices.Concat(figures, r.lossFigures(0), r.lossFigures(1), []report.Figure{r.stallsBeforeLosses()})
}

// lossFigures returns what viewers notice of the nth loss.
func (r *Result) lossFigures(n int) []report.Figure {
	s := r.afterLoss(n)
	return append(r.stallsAfterLoss(n), report.Figure{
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
	if last == 0 { // otherwise the section of the earlier losses has it
		figures = append(figures, r.stallsBeforeLosses())
	}
	return report.Section{Title: title, Plots: r.Plots(at-aftermath/3, r.Length),
		Text: []string{fmt.Sprintf("%s viewers play from %d edges. One of the %d zones drops all packets, with the origin of the most popular channel. "+
			"The figures are for the %g s after that. %s", count(float64(r.viewers(at))), r.Edges, r.Zones, aftermath.Seconds(), failures(s))},
		Figures: append(figures,
			report.Figure{Name: "Viewers without video at the end", Value: count(s.Stalled + s.Starting)},
			report.Figure{Name: "Requests served", Value: fmt.Sprintf("%.2f %%", 100*s.Served())},
			report.Figure{Name: "Start-up: median, p99", Value: seconds(quantile(s.Startups, 0.5)) + ", " + seconds(quantile(s.Startups, 0.99))},
			report.Figure{Name: "Most fetches of one media object by one zone, in the whole run", Value: strconv.Itoa(r.Between(0, r.Length).MostFetches)},
			report.Figure{Name: "Mean load of the edges at the end", Value: fmt.Sprintf("%.0f %%", 100*s.MeanLoad)})}
}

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
	var marks []report.Mark
	for _, l := range r.Losses {
		marks = append(marks, report.Mark{At: l.At, Name: string(l.What) + " lost"})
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
		plot("Bytes between edges", "Gbit/s", 0, series("all edges", func(s *Span) float64 { return s.PeerBytes * 8e-9 / each })),
		plot("Processor of the busiest edge", "cores", float64(r.Cores), series("in its busiest second", func(s *Span) float64 { return s.MostCPU })),
	}
}

func (r *Result) assumptions() []string {
	var bitrates []string
	for _, v := range r.variants() {
		bitrates = append(bitrates, megabits(v.bitrate))
	}
	return []string{
		"weir's own code: the edges with their caches, prefetching, ownership, peers, choice of origin, load shedding, steering and gossip; " +
			"the origins with ingest, packaging, the directory, placement and the move of channels. " +
			"They have their default settings, except for overload.bandwidth, a smaller cache and no ramp at the start.",
		"Not run: sockets, HTTP, TLS, tokens, disks, PostgreSQL, FFmpeg, the count of viewers and steering by stalls. The fleet's records and leases are in memory. " +
			"Gossip has no delay, compression or encryption, and an edge receives each message about a member only once. An edge renews its steering table once a second. " +
			"A publisher switches to another origin at once. Links lose no packets and have no queues. Memory is not modelled.",
		fmt.Sprintf("Media: each channel has variants of %s, audio included, with segments of %v and without low latency. Each byte of a segment of the highest stands for %.0f. "+
			"The nth channel has 1/n of the viewers of the first.", strings.Join(bitrates, ", "), segmentDuration, r.scales[0]),
		fmt.Sprintf("Links: the transfers of a machine share its outgoing link evenly, of which %.0f %% is payload. Round trips take %v within a zone, %v between zones "+
			"and %v to a viewer, whose line has %g Mbit/s. These four are assumptions, not measurements. A viewer's connection takes a round trip each for TCP and TLS, "+
			"and more for slow start. The links between zones have no limit.", 100*payload, r.LocalTrip, r.ZoneTrip, r.ViewerTrip, r.Line/1e6),
		fmt.Sprintf("CPU time, as assumed for the steps in docs/internals/performance: %.2f s a gigabyte (README.md, for slow viewers), %.0f µs a request (README.md), %.0f µs a new connection with its token "+
			"(connections.md), %.0f µs a request between machines (edges.md).", cpuPerByte*1e9, cpuPerRequest*1e6, cpuPerHandshake*1e6, cpuPerPeerRequest*1e6),
		fmt.Sprintf("Viewers: a modelled player stands for %d, on the link, on the processor and in the load that the edge measures. It makes its own requests until an edge "+
			"has admitted it. From then on one real request answers the edge's players who want the same URL within %v. While an edge is alive and announces less than %d %% load, "+
			"one in %d steering requests is real. The edges answered %s real requests.", r.Party, cohortSpan, strainedLoad, steeringSample, count(float64(r.Real))),
		fmt.Sprintf("Start-up lasts from the first request to the first whole segment. DNS sends a player to any edge for the multivariant playlist and the steering manifest. "+
			"It loads the media playlist, the init section and the segments from the edge that the manifest names, from %d segments before the end. "+
			"It stalls when its buffer is empty, and leaves after %g minutes on average for a new one to arrive.", holdBack, r.Stay.Minutes()),
		fmt.Sprintf("A player starts with the middle variant, and then chooses as hls.js does. It switches up to a variant that needs at most %.0f %% of its measured throughput, "+
			"and down from one that needs more than %.0f %%. It abandons a download for a lower variant if the buffer would end first.", 100*upShare, 100*downShare),
		fmt.Sprintf("A request fails by an error or after %v without a response. The player retries once, at the next edge of its steering manifest or else at another "+
			"address from DNS, which drops a lost edge after %v. If that fails too, the request counts as not served, and the player goes on after %v.",
			playerTimeout, dnsLag, errorPause),
		fmt.Sprintf("A stock player does only that. weir's player also suspects an edge that is silent for %.0f %% of its buffer, and asks it for the time. Without a response it asks "+
			"the other edges of its manifest for the playlist, and moves to the first that serves it. These requests are not counted. "+
			"It has the same buffer as the stock player.", 100*patienceShare),
	}
}

func (p Player) describe() string {
	if p == Weir {
		return "weir's player"
	}
	return "a stock player"
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f s", d.Seconds()) }

func megabits(bitrate float64) string { return fmt.Sprintf("%.2f Mbit/s", bitrate/1e6) }

// count writes a whole number with commas.
func count(v float64) string {
	s := strconv.FormatFloat(v, 'f', 0, 64)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
