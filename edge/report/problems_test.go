package report

import (
	"testing"

	"weir/internal/protocol/api"
)

// That holds also for a channel that has been removed, and for a machine with a channel's name.
func TestATitlesReportHasNoProblemOfAnotherTitle(t *testing.T) {
	f := func(title, kind, subject string, want bool) {
		t.Helper()
		d := draft{request: &request{title: title}, asked: []string{title}}
		same(t, title+" and "+kind+" "+subject, d.concerns(api.ReportProblem{Kind: kind, Subject: subject}), want)
	}
	f("", api.OfChannel, "news", true)
	f("news", api.OfChannel, "news", true)
	f("sport", api.OfChannel, "news", false)
	f("sport", api.OfMachine, "news", true)
	f("sport", "", "", true)
	f("news", api.OfVideo, "news", false)
	f("/vod/news", api.OfVideo, "news", true)
	series := draft{request: &request{title: "/series/tears"}, asked: []string{"/vod/e1"}}
	same(t, "a series and its episode", series.concerns(api.ReportProblem{Kind: api.OfVideo, Subject: "e1"}), true)
}
