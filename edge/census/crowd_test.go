package census

import (
	"fmt"
	"math"
	"math/rand/v2"
	"net/netip"
	"net/url"
	"testing"
	"time"

	"weir/edge/audience"
	"weir/edge/history"
	"weir/edge/internal/cmcd"
	"weir/edge/report"
	"weir/internal/transport/web"
)

// A scripted viewer watches for a known time. Networks, countries and devices are dealt out independently of each other.
type scripted struct {
	n           int
	from, until int // in turns of 2 s
	edge        string
}

const (
	stallingNetwork = "10.3.0.0/16"
	slowDevice      = "tv"
)

// countryOf is that of the networks 10.N.0.0/16.
func countryOf(a netip.Addr) string { return [...]string{"DE", "FR", "AT"}[a.As4()[1]%3] }

// request returns one for a file of the viewer's channel. One in five has an IPTV app, which reports nothing, and one in
// seven zaps after two minutes.
func (v scripted) request(turn int, file string, kind audience.Kind) *audience.Request {
	agent := [...]string{"Mozilla/5.0 (SMART-TV; Linux; Tizen 6.0)", "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X)",
		"Mozilla/5.0 (iPad; CPU OS 18_0 like Mac OS X)", "Mozilla/5.0 (Windows NT 10.0)", "TiviMate/5.1"}[v.n%5]
	network, channel := v.n/5%6, "news"
	if v.n%7 == 0 && turn >= v.from+60 {
		channel = "sport"
	}
	r := &audience.Request{Now: time.Now(), Path: "/live/" + channel + file, Kind: kind, Entry: kind == audience.Playlist,
		Header: new(web.NewHeader("User-Agent", agent)), Client: netip.AddrFrom4([4]byte{10, byte(network), byte(v.n >> 8), byte(v.n)})}
	data := fmt.Sprintf(`sid="%d %s"`, v.n, channel)
	switch {
	case turn == v.from+1 && v.n%5 == 0:
		data = "msd=4500," + data
	case turn == v.from+1:
		data = "msd=800," + data
	case (turn-v.from)%20 == 10 && network == 3:
		data = "bs,bsd=(1500)," + data
	case turn == v.from+30 && v.n%11 == 0: // any network has a few
		data = "bs,bsd=(500)," + data
	}
	if v.n%5 != 4 {
		r.CMCD = cmcd.OfEvent(data)
	}
	return r
}

// Operators bill by the totals.
func TestARehearsalIsInNoTotals(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		for turn := range 20 {
			for n := range 12 {
				r := scripted{n: n}.request(turn, "/720p/1.m4s", audience.Segment)
				r.Rehearsal = true
				f.edge(f.names()[n%2]).counter.Record(r).Add(segmentSize)
			}
			f.watch(1, 2*time.Second, staying)
		}
		if now, err := f.edge("e01").Viewers(f.t.Context(), ""); err != nil || now.Viewers != 13 {
			t.Errorf("%d viewers now, %v", now.Viewers, err)
		}
		time.Sleep(2 * time.Minute)
		f.bill(1, 39*time.Second, 39*time.Second, 0)
	})
}

// The morning after, the report has the crowd as it was, although each edge was restarted meanwhile.
func TestTheReportOfAScriptedCrowdIsTrue(t *testing.T) {
	t.Run("viewers stay at an edge until it stops", func(t *testing.T) { testCrowd(t, false, 0.005) })
	t.Run("all are dealt out anew when an edge stops or returns", func(t *testing.T) { testCrowd(t, true, 0.02) })
}

func testCrowd(t *testing.T, reshuffles bool, tolerance float64) {
	inFleet(t, edgeNames(3), func(f *fleet) {
		var crowd []scripted
		var hours float64
		var starts int64
		for n := range 210 {
			v := scripted{n: n, from: n * 13 % 60, until: 240 + n*17%60}
			crowd, hours, starts = append(crowd, v), hours+float64(v.until-v.from)*2/3600, starts+1
			if n%7 == 0 {
				starts++
			}
		}
		stops, returns := map[int]string{80: "e01", 140: "e02", 200: "e03"}, map[int]string{90: "e01", 150: "e02", 210: "e03"}
		for turn := range 300 {
			time.Sleep(time.Second)
			if name := stops[turn]; name != "" {
				f.stop(name)
			}
			if name := returns[turn]; name != "" {
				f.start(name)
			}
			time.Sleep(250 * time.Millisecond) // so that no request comes in the instant in which its edge counts
			names := f.names()
			for i := range crowd {
				v := &crowd[i]
				if reshuffles {
					v.edge = names[v.n%len(names)]
				} else if f.edge(v.edge) == nil {
					v.edge = names[v.n/30%len(names)]
				}
				counter := f.edge(v.edge).counter
				if turn == v.from || turn == v.from+60 && v.n%7 == 0 {
					counter.Record(v.request(turn, "/index.m3u8", audience.Playlist))
				}
				if turn >= v.from && turn < v.until {
					counter.Record(v.request(turn, "/720p/1.m4s", audience.Segment)).Add(segmentSize)
					f.sent += segmentSize
				}
			}
			time.Sleep(750 * time.Millisecond)
		}
		time.Sleep(3 * time.Minute)

		all := hours * float64(time.Hour)
		f.bill(208, time.Duration(all*(1-tolerance)), time.Duration(all*(1+tolerance)), 0) // two have zapped before all have come
		peak := int64(210)
		if reshuffles {
			peak += 5 // who have zapped and moved within 30 s, and so are on both channels
		}
		for _, name := range f.names() {
			r, err := report.New(report.Options{Read: f.edge(name).Shelf().Read}).Report(f.t.Context(), url.Values{})
			if err != nil {
				t.Fatal(err)
			}
			sum := r.Total
			t.Logf("%s: %d viewers, peak %d, %.3f of %.3f hours, %d starts", name, *sum.Viewers, sum.Peak, sum.Hours, hours, sum.Starts)
			if *sum.Viewers != 210 || *sum.Reporting != 168 || sum.Peak != peak || math.Abs(sum.Hours/hours-1) > tolerance || sum.Starts != starts ||
				sum.EdgeBytes != f.sent || sum.StartTimes.Starts != 168 {
				t.Errorf("%s: %d report, %d start times, %d of %d bytes", name, *sum.Reporting, sum.StartTimes.Starts, sum.EdgeBytes, f.sent)
			}
			got := map[string]string{}
			for _, b := range r.Breakdowns {
				if len(b.Rows) > 0 {
					got[b.By] = fmt.Sprint(b.Rows[0].Value, " ", b.Rows[0].Trouble, " ", *b.Rows[0].Viewers, " of ", len(b.Rows))
				}
			}
			for by, want := range map[string]string{"network": stallingNetwork + " stalls 35 of 6", "device": slowDevice + " slow_starts 42 of 5",
				"country": "DE stalls 70 of 3"} {
				if got[by] != want {
					t.Errorf("%s: by %s the first is %q, want %q", name, by, got[by], want)
				}
			}
		}
	})
}

// Each viewer turns to another channel every 8 to 24 s, at any moment between two segments.
func TestTheTimeOfACrowdThatZapsIsTrue(t *testing.T) {
	f := func(name string, edgeOf func(viewer, zaps int) int) {
		t.Run(name, func(t *testing.T) {
			inFleet(t, edgeNames(3), func(f *fleet) {
				const tick, ticks, ticksOfSegment = 100 * time.Millisecond, 3000, 20
				var crowd [40]struct{ zaps, began, until int }
				random, names := rand.New(rand.NewPCG(1, 2)), f.names()
				var hours float64
				time.Sleep(tick / 2)
				for now := range ticks + 240 {
					for n := range crowd {
						v := &crowd[n]
						fetch := func(file string, kind audience.Kind) {
							r := scripted{n: n}.request(0, file, kind)
							r.Path, r.CMCD = fmt.Sprint("/live/c", (n+v.zaps)%10, file), cmcd.Data{}
							f.edge(names[edgeOf(n, v.zaps)%len(names)]).counter.Record(r)
						}
						if now == v.until && now < ticks {
							v.zaps, v.began, v.until = v.zaps+1, now, now+80+random.IntN(160)
							hours += float64(v.until-now) * tick.Hours()
							fetch("/index.m3u8", audience.Playlist)
						}
						if now < v.until && (now-v.began)%ticksOfSegment == 0 {
							fetch("/720p/1.m4s", audience.Segment)
						}
					}
					time.Sleep(tick)
				}
				time.Sleep(3 * time.Minute)
				got := float64(f.read("e02", allTime()).Figures[history.Watched]) / 3.6e6
				t.Logf("%.3f of %.3f hours", got, hours)
				if math.Abs(got/hours-1) > 0.01 {
					t.Fail()
				}
			})
		})
	}
	f("on one edge", staying)
	f("to another edge", roundRobin)
}
