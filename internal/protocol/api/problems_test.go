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
	a := Machine{ID: "1", Name: "a", Warnings: []string{"no keys from http://x/", "no keys from http://y/", "full"}}
	b := Machine{ID: "2", Name: "b", Warnings: []string{"full"}}
	all := ListMachines([]Machine{a, b, a, {Name: "old"}, {Name: "old"}})
	const want = "3 [{uncoded full full 2 [a b]} {uncoded no keys from http no keys from http://x/ 1 [a]} " +
		"{uncoded no keys from http no keys from http://y/ 1 [a]}]"
	if got := fmt.Sprint(len(all.Machines), all.Problems); got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}
