package scale

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/report"
	"weir/bench/tier"
	"weir/internal/base/synctest"
)

// The flags of make scale.
var (
	reportFile = flag.String("report", "", "run the deployment of these flags, and write its report to this `file`; without it a small one runs")
	plotFile   = flag.String("plot", "", "also write four of the plots to this SVG `file`")
	viewers    = flag.Int("viewers", 1_000_000, "viewers at the peak")
	edges      = flag.Int("edges", 0, "edges; 0: as many as docs/capacity.md says")
	spare      = flag.Int("spare", 50, "then lose a zone with each player, as planned and with so many `percent` more edges; 0: do not")
	shrink     = flag.Int("shrink", 5, "divide the viewers and edges of those runs by this")
	zones      = flag.Int("zones", 3, "zones")
	origins    = flag.Int("origins", 3, "origins")
	channels   = flag.Int("channels", 3, "channels")
	cores      = flag.Int("cores", 12, "cores of each machine")
	gbit       = flag.Float64("gbit", 25, "link of each machine, in Gbit/s")
	mbit       = flag.Float64("mbit", 5, "bit rate of each channel's highest variant, in Mbit/s")
	withLadder = flag.Bool("ladder", true, "channels also have the lower variants of weir's named ladders")
	line       = flag.Float64("line", 20, "line of each viewer, in Mbit/s")
	trip       = flag.Duration("trip", 40*time.Millisecond, "round trip to a viewer")
	party      = flag.Int("party", 10, "viewers that one modelled player stands for")
	steer      = flag.Bool("steering", true, "players follow Content Steering")
	playerKind = flag.String("player", string(Stock), "the player of the first run: stock or weir")
)

// sized returns the deployment of the flags, with the edges that docs/capacity.md plans for an audience.
func sized(viewers int) Deployment {
	each := math.Floor(*gbit * 920 * 7 / 10 / *mbit)
	return Deployment{Edges: int(math.Ceil(float64(viewers) / each)), Zones: *zones, Origins: *origins, Channels: *channels, Cores: *cores,
		Link: *gbit * 1e9, Bitrate: *mbit * 1e6, Ladder: *withLadder, Line: *line * 1e6, Steering: *steer, Player: Player(*playerKind), Party: *party,
		ViewerTrip: *trip, ZoneTrip: 10 * time.Millisecond, LocalTrip: 500 * time.Microsecond}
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
				fmt.Printf("%4d s: %d edges, minute %g of %g: %s viewers play, start-up p99 %s, %s stalled, %s requests failed, load up to %.0f %%, up to %d fetches\n",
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
	return r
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
		ofDeployment := f.Name != "report" && f.Name != "plot" && !strings.HasPrefix(f.Name, "test.")
		if ofDeployment && f.Value.String() != f.DefValue {
			s.Thresholds = nil
		}
	})
	if s.Thresholds == nil {
		fmt.Println("ARGS changes the deployment, so the stalls after a loss are reported but not judged.")
	}
	return s
}

// TestScale is make scale, which fails when a threshold is missed.
func TestScale(t *testing.T) {
	if *reportFile == "" {
		small(t)
		return
	}
	defer debug.SetGCPercent(debug.SetGCPercent(200))
	d := sized(*viewers)
	if *edges > 0 {
		d.Edges = *edges
	}
	peak := simulate(t, d, withThresholds(Peak(*viewers, time.Minute), peakThresholds(d.Edges)))
	write(t, peak, nil) // after each run, in case the next is interrupted
	var lostZones []*Result
	if *spare > 0 {
		for _, more := range []int{0, *spare} {
			d.Edges = max(d.Zones, (peak.Edges*(100+more)-1)/(100**shrink)+1)
			for _, d.Player = range []Player{Stock, Weir} {
				s := withThresholds(LostZone(*viewers / *shrink), lostZoneThresholds(d.Player, more > 0))
				lostZones = append(lostZones, simulate(t, d, s))
				write(t, peak, lostZones)
			}
		}
	}
	for _, miss := range misses(Report(peak, lostZones...).Sections...) {
		t.Error(miss)
	}
}

// write writes the report and the plot, and prints the figures of the last run.
func write(t *testing.T, peak *Result, lostZones []*Result) {
	r := Report(peak, lostZones...)
	var page, image bytes.Buffer
	err := errors.Join(r.WriteHTML(&page), os.WriteFile(*reportFile, page.Bytes(), 0o644))
	if *plotFile != "" {
		err = errors.Join(err, report.WriteSVG(&image, peak.Plots(0, peak.Length)[:4]...), os.WriteFile(*plotFile, image.Bytes(), 0o644))
	}
	if err != nil {
		t.Error(err)
	}
	sections := r.Sections[1:3]
	if n := len(lostZones); n > 0 {
		sections = r.Sections[2+n : 3+n]
	}
	for _, s := range sections {
		fmt.Printf("\n%s\n%s\n", s.Title, s.Text[0])
		for _, f := range s.Figures {
			fmt.Printf("  %s: %s\n", f.Name, f.Value)
		}
	}
	fmt.Println("\nThe report is in", *reportFile)
}

// small plays the scenario of make scale with 18 edges and shorter minutes. One edge is too much of so few for the bars
// on requests, but all viewers have to play again after each loss.
func small(t *testing.T) {
	const viewers, minute = 20_000, 10 * time.Second
	d := sized(viewers)
	d.Edges, d.Party = 18, 20
	s := Peak(viewers, minute)
	s.Losses[0].At, s.Losses[1].At = 4*minute, 7*minute+minute/2
	s.Thresholds = peakThresholds(d.Edges)
	r := simulate(t, d, s)
	checkStalls(t, r)
	if surge := r.Between(0, s.Losses[0].At); surge.Retried > 0 || len(surge.Stalls) > 0 || quantile(surge.Startups, 0.99) >= startupBar {
		t.Errorf("before any loss: %v retries, %d stalls, start-up p99 %v", surge.Retried, len(surge.Stalls), quantile(surge.Startups, 0.99))
	}
	least := map[Part]int{Edge: 1, Origin: 1, Zone: d.Edges/d.Zones - 1} // the zone may have lost an edge before
	for i, end := range []time.Duration{s.Losses[1].At, s.Losses[2].At, s.Length} {
		after := r.Between(s.Losses[i].At, end)
		at := s.Losses[i].At
		lost := r.Between(0, at+time.Second).LostMachines - r.Between(0, at-time.Second).LostMachines
		if lost < least[s.Losses[i].What] {
			t.Errorf("the loss of the %s took %d machines", s.Losses[i].What, lost)
		}
		if after.Playing < 0.99*viewers {
			t.Errorf("after the loss of the %s %d players stalled, and %v viewers play", s.Losses[i].What, len(after.Stalls), after.Playing)
		}
	}
	if n := r.Between(0, s.Losses[2].At).MostFetches; n < 1 || n > fetchesBar {
		t.Errorf("a zone fetched a segment %d times", n)
	}
	if err := Report(r, r).WriteHTML(new(bytes.Buffer)); err != nil {
		t.Error(err)
	}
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
