package demo

import (
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/edge/history"
	"weir/internal/protocol/api"
)

// A visitor's first report shows the match, and each planted fault stands out.
func TestTheGeneratedPastHasAMatchAndItsFaults(t *testing.T) {
	now := time.Date(2027, 1, 8, 17, 24, 32, 0, time.FixedZone("", 5*3600+1800))
	p := newPast(now, []string{"edge1", "edge2"}, true)
	shelf := history.NewShelf(history.Options{})
	for _, page := range p.pages(t.Context()) {
		shelf.Put(page)
	}
	if s := shelf.Status(); s.Lost || s.Bytes > 40<<20 {
		t.Errorf("the history leaves no room for the real one: %+v", s)
	}
	read := func(back time.Duration, step history.Level) *history.Result {
		t.Helper()
		r, err := shelf.Read(t.Context(), history.Query{From: now.Add(-back), To: now.Add(time.Hour), Step: step})
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	all, last := read(2*pastLength, history.Hour), read(day, history.Minute)
	if len(all.Curve) != 14*24+1 || len(last.Curve) != 24*60 {
		t.Errorf("%d hours, and %d minutes", len(all.Curve), len(last.Curve))
	}
	if at := time.Unix(60*all.Figures[history.PeakAt], 0).Sub(p.kickOff); at < 0 || at > matchLength || all.Figures[history.CDNBytes] == 0 {
		t.Errorf("the peak is %v after the kick-off, and the CDN has sent %d bytes", at, all.Figures[history.CDNBytes])
	}
	f := func(worst history.Part, part, whole history.Measure) {
		t.Helper()
		share := func(r *history.Row) float64 { return float64(r.Figures[part]) / float64(max(r.Figures[whole], 1)) }
		for other, r := range last.Parts {
			if other.By == worst.By && other != worst && 2*share(r) > share(last.Parts[worst]) {
				t.Errorf("%s is nearly as bad as %s", other.Value, worst.Value)
			}
		}
	}
	f(history.Part{By: history.Network, Value: stallingNetwork}, history.Stalled, history.Reported)
	f(history.Part{By: history.Device, Value: slowDevice}, history.StartTime, history.Starts)
}

func TestTheGeneratedPastIsAlwaysTheSame(t *testing.T) {
	now := time.Now()
	f := func() []playback {
		c := newCrowd([]string{"edge1"}, false)
		c.watchDaily(now.Add(-time.Hour), now)
		c.watchMatch(now, 100)
		return c.inOrder()
	}
	if !reflect.DeepEqual(f(), f()) {
		t.Error("two crowds differ")
	}
}

func TestTheDemosReportSaysThatItIsGenerated(t *testing.T) {
	tier.Long(t)
	s := begin(t, Options{})
	defer s.ends()
	defer s.stop()
	for end := time.Now().Add(ample); ; time.Sleep(200 * time.Millisecond) {
		var r api.Report
		if err := json.Unmarshal(fetch(t, s.says(`(http://\S+)/ edge2`)+api.ReportPath+"?from="+time.Now().AddDate(0, 0, -20).Format("2006-01-02T15:04")), &r); err != nil {
			t.Fatal(err)
		}
		if r.Generated && r.Total.Peak > 1000 && len(r.Problems) >= 5 && r.Cost.Total != nil && *r.Cost.Total > 0 {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("generated: %v, the peak: %d, the problems: %v, the cost: %+v", r.Generated, r.Total.Peak, r.Problems, r.Cost)
		}
	}
}
