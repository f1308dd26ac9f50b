package scale

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"weir/bench/internal/report"
)

// smallDeployment returns that of make scale with few edges, whose links the viewers of the highest variant fill to a load.
func smallDeployment(viewers, edges int, load float64) Deployment {
	d := forMatch(viewers)
	d.Edges, d.Party = edges, 5
	d.Link = float64(viewers) / float64(edges) * d.Bitrate / bandwidthShare / load
	return d
}

func checkUsed(t *testing.T, s Span, used ...Counter) {
	t.Helper()
	for _, c := range used {
		if s.Counts[c] == 0 {
			t.Errorf("%s: none", c)
		}
	}
}

func checkFigures(t *testing.T, figures ...report.Figure) {
	t.Helper()
	for _, miss := range misses(report.Section{Title: "The run", Figures: figures}) {
		t.Error(miss)
	}
}

// smallMatch plays the scenario of make scale with nine edges and shorter minutes. One edge is too much of so few for most
// thresholds. But each mechanism has to be in use, and the viewers have to play again after each loss.
func smallMatch(t *testing.T) {
	const viewers, minute = 5_400, 24 * time.Second
	d := smallDeployment(viewers, 9, 0.7)
	d.Autoscaled = 1
	s := Match(viewers, minute)
	r := simulate(t, d, s)
	r.History = measureHistory(t, d, viewers)
	whole := Report(r)
	t.Log(describe(whole.Sections[1 : len(whole.Sections)-1]))
	if err := whole.WriteHTML(new(bytes.Buffer)); err != nil {
		t.Error(err)
	}

	before := r.Between(0, s.Losses[0].At)
	checkUsed(t, before, Logins, Homes, PersonalRows, Lists, EPGs, ProfileReads, ProfileChanges, ProfileCalls, Rows, Redirects, Chunks, Updates)
	checkUsed(t, r.afterLoss(2), Offloaded, Pulls)
	checkFigures(t, startFigure("before any loss", before), r.refusedFigure("before any loss", before), r.stallsBeforeLosses())
	checkFigures(t, r.scaleInFigures(s.Losses[0].At)...)
	if n := before.Counts[FailedLogins] + before.Counts[FailedLists] + before.Counts[FailedRows] + before.Counts[FailedProfiles]; n > 0 {
		t.Errorf("before any loss, %v requests for logins, lists and profiles failed: %v", n, before.Failures)
	}

	for _, u := range r.OriginUse {
		if u.LastPlaybacks <= 0 || u.LastPlaybacks >= u.CPU {
			t.Errorf("an origin has used %+v", u)
		}
	}

	// Each viewer of the app, and not only each party, reads their profiles and their memory, and stores the channel.
	homes := before.Counts[Homes]
	if reads, changes := before.Counts[ProfileReads], before.Counts[ProfileChanges]; reads < 1.98*homes || changes < 0.99*homes {
		t.Errorf("%v viewers have loaded Home, and made %v reads and %v changes of profiles", homes, reads, changes)
	}
	// Each IPTV app loads two lists.
	if share := before.Counts[Lists] / 2 / (before.Counts[Lists]/2 + homes); share < 0.28 || share > 0.39 {
		t.Errorf("IPTV apps have a share of %.2f", share)
	}

	// Most of what IPTV apps lose with a zone is their own time-outs, and no start is quicker than its round trips and its segment.
	lost, arrival := r.viewing(s.Losses[2].At, r.Length), r.viewing(0, s.Losses[0].At)
	if waited := lost.delayed[silentEdge] + lost.delayed[staleDNS]; waited < lost.stalled.sum()/2 || waited > lost.stalled.sum()+lost.starting.sum() {
		t.Errorf("after the loss of the zone, viewers have waited %.0f s for time-outs: %+v", waited, lost)
	}
	if least := arrival.delayed[roundTrips] + arrival.delayed[firstSegment]; least < arrival.starting.sum()/2 || least > arrival.starting.sum() {
		t.Errorf("start-ups need at least %.0f s: %+v", least, arrival)
	}

	led, leads := r.Between(0, s.Losses[1].At-time.Second).Leader, r.afterLoss(1).Leader
	if led == "" || leads == "" || leads == led {
		t.Errorf("the leader is %q before the loss of the origin, and %q after it", led, leads)
	}
	checkFigures(t, r.lostOriginFigure(1))
	if median := quantile(r.zoneStalls(s.Losses[2].At).weir, 0.5); median >= ownZoneBar {
		t.Errorf("the lost zone stalls its viewers on weir's player for %v at the median", median)
	}
	if len(r.InZone) == 0 || r.Elsewhere == 0 {
		t.Errorf("%d players were in the lost zone, and %d elsewhere", len(r.InZone), r.Elsewhere)
	}
	least := map[Part]int{Edge: 1, Origin: 1, Zone: d.Edges/d.Zones - 1} // the zone may have lost an edge before
	for i, l := range s.Losses {
		lost := r.Between(0, l.At+time.Second).LostMachines - r.Between(0, l.At-time.Second).LostMachines
		if lost < least[l.What] {
			t.Errorf("the loss of the %s took %d machines", l.What, lost)
		}
		if after := r.afterLoss(i); after.Playing < 0.97*viewers {
			t.Errorf("after the loss of the %s %d players stalled, and %v viewers play", l.What, len(after.Stalls), after.Playing)
		}
	}
	if n := r.Between(0, s.Losses[1].At).MostFetches; n < 1 || n > fetchesBar {
		t.Errorf("a zone fetched a segment %d times", n)
	}
}

// The segments of a third of the audience move to autoscaled edges, and on to the CDN when those leave.
func TestNoViewerOfHLSNoticesAScaleIn(t *testing.T) {
	const viewers = 3_600
	d := smallDeployment(viewers, 6, 0.7)
	d.Edges, d.Autoscaled = 4, 2
	r := simulate(t, d, ScaleIn(viewers, 30*time.Second))
	checkFigures(t, slices.Concat(r.scaleInFigures(r.Length), r.neededFigures())...)
	checkUsed(t, r.Between(r.Scaling.Stop, r.Length), Offloaded)
}

// The match goes on without its origin if that is one of a pair, and else most viewers see it stop.
func TestOnlyAPairHidesALostOrigin(t *testing.T) {
	const viewers, loss = 900, 20 * time.Second
	play := func(pair bool) *Result {
		d := smallDeployment(viewers, 3, 0.4)
		d.Pair = pair
		return simulate(t, d, Scenario{Audience: []Level{{0, 0}, {10 * time.Second, viewers}}, Losses: []Loss{{loss, Origin}},
			Silent: true, Length: loss + 30*time.Second})
	}
	checkFigures(t, play(true).lostOriginFigure(0))
	if f := play(false).lostOriginFigure(0); !f.Missed {
		t.Errorf("without a pair, the lost origin stalls only %s of the viewers", f.Value)
	}
}

// Without a CDN, each kind of app gets a lower quality from edges that could not send the highest to all.
func TestFullEdgesLowerTheQualityOfEachApp(t *testing.T) {
	const viewers = 1_200
	for name, iptv := range map[string]float64{"weir's app": 0, "IPTV apps": 1} {
		t.Run(name, func(t *testing.T) {
			d := smallDeployment(viewers, 3, 1.1)
			d.CDN, d.IPTV = false, iptv
			r := simulate(t, d, Scenario{Audience: []Level{{0, 0}, {40 * time.Second, viewers}}, Length: 70 * time.Second})
			last := r.Between(r.Length-10*time.Second, r.Length)
			loaded := last.Playing * 10 / segmentDuration.Seconds()
			if last.Playing < 0.99*viewers || last.Bitrate > 0.8*d.Bitrate || last.Counts[Lowered] < 0.7*loaded {
				t.Errorf("%v viewers play at %.0f bit/s, and %v of their %v segments are lowered", last.Playing, last.Bitrate, last.Counts[Lowered], loaded)
			}
		})
	}
}

func TestLoginsAndPlaybackGoOnAfterAMishap(t *testing.T) {
	const viewers = 1_000
	f := func(m Mishap) (r *Result, after Span) {
		t.Helper()
		r = simulate(t, smallDeployment(viewers, 3, 0.6), Suffering(m, viewers, 16*time.Second))
		t.Log(describe([]report.Section{r.mishap()}))
		checkFigures(t, r.mishapFigures()...)
		return r, r.Between(r.MishapAt, r.Length)
	}
	r, after := f(AllGoHome)
	if rush := r.Between(r.MishapAt, r.MishapAt+2*time.Second); rush.Counts[Homes]+rush.Counts[Lists]/2 < 0.85*viewers {
		t.Errorf("Home was loaded %v times in two seconds, and %v lists", rush.Counts[Homes], rush.Counts[Lists])
	}
	if len(after.Startups)*r.Party < viewers*9/10 {
		t.Errorf("only %d players have started after Home", len(after.Startups))
	}

	r, after = f(Outage)
	if during := r.Between(r.MishapAt, r.MishapAt+outageLasts); during.Playing > 0 || len(after.Stalls)*r.Party < viewers*8/10 {
		t.Errorf("%v viewers play at the end of the outage, and %d players have stalled", during.Playing, len(after.Stalls))
	}

	_, after = f(DeadDatabase)
	if after.Counts[Rows] > 0 || after.Counts[FailedProfiles] == 0 || after.Counts[ProfileChanges] == 0 {
		t.Errorf("with a dead database, origins used %v rows, %v requests about profiles failed, and edges took %v changes",
			after.Counts[Rows], after.Counts[FailedProfiles], after.Counts[ProfileChanges])
	}
}

// While DNS names a lost edge, a device that has used weir's app before starts at an edge that it remembers. Any other waits
// for a time-out.
func TestAReturningDeviceStartsAtARememberedEdge(t *testing.T) {
	const viewers = 1_500
	d := smallDeployment(viewers, 3, 0.2)
	d.IPTV = 0
	r := simulate(t, d, Scenario{Audience: []Level{{0, 0}, {10 * time.Second, 0}, {15 * time.Second, viewers}},
		Losses: []Loss{{0, Edge}}, Silent: true, Length: 40 * time.Second})
	startups := r.Between(0, r.Length).Startups
	some := func(from, to time.Duration) bool {
		return slices.ContainsFunc(startups, func(took time.Duration) bool { return took >= from && took < to })
	}
	if !some(0, startPatience) || !some(startPatience+siteHeadStart, 6*time.Second) || !some(playerTimeout, r.Length) {
		t.Errorf("the start-ups are %v", startups)
	}
}
