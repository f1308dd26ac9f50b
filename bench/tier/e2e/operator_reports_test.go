package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// The morning after a match, an operator in Berlin finds the network that stalled, saves a table, and prints the event's
// report for its rights holder, without costs, machines or problems.
func TestAnOperatorReadsAndPrintsAReport(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary})
	start := time.Now().Add(-time.Minute).Truncate(time.Second)
	settings := map[string]any{"input": "publish", "start": start.Format(time.RFC3339), "end": "2099-05-25T21:00:00Z"}
	if _, err := n.API.Define(t.Context(), "final", settings); err != nil {
		t.Fatal(err)
	}
	f := newAdminProxy(t, n.Admin)
	var asked atomic.Pointer[url.Values]
	f.mux.HandleFunc("GET "+api.ReportPath, func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		if query.Get("format") == "csv" {
			fmt.Fprintf(w, "%s of %s", query.Get("table"), query.Get("from"))
			return
		}
		asked.Store(&query)
		_ = json.NewEncoder(w).Encode(reportOfAMatch(query.Get("channel")))
	})
	asks := func(params ...string) {
		t.Helper()
		eventually(t, time.Minute, fmt.Sprint("the page asks for ", params), func() error {
			query := *asked.Load()
			for i := 0; i < len(params); i += 2 {
				if query.Get(params[i]) != params[i+1] {
					return fmt.Errorf("it has asked for %s", query.Encode())
				}
			}
			return nil
		})
	}
	p := chromium.Visit(t, "about:blank")
	if _, err := chromedp.Call(p.Tab, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Europe/Berlin"}); err != nil {
		t.Fatal(err)
	}
	p.Go(f.url + "/#/reports")
	p.LogIn(n.Token)
	p.Shows("7 Jan 2027, 20:00 to 23:00", "These figures are generated", "Edge e3 did not respond")
	asks("zone", "Europe/Berlin", "from", "")
	p.ShowsIn(".figures", "Viewers ≈ 12,000 distinct, ± 1.6 % +50 % from 8,000", "Time stalled 2.0 %",
		"reported by ≈ 3,000 of ≈ 12,000 viewers")
	p.ShowsIn("[aria-label=Countries] tr", "Germany", "Other or unknown 40 1,500 h – –")
	p.ShowsIn("[aria-label=Networks] tbody tr:first-child", "198.51.0.0/16 more stalls")
	p.ShowsIn("[aria-label=Cost]", "Own edges saved ≈ 412.50 EUR", "bunny ≈ 1.0 TiB ≈ 11.00 EUR")
	p.ShowsIn("[aria-label=titles] tr", pageMarkup, "25 % 40 playbacks")
	// The problem lasted for the second of six half hours, and the earlier curve covers the same width.
	p.Holds(`(box => Math.round(box.x) === 17 && Math.round(box.width) === 17)(document.querySelector('.chart .marks').getBBox())`)
	p.Holds(`(box => box.width === 100 && box.height > 20)(document.querySelector('.chart .beside').getBBox())`)
	p.Hides("10.8.0.0/16")
	p.Click("Show all 10")
	p.Shows("10.8.0.0/16")
	p.Screenshots("all")
	p.Accessible()

	// The choices are in the URL, and a download has the period that is shown.
	p.Fill("Period", "Custom")
	asks("from", "2027-01-07T20:00", "to", "2027-01-07T23:00")
	p.Fill("From", "2027-01-07T19:30")
	p.Fill("Compare with", "A week earlier")
	p.Fill("Order", "Least watched")
	p.Go(chromium.Await[string](p, `location.href.includes('least') && location.href`))
	p.Shows("Germany")
	asks("from", "2027-01-07T19:30", "compare", "week", "order", "least")
	p.Holds(`(URL.createObjectURL = blob => (blob.text().then(text => window.saved = text), ''), HTMLAnchorElement.prototype.click = () => {}, true)`)
	p.Click("CSV of the networks")
	p.Holds(`window.saved === 'network of 2027-01-07T19:30'`)
	p.Click(pageMarkup)
	asks("channel", "/vod/western", "from", "2027-01-07T19:30", "compare", "week")
	p.Holds(`scrollY === 0 && document.activeElement.localName === 'main' && !document.querySelector('img')`)
	p.Holds(`(field => field.value === '/vod/western' && (field.select(), field.focus(), true))(document.querySelector('[name=channel]'))`)
	p.Keys("news" + kb.Enter)
	asks("channel", "news")

	p.Go(f.url + "/#/channels/final")
	p.Click("Report of the event")
	p.ShowsIn("h1", "The event of final")
	asks("channel", "final", "event", "true")
	internal := []string{"EUR", "bunny", "edge-one", "198.51.0.0/16", "The encoder is lost", "Edge e3", "Overloaded", "Problems", "Compare with", "Print", "Machines"}
	p.Shows(internal...)
	p.Screenshots("event")
	if _, err := chromedp.Call(p.Tab, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"}); err != nil {
		t.Fatal(err)
	}
	for _, text := range internal {
		p.Hides(text)
	}
	p.Holds(`!document.querySelector('.chart .marks').checkVisibility()`)
	p.Shows("The event of final", "12,000", "Germany", "These figures are generated", "The period is rounded")
}

// reportOfAMatch makes up the report of a title, or of all.
func reportOfAMatch(title string) api.Report {
	from := time.Date(2027, 1, 7, 19, 0, 0, 0, time.UTC)
	const step = 30 * time.Minute
	curve := func(from time.Time, peaks ...int64) (all []api.ReportPoint) {
		for i, peak := range peaks {
			all = append(all, api.ReportPoint{Start: from.Add(time.Duration(i) * step), Length: api.Seconds(step), Peak: peak})
		}
		return all
	}
	total := api.ReportFigures{Viewers: new(int64(12_000)), Margin: 0.016, Peak: 9000, Hours: 18_000, Starts: 14_000, Refusals: 30,
		EdgeBytes: 40 << 40, CDNBytes: 1 << 40, Reporting: new(int64(3000)), StalledShare: new(0.02),
		StartTimes: &api.StartTimes{Starts: 3500, Mean: 1.2, Slow: 0.2, Classes: []api.StartClass{{UpTo: new(2.0), Starts: 2800}, {Starts: 700}}}}
	apps := api.ReportFigures{Viewers: new(int64(40)), Hours: 1500}
	video := api.ReportFigures{Viewers: new(int64(40)), Reached: []int64{0: 30, 9: 10}, Finished: new(0.25), Progress: new(0.3)}
	networks := []api.ReportRow{{Value: "198.51.0.0/16", Trouble: "stalls", ReportFigures: total}}
	for i := range 9 {
		networks = append(networks, api.ReportRow{Value: "10." + strconv.Itoa(i) + ".0.0/16", ReportFigures: apps})
	}
	before := from.Add(-6 * step)
	r := api.Report{Subject: "The event of " + title, Title: title, From: from, To: from.Add(6 * step), Zone: "Europe/Berlin", Total: total,
		Earlier: &api.ReportEarlier{From: before, To: from, Total: api.ReportFigures{Viewers: new(int64(8000)), Peak: 5000}, Curve: curve(before, 900, 5000)},
		Step:    api.Seconds(step), Curve: curve(from, 2000, 8000, 9000, 8500, 700),
		Problems: []api.ReportProblem{{From: from.Add(step), To: from.Add(2 * step), Code: "lost", Subject: "final", Text: "The encoder is lost."}},
		Breakdowns: []api.ReportBreakdown{
			{By: "country", Rows: []api.ReportRow{{Value: "DE", ReportFigures: total}, {Value: "(other)", ReportFigures: apps}}},
			{By: "network", Rows: networks},
			{By: "edge", Rows: []api.ReportRow{{Value: "edge-one", ReportFigures: total}}},
			{By: "cdn", Rows: []api.ReportRow{{Value: "bunny", ReportFigures: apps}}},
			{By: "reason", Rows: []api.ReportRow{{Value: "overloaded", ReportFigures: api.ReportFigures{Refusals: 30}}}}},
		Titles:    []api.ReportTitle{},
		Cost:      api.ReportCost{Currency: "EUR", CDNs: []api.CDNCost{{CDN: "bunny", Bytes: 1 << 40, Cost: new(11.0)}}, Total: new(11.0), Saved: new(412.5)},
		Generated: true, Notes: []string{"The period is rounded."}, Warnings: []string{"Edge e3 did not respond."}}
	if title == "" {
		r.Titles = []api.ReportTitle{{Name: "final", Title: "The final", ReportFigures: total, Cost: new(11.0)},
			{Name: "/vod/western", Title: pageMarkup, ReportFigures: video}}
		r.TitleCount = len(r.Titles)
	}
	return r
}
