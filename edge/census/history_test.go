package census

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/history"
	"weir/internal/storage/disk/disktest"
)

func allTime() history.Query {
	return history.Query{From: time.Date(1990, 1, 1, 0, 0, 0, 0, time.UTC), To: time.Date(2090, 1, 1, 0, 0, 0, 0, time.UTC), Step: history.Day}
}

// A fullResult also has the distinct viewers of each title.
type fullResult struct {
	*history.Result
	Titles history.Tally
}

func readAll(t *testing.T, c *Census, q history.Query) (r fullResult) {
	t.Helper()
	q.Choose = func(watched history.Tally) history.Tally {
		r.Titles = watched
		return watched
	}
	whole, err := c.Read(t.Context(), q)
	if err != nil {
		t.Fatal(err)
	}
	r.Result = whole
	return r
}

func (f *fleet) read(edge string, q history.Query) fullResult {
	f.t.Helper()
	return readAll(f.t, f.edge(edge).Census, q)
}

// report checks the history that every edge reads: the peak, the distinct viewers, the time of the day totals within 2 %,
// and the bytes, of which lost may be missing.
func (f *fleet) report(peak, viewers, lost int64) {
	f.t.Helper()
	for _, name := range f.names() {
		r, hours := f.read(name, allTime()), 0.0
		for _, d := range f.days(name).Days {
			hours += d.Hours
		}
		least := 0.98 * hours * (1 - float64(lost)/float64(f.sent))
		for _, t := range []*history.Title{&r.Title, r.Titles.Title("news")} {
			distinct, _, _ := t.Viewers.Count()
			got, watched, bytes := t.Figures[history.Peak], float64(t.Figures[history.Watched])/3.6e6, t.Figures[history.EdgeBytes]
			if got != peak || distinct != viewers || watched < least || watched > 1.02*hours || bytes > f.sent || bytes < f.sent-lost || r.Undated {
				f.t.Errorf("%s: peak %d of %d viewers, %.3f h, %d bytes, undated: %v; want %d of %d, %.3f h, %d less at most %d",
					name, got, distinct, watched, bytes, r.Undated, peak, viewers, hours, f.sent, lost)
			}
		}
	}
}

func (f *fleet) historyWarns(edge, want string) {
	f.t.Helper()
	if got := strings.Join(f.edge(edge).HistoryWarnings(), "\n"); !strings.Contains(got, want) || want == "" && got != "" {
		f.t.Errorf("warnings: %q, want %q", got, want)
	}
}

func TestEveryEdgeHasTheHistory(t *testing.T) {
	for _, edgeOf := range []func(viewer, turn int) int{staying, roundRobin} {
		inFleet(t, edgeNames(3), func(f *fleet) {
			f.watch(30, 5*time.Minute, edgeOf)
			time.Sleep(70 * time.Second)
			f.report(30, 30, 0)
			f.historyWarns("e02", "")
		})
	}
}

func TestTheHistoryOfOneEdgeSurvivesAStopAndAPowerCut(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		f.watch(10, 32*time.Second, staying)
		f.stop("e01")
		f.start("e01")
		f.report(10, 10, 0)
		f.watch(10, 20*time.Second, staying)
		time.Sleep(20 * time.Second)
		f.kill("e01")
		f.start("e01")
		f.report(10, 10, 0)
	})
}

// Each edge is restarted in turn, or is replaced by a new machine.
func TestTheHistorySurvivesRestartsAndLostMachines(t *testing.T) {
	for _, losesDisk := range []bool{false, true} {
		inFleet(t, edgeNames(3), func(f *fleet) {
			for _, name := range edgeNames(3) {
				f.watch(30, 2*time.Minute+4*time.Second, staying)
				f.stop(name)
				if losesDisk {
					delete(f.disks, name)
				}
				f.start(name)
				time.Sleep(2 * noticeTime)
			}
			f.report(30, 30, 0)
		})
	}
}

// What the keeper has sent itself in that minute is all that is lost with it.
func TestTheHistorySurvivesACrashOfTheKeeper(t *testing.T) {
	inFleet(t, edgeNames(3), func(f *fleet) {
		f.watch(30, 174*time.Second, staying)
		f.kill("e01")
		f.watch(30, time.Minute, func(viewer, _ int) int { return viewer%3 + 1 })
		time.Sleep(2 * time.Minute)
		f.report(30, 30, 10*28*segmentSize)
	})
}

func TestFaultsBetweenEdgesNeitherLoseNorDoubleTheHistory(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 3))
	for name, how := range map[string]func(from, to string) fault{
		"a split":        func(from, to string) fault { return map[bool]fault{true: unreachable}[from < "e03" != (to < "e03")] },
		"lost responses": func(_, to string) fault { return map[string]fault{"e03": responseLost}[to] },
		"anything":       func(_, _ string) fault { return fault(rng.IntN(5)) },
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, edgeNames(4), func(f *fleet) {
				f.watch(20, 54*time.Second, staying)
				f.change(func() { f.fault = how })
				f.watch(20, 3*time.Minute, staying)
				time.Sleep(2 * noticeTime) // so that no notice names those minutes
				f.change(func() { f.fault = nil })
				time.Sleep(2 * time.Minute)
				f.report(20, 20, 0)
			})
		})
	}
}

// crowd returns a page that does not fit into a request.
func crowd(r history.Ref) history.Page {
	t, rng := history.Tally{}, rand.New(rand.NewPCG(1, 2))
	for range 16_000 {
		viewer := rng.Uint64()
		t.Title("sport").Viewers.Add(viewer, true)
		t.Title(history.AllTitles).Viewers.Add(viewer, true)
	}
	return history.NewPage(r, t)
}

// The edge has left the cluster when it stops, and its disk is never read again.
func TestAnEdgeThatStopsHandsOverALargePage(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		e, p := f.edge("e02"), crowd(history.Ref{Level: history.Minute, Start: minuteOf(time.Now()), ID: 1, Version: 1})
		if len(p.Form) <= maxRequest {
			t.Fatalf("it has only %d bytes", len(p.Form))
		}
		e.store.shelve(p)
		e.chronicle.written[p.ID] = p.Ref
		f.change(func() { f.fault = func(from, _ string) fault { return map[string]fault{"e01": unreachable}[from] } })
		f.stop("e02")
		if got, err := f.edge("e01").Shelf().Page(p.Ref); err != nil || !reflect.DeepEqual(got, p) {
			t.Errorf("%v, %v", got.Ref, err)
		}
	})
}

// The keeper has no directory and another edge is autoscaled. Both read the copy of the third.
func TestEdgesWithoutACopyReadAnothers(t *testing.T) {
	inFleet(t, nil, func(f *fleet) {
		f.configure = func(o *Options) {
			o.Autoscaled = func(edge string) bool { return edge == "e02" }
			o.Dir = map[bool]string{true: dir}[o.Edge != "e01"]
		}
		for _, name := range edgeNames(3) {
			f.start(name)
		}
		f.watch(30, 150*time.Second, staying)
		if refs := f.edge("e02").Shelf().Refs(); len(refs) > 0 {
			t.Errorf("the autoscaled edge has %v", refs)
		}
		f.stop("e01")
		f.start("e01")
		time.Sleep(2 * time.Minute)
		f.report(30, 30, 0)
		f.historyWarns("e02", "")

		start := time.Date(1999, 7, 1, 22, 30, 0, 0, time.UTC)
		page := history.Tally{}
		page.Title(history.AllTitles).Part(history.Part{By: history.Country, Value: "a b"}).Viewers.Add(1<<60, true)
		for i := range 400 { // whose names do not fit into one request
			page.Title(fmt.Sprintf("%0190d", i)).Viewers.Add(uint64(i)<<40, false)
		}
		f.edge("e03").store.shelve(history.NewPage(history.Ref{Level: history.Minute, Start: start.Unix(), Version: 1}, page))
		zone, err := time.LoadLocation("Europe/Berlin")
		if err != nil {
			t.Fatal(err)
		}
		q := allTime()
		q.From = q.From.In(zone) // in winter
		own, _ := json.Marshal(f.read("e03", q))
		if other, _ := json.Marshal(f.read("e02", q)); string(other) != string(own) || !strings.Contains(string(own), "1999-07-02T00:00:00+02:00") {
			t.Errorf("it reads\n%.2000s\nand not\n%.2000s", other, own)
		}

		series, pages := q, map[time.Time]history.Tally{} // the names of its episodes do not fit into one request either
		for i := range 2000 {
			name, at := fmt.Sprintf("/vod/a-long-running-daily-series-episode-%04d", i), start.Add(time.Duration(1+i%3*24)*time.Hour)
			series.Titles = append(series.Titles, name)
			episode := history.Tally{}
			for _, row := range []*history.Row{&episode.Title(name).Row, episode.Title(name).Part(history.Part{By: history.Country, Value: "DE"})} {
				row.Viewers.Add(uint64(i%700)<<40, false)
				row.Figures[history.Watched], row.Figures[history.Peak] = 1000, int64(i)
			}
			if pages[at] == nil {
				pages[at] = history.Tally{}
			}
			pages[at].Add(episode)
		}
		for at, page := range pages {
			f.edge("e03").store.shelve(history.NewPage(history.Ref{Level: history.Minute, Start: at.Unix(), Version: 1}, page))
		}
		own, _ = json.Marshal(f.read("e03", series))
		if other, _ := json.Marshal(f.read("e02", series)); string(other) != string(own) || !strings.Contains(string(own), "2000000") {
			t.Errorf("of a series it reads\n%.2000s\nand not\n%.2000s", other, own)
		}

		f.kill("e03")
		f.read("e02", q)
		f.historyWarns("e02", "no edge that keeps the history")
	})
}

func TestEdgesWithoutDirectoriesKeepTheHistoryThroughRestarts(t *testing.T) {
	inFleet(t, nil, func(f *fleet) {
		f.configure = func(o *Options) { o.Dir = "" }
		f.start("e01")
		f.start("e02")
		for _, name := range f.names() {
			f.watch(10, 64*time.Second, staying)
			time.Sleep(2 * noticeTime)
			f.kill(name)
			f.start(name)
		}
		time.Sleep(2 * step)
		f.report(10, 10, 0)
	})
}

// A new edge gets the newest days first, a bounded number of pages in each step, and then asks no more.
func TestANewEdgeCopiesTheHistoryInSteps(t *testing.T) {
	for _, old := range edgeNames(2) {
		inFleet(t, []string{old}, func(f *fleet) {
			const days, ofEach = 6, 200
			tally := history.Tally{history.AllTitles: {Row: history.Row{Figures: history.Figures{history.EdgeBytes: 1}}}}
			for i := range int64(days * ofEach) {
				start := minuteOf(time.Now()) - (1+i/ofEach)*24*60*minute + i%ofEach*minute
				f.edge(old).Shelf().Put(history.NewPage(history.Ref{Level: history.Minute, Start: start, Version: 1}, tally))
			}
			time.Sleep(2 * scanInterval)
			name := map[string]string{"e01": "e02", "e02": "e01"}[old]
			f.start(name)
			time.Sleep(step)
			yesterday := history.Query{From: time.Now().Add(-25 * time.Hour), To: time.Now(), Step: history.Hour}
			if n := len(f.edge(name).Shelf().Refs()); n > maxRepaired || f.read(name, yesterday).Figures[history.EdgeBytes] != ofEach {
				t.Errorf("%s has %d pages after a step, and maybe not yesterday's", name, n)
			}
			f.historyWarns(name, "still copying")
			lacked := f.edge(name).LacksHistoryOf(f.t.Context(), old)
			time.Sleep(time.Minute)
			f.historyWarns(name, "")
			if lacks := f.edge(name).LacksHistoryOf(f.t.Context(), old); !lacked || lacks {
				t.Errorf("%s lacks some of the history: %t at first, and %t now", name, lacked, lacks)
			}
			if own, other := f.edge(name).Shelf().Digests(), f.edge(old).Shelf().Digests(); len(own) != days || !reflect.DeepEqual(own, other) {
				t.Errorf("%s has %v, and not %v", name, own, other)
			}
			f.change(func() { clear(f.requests) })
			time.Sleep(6 * step)
			f.change(func() {
				if f.requests["e01"] != 0 || f.requests["e02"] != 6*2 {
					t.Errorf("requests in six rounds: %v", f.requests)
				}
			})
		})
	}
}

func TestADamagedPageOfTheHistoryIsReplaced(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		f.watch(10, 20*time.Second, staying)
		time.Sleep(20 * time.Minute)
		for _, r := range f.edge("e02").Shelf().Refs() {
			if err := f.disks["e02"].Edit(f.fileOf("e02", r), func(b []byte) []byte { return b[:3] }); err != nil {
				t.Fatal(err)
			}
		}
		if f.read("e02", allTime()).Missing == 0 {
			t.Error("no page is missing")
		}
		f.historyWarns("e02", "was damaged")
		time.Sleep(2 * step)
		f.historyWarns("e02", "")
		f.report(10, 10, 0)
	})
}

// The totals may still use the room that the history leaves free.
func TestTheHistoryWaitsInMemoryWhileTheDiskIsNearlyFull(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		f.disks["e01"].Full(keepFree)
		f.watch(10, 2*time.Minute, staying)
		time.Sleep(2 * time.Minute)
		f.report(10, 10, 0)
		f.warns("e01", "")
		f.historyWarns("e01", "nearly full")
		if testutil.ToFloat64(f.edge("e01").store.faults.write) == 0 {
			t.Error("no fault was counted")
		}
		f.disks["e01"].Room(-1)
		time.Sleep(scanInterval + time.Second)
		f.historyWarns("e01", "")
		f.kill("e01")
		f.start("e01")
		f.report(10, 10, 0)
	})
}

func TestADiskThatHangsKeepsTheHistoryFromNoOtherEdge(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		f.watch(10, 2*time.Minute, staying)
		f.disks["e01"].Stall(disktest.ReadDir, disktest.Open, disktest.Create)
		f.watch(10, 2*time.Minute, staying)
		time.Sleep(2 * time.Minute)
		f.historyWarns("e01", "has not responded")
		if _, err := f.edge("e01").Read(f.t.Context(), allTime()); err != errSlowDisk {
			t.Errorf("a report ends with %v", err)
		}
		f.kill("e01")
		f.report(10, 10, 0)
	})
}

// A skewedAudience is that of an edge whose clock is ahead.
type skewedAudience struct {
	Audience
	ahead time.Duration
}

func (a skewedAudience) Snapshot() *audience.Snapshot {
	s := *a.Audience.Snapshot()
	s.At = s.At.Add(a.ahead)
	return &s
}

func (a skewedAudience) TakeHistory(stopping bool) map[int64]history.Tally {
	all := map[int64]history.Tally{}
	for start, t := range a.Audience.TakeHistory(stopping) {
		all[start+int64(a.ahead.Seconds())] = t
	}
	return all
}

// All edges of a bubble have one clock, so a wrong keeper is one to which the two others are ahead.
func TestOneWrongClockDatesNoMinute(t *testing.T) {
	const year = 365 * 24 * time.Hour
	f := func(ahead map[string]time.Duration, want time.Duration) {
		t.Helper()
		inFleet(t, nil, func(f *fleet) {
			f.configure = func(o *Options) { o.Own = skewedAudience{o.Own, ahead[o.Edge]} }
			for _, name := range edgeNames(3) {
				f.start(name)
			}
			began := time.Now().Add(want)
			f.watch(30, 3*time.Minute, staying)
			time.Sleep(2 * time.Minute)
			r := f.read("e01", history.Query{From: began, To: began.Add(6 * time.Minute), Step: history.Minute})
			if r.Figures[history.EdgeBytes] != f.sent || r.Figures[history.Peak] != 30 {
				t.Errorf("%v: peak %d, and %d of %d bytes", ahead, r.Figures[history.Peak], r.Figures[history.EdgeBytes], f.sent)
			}
		})
	}
	f(map[string]time.Duration{"e02": year}, 0)
	f(map[string]time.Duration{"e03": -year}, 0)
	f(map[string]time.Duration{"e02": year, "e03": year}, year)
}

// An edge whose clock is 20 minutes ahead gives its tallies the keeper's minutes, also when it writes them itself.
func TestAMeterUsesTheKeepersClock(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		want := minuteOf(time.Now().Add(-20 * time.Minute))
		f.watch(1, 4*time.Second, staying)
		m := f.edge("e01").meter
		if _, _, err := m.read(&collection{Run: 7, Round: 1, Room: leastRoom, Now: time.Now().Unix() - 20*minute}); err != nil {
			t.Fatal(err)
		}
		if got := m.take(true); len(got) != 1 || got[want] == nil {
			t.Errorf("%v, want the minute %d", got, want)
		}
	})
}

func TestDayTotalsMigrateWholeAndOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = "1999-12-30"
		d, peakAt := disktest.NewFake(), time.Date(1999, 12, 30, 20, 45, 0, 0, time.UTC)
		run := func(do func(*Census)) (created int) {
			before := d.Calls(disktest.Create)
			c := New(Options{Edge: "e01", Dir: dir, FS: d.FS(), Log: slog.New(slog.DiscardHandler), Peers: func() []cluster.Peer { return nil }})
			var running sync.WaitGroup
			ctx, cancel := context.WithCancel(t.Context())
			running.Go(func() { _ = c.RunDisk(ctx) })
			synctest.Wait()
			do(c)
			cancel()
			running.Wait()
			return d.Calls(disktest.Create) - before
		}
		has := func(c *Census, want string) {
			t.Helper()
			r := readAll(t, c, allTime())
			var got []string
			for _, f := range []history.Figures{r.Figures, r.Titles.Title("news").Figures, r.Titles.Title("/vod/film").Figures, r.Part(history.Part{By: history.CDN, Value: "far"}).Figures} {
				got = append(got, fmt.Sprint(f[history.Peak], f[history.Watched], f[history.EdgeBytes], f[history.CDNBytes]))
			}
			if at := r.Figures[history.PeakAt]; strings.Join(got, ", ") != want || at != peakAt.Unix()/minute || len(r.Titles) != 2 {
				t.Errorf("%q with the peak at %d and %d titles, want %s", got, at, len(r.Titles), want)
			}
		}
		const want = "7 9300000 1110 50, 7 9000000 1100 0, 2 300000 10 0, 3 400 0 50"
		run(func(c *Census) {
			c.book.put((&content{ref: ref{day, 1, 3}, Rows: []row{{Channel: "news", Peak: 7, PeakAt: peakAt, Watched: 8e6, Bytes: 1000},
				{Channel: "/vod/film", Peak: 2, PeakAt: peakAt.Add(time.Hour), Watched: 3e5, Bytes: 10}, {Channel: "(cdn) far", Peak: 3, Watched: 400, Bytes: 50}}}).page())
			c.book.put((&content{ref: ref{day, 2, 1}, Tallied: true, Rows: []row{{Channel: "news", Peak: 5, Watched: 1e6, Bytes: 100}}}).page())
			time.Sleep(2 * scanInterval)
			has(c, want)
			late := &history.Title{Row: history.Row{Figures: history.Figures{history.Peak: 5, history.Watched: 1e6, history.EdgeBytes: 100}}}
			c.store.shelve(history.NewPage(history.Ref{Level: history.Minute, Start: peakAt.Unix() + 3600, Version: 1}, history.Tally{"news": late, history.AllTitles: late}))
			synctest.Wait()
			has(c, want)
			time.Sleep(2 * scanInterval)
		})
		if created := run(func(c *Census) { has(c, want) }); created > 0 {
			t.Errorf("a later start has written %d files", created)
		}
	})
}

// A keeper without a copy cannot pass on what one edge has and another lacks.
func TestEdgesCopyTheHistoryFromEachOtherIfTheKeeperHasNone(t *testing.T) {
	for _, configure := range []func(*Options){
		func(o *Options) { o.Autoscaled = func(edge string) bool { return edge == "e01" } },
		func(o *Options) { o.Dir = map[bool]string{true: dir}[o.Edge != "e01"] },
	} {
		inFleet(t, nil, func(f *fleet) {
			f.configure = configure
			for _, name := range edgeNames(3) {
				f.start(name)
			}
			f.watch(30, 2*time.Minute, staying)
			time.Sleep(2 * noticeTime)
			for _, name := range []string{"e01", "e03"} { // new machines replace them
				f.kill(name)
				delete(f.disks, name)
				f.start(name)
			}
			time.Sleep(2 * time.Minute)
			f.report(30, 30, 0)
		})
	}
}

// A minute that cannot be read comes back from another edge, so it must not be taken for missing from the history.
func TestADamagedMinuteIsNotMigratedAsWell(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		e, start := f.edge("e01"), time.Now().Truncate(time.Minute)
		sent := &history.Title{Row: history.Row{Figures: history.Figures{history.EdgeBytes: 100}}}
		p := history.NewPage(history.Ref{Level: history.Minute, Start: start.Unix(), Version: 1}, history.Tally{"news": sent, history.AllTitles: sent})
		e.store.shelve(p)
		synctest.Wait()
		if err := f.disks["e01"].Edit(f.fileOf("e01", p.Ref), func(b []byte) []byte { return b[:3] }); err != nil {
			t.Fatal(err)
		}
		e.book.put((&content{ref: ref{dayOf(start), 1, 1}, Rows: []row{{Channel: "news", Bytes: 1100}}}).page())
		time.Sleep(scanInterval + time.Second)
		e.store.shelve(p)
		synctest.Wait()
		if got := f.read("e01", allTime()).Figures[history.EdgeBytes]; got != 1100 {
			t.Errorf("%d bytes", got)
		}
	})
}
