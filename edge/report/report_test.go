package report

import (
	"context"
	"encoding/csv"
	"fmt"
	"math/rand/v2"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/history"
	"weir/internal/protocol/api"
	"weir/internal/protocol/lineup"
)

func same[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// kickOff is at 20:45 in Berlin, on the day before its clocks go forward.
func kickOff() time.Time { return time.Date(2000, 3, 25, 19, 45, 0, 0, time.UTC) }

// A rig has a history with a match, and its reporter.
type rig struct {
	*testing.T
	*Reporter
	shelf *history.Shelf
	pages uint64
}

// watch adds a minute of some viewers. values has theirs of each split from the country on.
func (r *rig) watch(at time.Time, title string, viewers []int, each func(viewer int) (f history.Figures, values []string)) {
	t := history.Tally{}
	for _, viewer := range viewers {
		f, values := each(viewer)
		f[history.Watched] = 60_000
		for _, name := range []string{title, history.AllTitles} {
			rows := []*history.Row{&t.Title(name).Row}
			for i, value := range values {
				if value != "" {
					rows = append(rows, t.Title(name).Part(history.Part{By: history.Country + history.Split(i), Value: value}))
				}
			}
			for _, row := range rows {
				row.Figures.Add(&f)
				row.Viewers.Add(rand.NewPCG(uint64(viewer), 1).Uint64(), f[history.Reported] > 0)
			}
		}
	}
	r.pages++
	r.shelf.Put(history.NewPage(history.Ref{Level: history.Minute, Start: at.Unix(), ID: r.pages, Version: 1}, t))
}

func upTo(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

// fan returns a minute of one of the match's 200 viewers. Half have IPTV apps, which report nothing. The network 10.3 stalls,
// tablets start slowly, and the only viewer in 10.9 has a terrible line.
func fan(viewer int, starts bool) (f history.Figures, values []string) {
	network, device := fmt.Sprintf("10.%d.0.0/16", viewer%5), []string{"iptv app", "tv", "iptv app", "phone", "iptv app", "tablet"}[viewer%6]
	f[history.EdgeBytes] = 1e7
	cdn, country := "", []string{"BR", "BR", "NZ", ""}[viewer%4]
	if viewer < 50 {
		f[history.EdgeBytes], f[history.CDNBytes], cdn = 0, 1e7, "fastly"
	}
	if viewer%2 == 1 {
		f[history.Reported], f[history.Stalled] = 60_000, map[bool]int64{true: 3000, false: 30}[viewer%5 == 3]
	}
	if viewer == 1 {
		network, f[history.Stalled] = "10.9.0.0/16", 6000
	}
	if starts {
		f[history.Starts] = 1
	}
	if starts && viewer%2 == 1 {
		f.AddStart(map[bool]time.Duration{true: 4 * time.Second, false: time.Second}[device == "tablet"])
	}
	return f, []string{country, network, device, "hls", "edge1", cdn}
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, shelf: history.NewShelf(history.Options{})}
	for minute := range 30 {
		r.watch(kickOff().Add(time.Duration(minute)*time.Minute), "final", upTo(200), func(viewer int) (history.Figures, []string) {
			return fan(viewer, minute == 0)
		})
	}
	r.watch(kickOff().AddDate(0, 0, -7), "final", upTo(20), func(viewer int) (history.Figures, []string) { return fan(viewer, true) })
	for i, video := range []string{"/vod/e1", "/vod/e2", "/vod/heat"} {
		r.watch(kickOff().Add(time.Hour), video, upTo(4+i), func(viewer int) (f history.Figures, _ []string) {
			f[history.Reached+history.Measure(9*(viewer%2))] = 1
			return f, nil
		})
	}
	l, err := lineup.Parse(fmt.Appendf(nil, `{"series": [{"name": "Tears", "slug": "tears"}],
		"channels": [{"dir": "/live/final/", "id": 1, "title": "=Final; +1", "event": {"start": %d, "end": %d}}, {"dir": "/live/news/", "id": 2}],
		"videos": [{"dir": "/vod/e1/", "id": 3, "series": "Tears"}, {"dir": "/vod/e2/", "id": 4, "series": "Tears"}, {"dir": "/vod/heat/", "id": 5},
		{"dir": "/vod/dud/", "id": 6, "title": "Dud"}]}`, kickOff().Unix(), kickOff().Unix()+1790), nil)
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Until(kickOff().Add(12 * time.Hour)))
	r.Reporter = New(Options{Read: r.shelf.Read, Zone: func() string { return "Europe/Berlin" },
		Lineup: func(context.Context) (*lineup.Lineup, error) { return l, nil },
		Programmes: func(context.Context, string) ([]lineup.Programme, error) {
			return []lineup.Programme{{Title: "First half", Start: kickOff(), End: kickOff().Add(15 * time.Minute)}}, nil
		},
		Prices: func() (string, map[string]float64) { return "EUR", map[string]float64{"fastly": 0.1, "cheap": 0.01} }})
	return r
}

func (r *rig) try(query string) (*api.Report, error) {
	parameters, _ := url.ParseQuery(query)
	return r.Report(r.Context(), parameters)
}

func (r *rig) get(query string) *api.Report {
	r.Helper()
	out, err := r.try(query)
	if err != nil {
		r.Fatal(err)
	}
	return out
}

func TestTheReportOfAMatchHasTheWorstFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := newRig(t).get("channel=/live/final&event=true&compare=week")
		all := got.Total
		same(t, "period", got.From.Format("15:04")+got.To.Format("-15:04"), "20:45-21:15")
		same(t, "totals", fmt.Sprint(*all.Viewers, *all.Reporting, all.Peak, all.Hours, all.Starts, all.StartTimes.Starts, len(got.Curve)), "200 100 200 100 200 100 30")
		same(t, "slow starts", all.StartTimes.Slow, 0.33)
		same(t, "a week before", *got.Earlier.Total.Viewers, 20)
		same(t, "cost", fmt.Sprintf("%.2f %.2f", *got.Cost.Total, *got.Cost.Saved), "1.50 0.45")
		rows := map[string][]api.ReportRow{}
		for _, b := range got.Breakdowns {
			rows[b.By] = b.Rows
		}
		worst := func(by string) string { return rows[by][0].Value + " " + rows[by][0].Trouble + rows[by][1].Trouble }
		same(t, "network", worst("network"), "10.3.0.0/16 stalls")
		same(t, "device", worst("device"), "tablet slow_starts")
		apps, unknown := rows["device"][2], rows["country"][2]
		same(t, "IPTV apps do not seem free of stalls", fmt.Sprint(apps.Value, apps.StalledShare, apps.StartTimes, *apps.Reporting), "iptv app<nil> <nil> 0")
		same(t, "viewers without a country", fmt.Sprint(unknown.Value, unknown.Hours, unknown.Viewers), "(other)25 <nil>")
	})
}

func TestPeriodsAreInTheOperatorsZone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		f := func(query, want string) {
			t.Helper()
			got, err := r.try(query)
			text := fmt.Sprint(err)
			if err == nil {
				const layout = "02 15:04-07 "
				text = got.Subject + " " + got.From.Format(layout) + got.To.Format(layout)
				if got.Earlier != nil {
					text += "after " + got.Earlier.From.Format(layout)
				}
			}
			if !strings.HasPrefix(text, want) || err == nil && strings.TrimSpace(text) != want {
				t.Errorf("%s: got %q, want %q", query, text, want)
			}
		}
		f("", "All titles 25 09:45+01 26 09:45+02 after 24 09:45+01")
		f("from=yesterday", "All titles 25 00:00+01 26 00:00+01 after 24 00:00+01")
		f("from=2000-03-26&compare=none", "All titles 26 00:00+01 27 00:00+02")
		f("from=2000-03-26&to=2000-03-27", "All titles 26 00:00+01 28 00:00+02 after 24 00:00+01")
		f("from=2000-03-25+20:45&to=2000-03-25T21:00:10Z&zone=America/Sao_Paulo", "from: 2000-03-25T20:45:00-03:00 is not before")
		f("channel=final&programme=2000-03-25T20:50", "First half on =Final; +1 25 20:45+01 25 21:00+01 after 25 20:30+01")
		f("channel=series/tears&from=2000-03-01&to=2000-03-31", "Tears 01 00:00+01 01 00:00+02") // the history lacks February
		f("channel=final&programme=2000-03-25T22:00", "programme: the EPG of")
		f("channel=news&event=true", "event: the catalogue has no times")
		f("event=true", "an event or a programme needs its channel")
		f("channel=/series/steel", "channel: the catalogue lists no series")
		f("from=25.3.2000", "from: \"25.3.2000\" is not a day or a time")
		f("from=2000-03-01&to=9999-12-31", "to: \"9999-12-31\" is not a day or a time of the years") // JSON has no year 10000
		f("from=2000-03-18T21:00&to=2000-03-18T22:00", "All titles 18 21:00+01 18 22:00+01")         // the history began in the hour before
		f("zone=Berlin", "zone:")
		f("by=city", "by: \"city\" is none of country,")
		f("form=2000-03-25", "\"form\": unknown parameter")
		f("limit=-1", "limit:")
		same(t, "today until now is compared with", r.get("from=today").Earlier.To.Format("02 15:04"), "25 08:45")
		same(t, "a mistyped title", strings.Contains(fmt.Sprint(r.get("channel=fnial").Notes), `"fnial"`), true)
	})
}

func TestATableIsFilledWhateverBreakdownIsAskedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		same(t, "lines", len(linesOf(newRig(t).get("by=network&table=country"), "country")), 4)
	})
}

func TestTheLibraryHasWhatNobodyWatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		f := func(query, want string) {
			t.Helper()
			var got []string
			for _, x := range r.get(query).Titles {
				got = append(got, fmt.Sprint(x.Name, " ", *x.Viewers, " ", cell(x.Finished), cell(x.Cost)))
			}
			same(t, query, strings.Join(got, ", "), want)
		}
		f("limit=2", "final 200 1.5, /vod/heat 6 0.5")
		f("kind=videos&order=least&limit=2", "/vod/dud 0 , /vod/e1 4 0.5")
		f("kind=channels&order=least", "news 0 , final 200 1.5")
		f("kind=series", "/series/tears 5 0.444444") // most have watched both episodes
		f("channel=/series/tears", "/vod/e2 5 0.4, /vod/e1 4 0.5")
	})
}

func TestTitlesStayTextInASpreadsheet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got := newRig(t).get("channel=final&event=true")
		for _, table := range Tables() {
			var text strings.Builder
			if err := WriteCSV(&text, got, table); err != nil {
				t.Fatal(err)
			}
			lines, err := csv.NewReader(strings.NewReader(text.String())).ReadAll() // which refuses lines of other lengths
			if err != nil || strings.Contains(text.String(), "Final") != strings.Contains(text.String(), "'=Final;' +1") {
				t.Errorf("%s: %v\n%s", table, err, text.String())
			}
			if table == "device" {
				same(t, "the stalls of IPTV apps", lines[3][0]+lines[3][slices.Index(lines[0], "stalls")], "iptv app")
			}
			if table == "country" {
				same(t, "the peak of the rest", lines[3][0]+lines[3][slices.Index(lines[0], "peak")], "(other)")
			}
			if table == "curve" {
				same(t, "the first minute", strings.Join(lines[1][:5], " "), "2000-03-25 20:45 1 200 3.333333 200")
			}
		}
	})
}
