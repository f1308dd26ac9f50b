package api

import (
	"fmt"
	"testing"

	"weir/internal/base/problem"
)

func TestChannelsWithTheSameCodesAndSubjectsAreOneEntry(t *testing.T) {
	f := func(a, b problem.List, want int) {
		t.Helper()
		var g ProblemGroups
		g.AddChannel(&Channel{Name: "news", ProblemDetails: a})
		g.AddChannel(&Channel{Name: "sport", ProblemDetails: b})
		if got := g.List(); len(got) != want || got[0].Text != a[0].Text {
			t.Errorf("got %v, want %d entries", got, want)
		}
	}
	overdue := problem.New(problem.NoUpload, "", "for 59s")
	fails := problem.New(problem.EncoderFailing, "tv.example", "refused")
	f(problem.List{overdue}, problem.List{problem.New(problem.NoUpload, "", "for 1m2s")}, 1)
	f(problem.List{fails}, problem.List{overdue, fails}, 1)
	f(problem.List{fails}, problem.List{problem.New(problem.EncoderFailing, "radio.example", "refused")}, 2)
	f(problem.List{overdue}, problem.List{problem.New(problem.EncoderSlow, "", "for 59s")}, 2)
	f(problem.List{overdue}, problem.List{overdue, problem.New(problem.BackupEncoderLost, "", "none")}, 2)
}

func TestMachinesAreListedOnceAndKeepAllTheirProblems(t *testing.T) {
	full := problem.New(problem.LimitClose, "disk", "full")
	a := Machine{ID: "1", Name: "a", Problems: problem.List{problem.New(problem.SourceFailing, "x", "down"), problem.New(problem.SourceFailing, "y", "down"), full}}
	b := Machine{ID: "2", Name: "b", Problems: problem.List{full}}
	all := ListMachines([]Machine{a, b, a, {Name: "old"}, {Name: "old"}})
	const want = "3 [{limit_close disk full 2 [a b]} {source_failing x down 1 [a]} {source_failing y down 1 [a]}]"
	if got := fmt.Sprint(len(all.Machines), all.Problems); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
