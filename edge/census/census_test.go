package census

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/cluster/ledger"
	"weir/edge/history"
)

// Thirty viewers who watch for ten minutes are five hours, on whichever edges.
func TestEveryEdgeHasTheBill(t *testing.T) {
	const all = 30 * (10*time.Minute - time.Second) // from the first segment to the middle of the last
	inFleet(t, edgeNames(3), func(f *fleet) {
		f.watch(30, 10*time.Minute, staying)
		time.Sleep(time.Minute)
		f.bill(30, all, all, 0)
	})
	inFleet(t, edgeNames(3), func(f *fleet) {
		f.watch(30, 10*time.Minute, roundRobin)
		time.Sleep(time.Minute)
		f.bill(30, all-30*step, all, 0)
	})
}

func TestMidnightDividesTheTotals(t *testing.T) {
	inFleet(t, nil, func(f *fleet) {
		time.Sleep(24*time.Hour - time.Minute)
		f.start("e01")
		f.watch(10, 50*time.Second, staying)
		time.Sleep(50 * time.Second)
		f.watch(20, 20*time.Second, staying)
		time.Sleep(time.Minute)
		got, _ := json.Marshal(f.days("e01"))
		want := `{"days":[{"day":"2000-01-01","channel":"news","peak":10,"peak_at":"2000-01-01T23:59:10Z","hours":0.1361111111111111,"bytes":250000},` +
			`{"day":"2000-01-02","channel":"news","peak":20,"peak_at":"2000-01-02T00:00:50Z","hours":0.10555555555555556,"bytes":200000}]}`
		if string(got) != want {
			t.Errorf("%s", got)
		}
		for days, want := range map[int]int{1: 380, 2: 870} {
			if hours, err := f.edge("e01").Hours(days); err != nil || int(3600*hours["news"]+0.5) != want {
				t.Errorf("in %d days: %v hours, %v; want %d s", days, hours, err, want)
			}
		}
		for query, want := range map[[3]string]int{{}: 2, {"sport"}: 0, {"news", "2000-01-02"}: 1, {"", "", "2000-01-01"}: 1, {"", "", "2000-02-01"}: 1} {
			if all, err := f.edge("e01").Days(f.t.Context(), query[0], query[1], query[2]); err != nil || len(all.Days) != want {
				t.Errorf("%q: %+v, %v", query, all, err)
			}
		}
		for _, period := range [][2]string{{"2000-1-1", ""}, {"", "2000-02-30"}, {"2000-01-02", "2000-01-01"}} {
			if _, err := f.edge("e01").Days(f.t.Context(), "", period[0], period[1]); err == nil {
				t.Errorf("%q is accepted", period)
			}
		}
	})
}

// Neither an upgrade nor new machines cost a byte of the bill.
func TestTheBillSurvivesRestarts(t *testing.T) {
	const all = 30 * 4 * time.Minute
	f := func(name string, restart func(f *fleet, turn int)) {
		t.Run(name, func(t *testing.T) {
			inFleet(t, edgeNames(3), func(f *fleet) {
				for turn := range 3 {
					f.watch(30, 64*time.Second, staying) // so that the stop is between two rounds
					restart(f, turn)
				}
				f.watch(30, 48*time.Second, staying)
				time.Sleep(time.Minute)
				f.bill(30, all-30*8*time.Second, all, 0) // less the time around each restart
			})
		})
	}
	f("one by one", func(f *fleet, turn int) { f.stop(edgeNames(3)[turn]); f.start(edgeNames(3)[turn]) })
	f("one by one, with new disks", func(f *fleet, turn int) {
		name := edgeNames(3)[turn]
		f.stop(name)
		delete(f.disks, name)
		f.start(name)
	})
	f("all, and none can tell another", func(f *fleet, _ int) {
		f.change(func() { f.fault = func(_, _ string) fault { return unreachable } })
		for _, name := range f.names() {
			f.stop(name)
		}
		f.change(func() { f.fault = nil })
		for _, name := range edgeNames(3) {
			f.start(name)
		}
	})
}

// What the keeper has sent itself since its last round is all that is lost with it, and the chart goes on.
func TestAnotherEdgeTakesOverFromALostKeeper(t *testing.T) {
	inFleet(t, edgeNames(3), func(f *fleet) {
		f.watch(30, 64*time.Second, staying)
		f.kill("e01")
		f.watch(30, 56*time.Second, staying)
		if got := f.chart("e03", "news"); got != "00:00:10 "+strings.Repeat("30 ", 12) {
			t.Error(got)
		}
		time.Sleep(time.Minute)
		f.bill(30, 30*110*time.Second, 30*120*time.Second, 10*3*segmentSize)
	})
}

// Edges that lose each other, or each other's answers, delay the totals, and neither lose nor double them.
func TestFaultsBetweenEdgesCountNothingTwice(t *testing.T) {
	const all = 40 * (6*time.Minute - time.Second)
	f := func(name string, how func(from, to string) fault) {
		t.Run(name, func(t *testing.T) {
			inFleet(t, edgeNames(4), func(f *fleet) {
				f.watch(40, time.Minute, staying)
				f.change(func() { f.fault = how })
				f.watch(40, 4*time.Minute, staying)
				f.change(func() { f.fault = nil })
				f.watch(40, time.Minute, staying)
				time.Sleep(time.Minute)
				f.bill(40, all, all, 0)
			})
		})
	}
	when := func(is bool, how fault) fault {
		if is {
			return how
		}
		return none
	}
	f("a partition", func(from, to string) fault { return when(from < "e03" != (to < "e03"), unreachable) })
	f("two keepers", func(from, to string) fault { return when(from == "e01" && to == "e02", unreachable) })
	f("lost answers", func(_, to string) fault { return when(to == "e03", responseLost) })
	f("an edge that hangs", func(_, to string) fault { return when(to == "e03", hangs) })
	rng := rand.New(rand.NewPCG(2, 3))
	f("anything", func(_, _ string) fault { return fault(rng.IntN(4)) })
}

// A request that the network has delayed must not make the edge send again what a later one has collected.
func TestALateCollectionIsRefused(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		f.watch(1, 4*time.Second, staying)
		m := f.edge("e01").meter
		if r, _, err := m.read(&collection{Run: 7, Round: 2}); err != nil || r.Usage["news"].Bytes == 0 {
			t.Fatal(r, err)
		}
		if r, _, err := m.read(&collection{Run: 7, Round: 1}); err == nil {
			t.Error(r)
		}
	})
}

func TestRequestsGrowWithTheClusterAndNotWithItsSquare(t *testing.T) {
	inFleet(t, edgeNames(20), func(f *fleet) {
		requests := func(d time.Duration) (all int) {
			f.change(func() { clear(f.requests) })
			f.watch(40, d, staying)
			f.change(func() {
				for _, n := range f.requests {
					all += n
				}
			})
			return all
		}
		if n := requests(6 * step); n-f.requests["e01"] != 6*2*19 || f.requests["e01"] > 19 { // each edge fetches the minute's page
			t.Errorf("%d requests in six rounds, %d of them to the keeper", n, f.requests["e01"])
		}
		f.change(func() {
			f.fault = func(from, to string) fault { return map[bool]fault{true: unreachable}[from == "e01" || to == "e01"] }
		})
		if n := requests(6 * step); n > 6*3*19 {
			t.Errorf("%d requests in the six rounds after the keeper was cut off", n)
		}
	})
}

func TestOperatorsShareASurvey(t *testing.T) {
	inFleet(t, edgeNames(3), func(f *fleet) {
		f.watch(30, 4*time.Second, staying)
		f.change(func() { f.fault = func(_, to string) fault { return map[string]fault{"e03": hangs}[to] } })
		began := time.Now()
		var looking sync.WaitGroup
		for i := range 50 {
			looking.Go(func() {
				time.Sleep(time.Duration(i) * 50 * time.Millisecond)
				v, err := f.edge("e01").Viewers(f.t.Context(), "news")
				if err != nil || v.Viewers != 20 || v.Edges[2].Error != "no response within 2s" {
					t.Errorf("%+v, %v", v, err)
				}
			})
		}
		looking.Wait()
		f.change(func() {
			f.fault = nil
			if f.requests["e02"] != 1 || time.Since(began) > 3*time.Second {
				t.Errorf("%d requests, %v", f.requests["e02"], time.Since(began))
			}
		})
	})
}

// chart returns an edge's history of a channel as text.
func (f *fleet) chart(edge, channel string) string {
	h := f.edge(edge).History(f.t.Context(), channel)
	text := h.Start.Format(time.TimeOnly) + " "
	for _, n := range h.Viewers {
		if n == nil {
			text += "- "
		} else {
			text += fmt.Sprint(*n, " ")
		}
	}
	return text
}

func TestTheHistoryHasTheLastHour(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		is := func(edge, channel, want string) {
			t.Helper()
			if got := f.chart(edge, channel); got != want {
				t.Errorf("%s, %q: %s, want %s", edge, channel, got, want)
			}
		}
		is("e01", "", "00:00:00 ")
		f.fetch("e02", "sport", 9)
		f.watch(4, 20*time.Second, staying)
		time.Sleep(40 * time.Second)
		is("e02", "", "00:00:10 5 5 5 4 4 0 ")
		is("e01", "sport", "00:00:10 1 1 1 0 0 0 ")
		f.stop("e01")
		f.start("e01")
		is("e01", "news", "00:00:10 4 4 4 4 4 0 ")
		f.change(func() { f.fault = func(_, _ string) fault { return unreachable } })
		time.Sleep(20 * time.Second)
		is("e02", "news", "00:00:10 4 4 4 4 4 0 - 0 ")
		time.Sleep(time.Hour)
		is("e02", "news", "00:01:30 "+strings.Repeat("0 ", 360))
	})
}

// Names of channels may be long and many, and a peer listener takes 64 KiB.
func TestManyChannelsFitIntoRequests(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		rng, name := rand.NewChaCha8([32]byte{}), make([]byte, 95)
		for range 1000 {
			_, _ = rng.Read(name)
			f.fetch("e02", hex.EncodeToString(name), 1)
		}
		time.Sleep(step)
		f.bill(1, 0, 0, 0)
		if got := f.chart("e02", hex.EncodeToString(name)); got != "00:00:10 1 " {
			t.Error(got)
		}
		f.start("e03")
		time.Sleep(step)
		if all := f.days("e03"); len(all.Days) != 1000 {
			t.Errorf("a new edge has %d rows", len(all.Days))
		}
	})
}

func FuzzRequest(f *testing.F) {
	p := (&content{ref: ref{"2026-12-26", 1, 1}, Rows: []row{{Channel: "news", Peak: 1, Bytes: 1}}}).page()
	minutePage := history.NewPage(history.Ref{Level: history.Minute, Version: 1}, history.Tally{"news": {}})
	for _, q := range []request{
		{Snapshot: true, Collect: &collection{"e0", 1, 2, 1, false, 0, 0}}, {History: &span{"news", 5}}, {Want: []uint64{1}, Digests: new(digests)},
		{Snapshot: true, Collect: &collection{"e0", 1, 2, 1, false, leastRoom, 60}, Relay: []relayed{{Edge: "e2", Got: 1}}},
		{Slot: slotOf(time.Now()), Counts: []count{{"news", 1, 0.5}}, Pages: [][]byte{p.data}},
		{Notice: &notice{Edge: "e2"}, Digests: new(digests), Digest: true, List: new(int64(0)), Query: &remoteQuery{Zone: "UTC"}},
		{Piece: &piece{Ref: minutePage.Ref, Last: true, Data: minutePage.Form}, Fetch: []history.Ref{minutePage.Ref}, Offer: []history.Ref{minutePage.Ref}},
	} {
		text, _ := json.Marshal(q)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		c := New(Options{Edge: "e1", Own: noAudience{}, Peers: func() []cluster.Peer { return nil }})
		if resp, err := c.Serve(t.Context(), ledger.Letter(Path, text)); err == nil {
			resp.Close()
		}
		if _, err := c.Days(t.Context(), "", "0000-01-01", "9999-12-31"); err != nil {
			t.Fatal(err)
		}
	})
}

type noAudience struct{}

func (noAudience) Snapshot() *audience.Snapshot             { return new(audience.Snapshot) }
func (noAudience) Count() *audience.Snapshot                { return new(audience.Snapshot) }
func (noAudience) TakeHistory(bool) map[int64]history.Tally { return nil }
