package main

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// A result that outlives a change of what its test has used would hide a fault.
func TestAChangeRunsWhatDependsOnIt(t *testing.T) {
	first, _, runs := project(t, map[string]string{
		"token":            `func TestComputes(t *testing.T) { ran(t) }`,
		"encoder":          `func TestEncodes(t *testing.T) { ran(t); exec.Command("ffmpeg").Run() }`,
		"bench/tier/trial": `func TestEndToEnd(t *testing.T) { ran(t) }`,
	})
	tools := t.TempDir()
	t.Setenv("PATH", tools+":"+os.Getenv("PATH"))
	t.Setenv("GOFLAGS", strings.ReplaceAll(os.Getenv("GOFLAGS"), "-count=1", ""))
	var want []string
	f := func(changed string, again ...string) {
		t.Helper()
		if changed != "" {
			if err := os.WriteFile(changed, []byte("package a"), 0o755); err != nil {
				t.Fatal(err)
			}
		}
		in, err := readInputs()
		if err != nil {
			t.Fatal(err)
		}
		printed := new(strings.Builder)
		r := &runner{all: first.all, report: newReport(printed), weir: t.TempDir(), env: first.env, inputs: in}
		r.short(r.all)
		if err := r.report.close(); err != nil {
			t.Fatalf("%v:\n%s", err, printed)
		}
		says(t, printed, "\n3 passed")
		for _, name := range again {
			want = append(want, name+":false")
		}
		slices.Sort(want)
		if got := runs(); !slices.Equal(got, want) {
			t.Fatalf("after a change of %q these have run: %q, want %q", changed, got, want)
		}
	}
	f("", "TestComputes", "TestEncodes", "TestEndToEnd")
	f("")
	f("main.go", "TestEndToEnd")
	f("README.md", "TestEndToEnd")
	f("page.ts", "TestEncodes", "TestEndToEnd")
	f("script", "TestEncodes", "TestEndToEnd")
	f(tools+"/ffmpeg", "TestEncodes", "TestEndToEnd")
	for _, variable := range []string{"WEIR_SCREENSHOTS", "RAPID_SEED"} {
		t.Setenv(variable, "7"+os.Getenv(variable))
		f("", "TestComputes", "TestEncodes", "TestEndToEnd")
	}
	t.Setenv("UNREAD", "1")
	f("")
}

// make release trusts no earlier run.
func TestARunWithoutInputsTakesNoResultFromTheCache(t *testing.T) {
	r, _, runs := project(t, map[string]string{"token": `func TestComputes(t *testing.T) { ran(t) }`})
	r.short(r.all)
	r.short(r.all)
	if got := runs(); len(got) != 2 {
		t.Errorf("ran %q, want the test twice", got)
	}
}
