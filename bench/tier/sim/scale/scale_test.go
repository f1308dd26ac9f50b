package scale

import (
	"bytes"
	"cmp"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/internal/report"
	"weir/bench/tier"
)

// The flags of make scale.
var (
	reportFile = flag.String("report", "", "run the deployment of these flags, and write its report to this `file`; without it a small one runs")
	plotFile   = flag.String("plot", "", "also write four of the plots to this SVG `file`")
	viewers    = flag.Int("viewers", 1_000_000, "viewers at the peak")
	edges      = flag.Int("edges", 0, "edges; 0: as many as docs/capacity.md says")
	autoscaled = flag.Int("autoscaled", 10, "so many `percent` more edges are autoscaled, and run only for the peak")
	spare      = flag.Int("spare", 50, "also lose a zone with each player, as planned and with so many `percent` more edges; 0: do not")
	mishaps    = flag.Bool("mishaps", true, "also play the three mishaps, a scale-in of a third of the edges, and the loss of the zone that has the origin of the match")
	shrink     = flag.Int("shrink", 5, "divide the viewers and edges of those shorter runs by this")
	zones      = flag.Int("zones", 3, "zones")
	origins    = flag.Int("origins", 3, "origins")
	channels   = flag.Int("channels", 0, "channels; 0: only the match, and three in the runs of -spare")
	cores      = flag.Int("cores", 12, "cores of each machine")
	gbit       = flag.Float64("gbit", 25, "link of each machine, in Gbit/s")
	mbit       = flag.Float64("mbit", 5, "bit rate of each channel's highest variant, in Mbit/s")
	withLadder = flag.Bool("ladder", true, "channels also have the lower variants of weir's named ladders")
	line       = flag.Float64("line", 20, "line of each viewer, in Mbit/s")
	trip       = flag.Duration("trip", 40*time.Millisecond, "round trip to a viewer")
	party      = flag.Int("party", 10, "viewers that one modelled player stands for")
	steer      = flag.Bool("steering", true, "players follow Content Steering")
	playerKind = flag.String("player", string(Weir), "the player of the subscribers without an IPTV app: stock or weir")
	iptv       = flag.Float64("iptv", 1.0/3, "the `share` of the subscribers who use IPTV apps")
	withPair   = flag.Bool("pair", true, "the match is on a pair, if there are two origins")
	withCDN    = flag.Bool("cdn", true, "a CDN takes the overflow")
)

// sized returns the machines of the flags, with the edges that docs/capacity.md plans for an audience. Its viewers have stock
// players, and need no credential.
func sized(viewers int) Deployment {
	each := math.Floor(*gbit * 920 * 7 / 10 / *mbit)
	return Deployment{Edges: int(math.Ceil(float64(viewers) / each)), Zones: *zones, Origins: *origins, Channels: cmp.Or(*channels, 3), Cores: *cores,
		Link: *gbit * 1e9, Bitrate: *mbit * 1e6, Ladder: *withLadder, Line: *line * 1e6, Steering: *steer, Player: Stock, Party: *party,
		ViewerTrip: *trip, ZoneTrip: 10 * time.Millisecond, LocalTrip: 500 * time.Microsecond}
}

// forMatch is sized with subscribers, and with all that weir does for them by default.
func forMatch(viewers int) Deployment {
	d := sized(viewers)
	d.Channels, d.Player = cmp.Or(*channels, 1), Player(*playerKind)
	d.Subscribers, d.IPTV = true, *iptv
	d.ListBytes, d.EPGBytes = 50e3, 10e6 // the first is an assumption, and the second that of a week of 500 channels
	d.Pair, d.CDN = *withPair && d.Origins > 1, *withCDN
	d.Redirects, d.Lowering, d.WatchesCPU = true, true, true
	return d
}

func simulate(t *testing.T, d Deployment, s Scenario) (r *Result) {
	t.Helper()
	tier.Long(t)
	tier.Unraced(t)
	began := realTime()
	synctest.Test(t, func(t *testing.T) {
		var err error
		r, err = Run(t.Context(), d, s, func(r *Result) {
			if now := time.Duration(len(r.Seconds)) * time.Second; *reportFile != "" {
				m := r.Between(now-time.Minute, now)
				fmt.Printf("%4d s: %d edges, minute %g of %.3g: %s viewers play, start-up p99 %s, %s stalled, %s requests failed, load up to %.0f %%, up to %d fetches\n",
					realTime()-began, d.Edges, now.Minutes(), s.Length.Minutes(), count(m.Playing), seconds(quantile(m.Startups, 0.99)), count(float64(len(m.Stalls)*d.Party)),
					count(m.Failed), 100*m.MostLoad, r.Between(0, now).MostFetches)
			}
		})
		if r == nil {
			t.Fatal(err)
		} else if err != nil {
			t.Error(err) // the report is still written
		}
	})
	if *reportFile == "" {
		t.Cleanup(func() {
			if t.Failed() || testing.Verbose() {
				t.Log(timeline(r))
			}
		})
	}
	return r
}

// timeline describes a run in steps, each with what has failed in it.
func timeline(r *Result) string {
	const step = 2 * segmentDuration
	var text strings.Builder
	text.WriteString("\n   s  playing  stalled starting  load  most  cores  Mbit/s  from CDN  lowered\n")
	for at := time.Duration(0); at < r.Length; at += step {
		s := r.Between(at, at+step)
		fmt.Fprintf(&text, "%4.0f %8.0f %8.0f %8.0f %5.2f %5.2f %6.1f %7.2f %9.0f %8.0f\n", at.Seconds(), s.Playing, s.MostStalled, s.Starting,
			s.MeanLoad, s.MostLoad, s.MostCPU, s.Bitrate/1e6, s.Counts[Offloaded], s.Counts[Lowered])
		for _, cause := range r.causes(s.Second) {
			fmt.Fprintln(&text, "      ", cause)
		}
	}
	return text.String()
}

// realTime returns the Unix time in seconds, also under the fake clock.
func realTime() int64 {
	var now syscall.Timeval
	_ = syscall.Gettimeofday(&now) // it fails only for a bad pointer
	return now.Nano() / 1e9
}

// withThresholds gives a scenario the thresholds of the published deployment, unless a flag has changed that.
func withThresholds(s Scenario, thresholds map[Part]Threshold) Scenario {
	s.Thresholds = thresholds
	flag.Visit(func(f *flag.Flag) {
		ofDeployment := f.Name != "report" && f.Name != "plot" && f.Name != "mishaps" && !strings.HasPrefix(f.Name, "test.")
		if ofDeployment && f.Value.String() != f.DefValue {
			s.Thresholds = nil
		}
	})
	if s.Thresholds == nil {
		fmt.Println("ARGS changes the deployment, so only the requirements are judged, and no threshold that rests on a published run.")
	}
	return s
}

// TestScale is make scale, which fails when a threshold is missed.
func TestScale(t *testing.T) {
	if *reportFile == "" {
		smallMatch(t)
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(200))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(13 << 30))
	d := forMatch(*viewers)
	d.Edges = cmp.Or(*edges, d.Edges)
	scaled := d
	scaled.Autoscaled = (d.Edges**autoscaled + 99) / 100
	cost := measureHistory(t, scaled, *viewers) // first, so that no garbage of the match is collected meanwhile
	match := simulate(t, scaled, withThresholds(Match(*viewers, time.Minute), matchThresholds(d.Edges)))
	match.History = cost
	write(t, match, nil) // after each run, in case the next is interrupted
	var others []*Result
	fewer := *viewers / *shrink
	play := func(d Deployment, spare int, s Scenario) {
		d.Edges = max(d.Zones, (match.Edges*(100+spare)-1)/(100**shrink)+1)
		if s.Scaling != (Scaling{}) {
			d.Autoscaled = (d.Edges + 2) / 3
			d.Edges = max(d.Zones, d.Edges-d.Autoscaled)
		}
		others = append(others, simulate(t, d, s))
		write(t, match, others)
	}
	if *mishaps {
		play(d, 0, LostZone(fewer))
		play(d, 0, ScaleIn(fewer, time.Minute))
		for _, m := range []Mishap{AllGoHome, Outage, DeadDatabase} {
			play(d, 0, Suffering(m, fewer, time.Minute))
		}
	}
	if *spare > 0 {
		d := sized(fewer)
		for _, more := range []int{0, *spare} {
			for _, d.Player = range []Player{Stock, Weir} {
				play(d, more, withThresholds(LostZone(fewer), lostZoneThresholds(d.Player, more > 0)))
			}
		}
	}
	for _, miss := range misses(Report(match, others...).Sections...) {
		t.Error(miss)
	}
}

// write writes the report and the plot, and prints the figures of the last run.
func write(t *testing.T, match *Result, others []*Result) {
	r := Report(match, others...)
	var page, image bytes.Buffer
	err := errors.Join(r.WriteHTML(&page), os.WriteFile(*reportFile, page.Bytes(), 0o644))
	if *plotFile != "" {
		err = errors.Join(err, report.WriteSVG(&image, match.Plots(0, match.Length)[:4]...), os.WriteFile(*plotFile, image.Bytes(), 0o644))
	}
	if err != nil {
		t.Error(err)
	}
	sections := r.Sections[1 : len(r.Sections)-1]
	if len(others) > 0 {
		sections = sections[len(sections)-1:]
	}
	fmt.Print(describe(sections))
	fmt.Println("\nThe report is in", *reportFile)
}

func describe(sections []report.Section) string {
	var text strings.Builder
	for _, s := range sections {
		fmt.Fprintf(&text, "\n%s\n%s\n", s.Title, strings.Join(s.Text, "\n"))
		for _, f := range s.Figures {
			fmt.Fprintf(&text, "  %s: %s\n", f.Name, f.Value)
		}
		for _, item := range s.List {
			fmt.Fprintln(&text, "  -", item)
		}
	}
	return text.String()
}

// A simulation in which nothing can fail proves nothing. Each of these deployments lacks one thing.
func TestAnUndersizedDeploymentFails(t *testing.T) {
	const viewers = 9_000
	for name, c := range map[string]struct {
		change          func(*Deployment)
		refuses, stalls bool
	}{
		"nothing":   {change: func(*Deployment) {}},
		"bandwidth": {change: func(d *Deployment) { d.Link /= 2 }, refuses: true},
		"cores":     {change: func(d *Deployment) { d.Cores = 4 }, stalls: true}, // load shedding does not watch the processor
	} {
		t.Run(name, func(t *testing.T) {
			d := oneChannel(viewers)
			d.Ladder = false // players would step down instead
			c.change(&d)
			r := simulate(t, d, Scenario{Audience: []Level{{0, 0}, {20 * time.Second, viewers}}, Length: time.Minute})
			all := r.Between(0, time.Minute)
			refuses, slow := all.Failures["503 for a playlist"] > 0, quantile(all.Startups, 0.99) >= startupBar
			if refuses != c.refuses || c.stalls && len(all.Stalls) == 0 || slow != (c.refuses || c.stalls) {
				t.Errorf("failures %v, %d stalls, start-up p99 %v", all.Failures, len(all.Stalls), quantile(all.Startups, 0.99))
			}
			// 3,000 viewers at 5 Mbit/s are 65 % of 92 % of 25 Gbit/s.
			if name == "nothing" && (math.Abs(all.MeanLoad-0.65) > 0.04 || len(all.Stalls) > 0) {
				t.Errorf("the edges measure a load of %.2f, and %d players stall", all.MeanLoad, len(all.Stalls))
			}
		})
	}
}

// Transfers share a link evenly, and a viewer's line limits each.
func TestATransferTakesAsLongAsItsShareAllows(t *testing.T) {
	for viewers, want := range map[float64]time.Duration{1: 500 * time.Millisecond, 50: 500 * time.Millisecond, 200: 2 * time.Second} {
		w := &world{Deployment: Deployment{Cores: 1, Link: 1e9 / payload, Line: 20e6 / payload}, ctx: t.Context()}
		m, took, done := w.newMachine("e1", 0), time.Duration(0), false
		for m.viewers.add(1.25e6-1, viewers, nil, func() { done = true }); !done; took += tick {
			m.step()
		}
		if sent := float64(m.sent.Load()); took != want || math.Abs(sent/viewers/1.25e6-1) > 0.001 {
			t.Errorf("%v viewers: %v bytes in %v, want %v", viewers, sent, took, want)
		}
	}
}

// An EPG delays no segment, and the edge does not take it for load.
func TestAnEPGTakesOnlySpareBandwidth(t *testing.T) {
	w := &world{Deployment: Deployment{Cores: 1, Link: 1e9 / payload, Line: 20e6 / payload}, ctx: t.Context()}
	m := w.newMachine("e1", 0)
	var segment, epg time.Duration
	m.viewers.add(1.25e6-1, 100, nil, func() { segment = w.now })
	m.spare.add(1.25e6-1000, 100, nil, func() { epg = w.now })
	for w.now = tick; epg == 0; w.now += tick {
		m.step()
	}
	if sent := float64(m.sent.Load()); segment != time.Second || epg != 2*time.Second || math.Abs(sent/125e6-1) > 0.001 {
		t.Errorf("the segments took %v and the EPGs %v, and the edge has counted %v bytes", segment, epg, sent)
	}
}

// Each edge receives a message about a member once, and all other messages each time.
func TestGossipDropsOnlyRepeats(t *testing.T) {
	const alive, dead, ping = "\x04a", "\x05a", "\x00p"
	d := newDeliveries(2)
	for i, c := range []struct{ to, packet, want string }{
		{"e1", "\x0csum." + alive, alive},
		{"e1", alive, ""},
		{"e2", alive, alive},
		{"e1", ping, ping},
		{"e1", "\x07\x03\x00\x02\x00\x02\x00\x02" + ping + alive + dead, "\x07\x02\x00\x02\x00\x02" + ping + dead},
		{"e1", "\x07\x02\x00\x02\x00\x02" + alive + dead, ""},
	} {
		if got := string(d.news([]byte(c.packet), c.to)); got != c.want {
			t.Errorf("packet %d: %q, want %q", i, got, c.want)
		}
	}
}
