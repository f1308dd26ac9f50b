package main

import (
	"go/build"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestAReleaseHasEachTestInOnePart(t *testing.T) {
	all, err := scan(repository(), build.Default)
	if err != nil {
		t.Fatal(err)
	}
	runs := map[id]int{}
	for _, p := range releaseParts(all) {
		for _, test := range p.tests {
			runs[test.id]++
		}
	}
	for _, test := range all {
		if runs[test.id] != 1 {
			t.Errorf("%s is in %d parts", test.id, runs[test.id])
		}
	}
}

func TestRUNChoosesPartsPackagesAndTests(t *testing.T) {
	parts := releaseParts(set{
		{id: id{"bench/tier/e2e", "TestA"}},
		{id: id{"bench/tier/e2e", "TestB"}},
		{id: id{"edge", "TestC"}},
		{id: id{"edge/steering", "TestD"}},
	})
	f := func(pattern, want string) {
		t.Helper()
		var got []string
		for _, p := range choose(parts, regexp.MustCompile(pattern)) {
			got = slices.Concat(got, p.target, p.tests.names())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s chooses %q, want %s", pattern, got, want)
		}
	}
	f("e2e", "TestA TestB")
	f("fake-clock", "TestC TestD")
	f("^edge$", "TestC")
	f("TestB|make evening", "TestB evening")
	f("egde", "")
}

func TestARunThatChoosesNothingFails(t *testing.T) {
	if runChecklist(&runner{report: newReport(new(strings.Builder))}, t.TempDir(), nil) == nil {
		t.Error("the run has passed")
	}
}

func TestAFailedPartFailsTheRunAndStopsNoOther(t *testing.T) {
	r, printed, runs := project(t, map[string]string{
		"bench/tier/e2e": `func TestFails(t *testing.T) { ran(t); t.Fail() }`,
		"cmd/weir":       `func TestPasses(t *testing.T) { ran(t) }`,
	})
	if err := os.WriteFile("Makefile", []byte("good:\n\ttrue\nbad:\n\tfalse\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	err := runChecklist(r, "logs", append(partsOf(r.all), target(background, "bad"), target(alone, "good")))
	if err == nil || !strings.Contains(err.Error(), "make-bad.log") || !strings.Contains(err.Error(), "e2e.log") {
		t.Errorf("the error is %v", err)
	}
	says(t, printed, "\nbench/tier/e2e  FAILED", "\nother packages  ok", "\nmake bad        FAILED", "\nmake good       ok",
		"FAILED: bench/tier/e2e TestFails\n")
	if got, want := runs(), []string{"TestFails:false", "TestPasses:false"}; !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
}

func TestOnlyAMissedFigureIsMeasuredAgain(t *testing.T) {
	r, printed, runs := project(t, map[string]string{"cmd/weir": `
		func stalls(t *testing.T, busy, idle int) {
			ran(t)
			if tier.Timed() { busy = idle }
			t.Run("hls", func(t *testing.T) { tier.AtMost(t, "stalls", busy, 0) })
		}
		func TestMet(t *testing.T) { tier.In(t, tier.Timing); stalls(t, 0, 0) }
		func TestBusy(t *testing.T) { tier.In(t, tier.Timing); stalls(t, 1, 0) }
		func TestSlow(t *testing.T) { tier.In(t, tier.Timing); stalls(t, 1, 2) }`})
	if runChecklist(r, "logs", partsOf(r.all)) == nil {
		t.Error("the run has passed")
	}
	says(t, printed, "\nother packages  ok", "\nmissed figures  FAILED", "FAILED: cmd/weir TestSlow/hls: stalls is 2")
	if strings.Contains(printed.String(), "TestBusy") {
		t.Errorf("a busy machine has failed a figure:\n%s", printed)
	}
	want := strings.Fields("TestBusy:false TestBusy:false TestMet:false TestSlow:false TestSlow:false")
	if got := runs(); !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
}
