package report

import (
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

// An operator can save each table that the page shows, and no text in it becomes a formula.
func TestStartTimesCostsAndProblemsAreTables(t *testing.T) {
	at := time.Date(2000, 3, 25, 20, 45, 0, 0, time.UTC)
	r := &api.Report{
		Total:    api.ReportFigures{StartTimes: &api.StartTimes{Classes: []api.StartClass{{UpTo: new(0.25), Starts: 70}, {Starts: 3}}}},
		Cost:     api.ReportCost{Currency: "EUR", CDNs: []api.CDNCost{{CDN: "a", Bytes: 2e9, Cost: new(0.02)}, {CDN: "b", Bytes: 10}}},
		Problems: []api.ReportProblem{{From: at, To: at.Add(time.Minute), Code: "lost", Subject: "news", Text: "=1+1"}},
	}
	for table, want := range map[string]string{
		"starts":   "up_to_seconds,starts\n0.25,70\n,3\n",
		"cost":     "cdn,bytes,cost,currency\na,2000000000,0.02,EUR\nb,10,,EUR\n",
		"problems": "from,to,code,subject,text\n2000-03-25 20:45,2000-03-25 20:46,lost,news,'=1+1\n",
	} {
		var got strings.Builder
		if err := WriteCSV(&got, r, table); err != nil || got.String() != want {
			t.Errorf("%s: got %q (%v), want %q", table, got.String(), err, want)
		}
	}
}

func TestATimeThatComesTwiceHasItsOffset(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	for hour, want := range []string{"01:30", "02:30 +02:00", "02:30 +01:00", "03:30"} {
		at := time.Date(2026, 10, 24, 23+hour, 30, 0, 0, time.UTC).In(berlin)
		if got := timeCell(&at, berlin); got != "2026-10-25 "+want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
