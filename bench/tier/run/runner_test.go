package main

import (
	"go/build"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weir/bench/tier"
)

// project changes into a new module with package tier and one file of tests in each of some
// directories. In those, ran(t) notes a run. It returns a runner, what that prints, and the notes.
func project(t *testing.T, tests map[string]string) (r *runner, printed *strings.Builder, runs func() []string) {
	t.Helper()
	tier.Long(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	root := t.TempDir()
	notes := filepath.Join(t.TempDir(), "runs")
	write := func(name, text string) {
		must(os.MkdirAll(filepath.Dir(filepath.Join(root, name)), 0o755))
		must(os.WriteFile(filepath.Join(root, name), []byte(text), 0o644))
	}
	write("go.mod", "module weir\ngo 1.27\n")
	for _, name := range []string{"tier.go", "figure.go", "race_on.go", "race_off.go"} {
		text, err := os.ReadFile("../" + name)
		must(err)
		write("bench/tier/"+name, string(text))
	}
	for dir, text := range tests {
		write(dir+"/a_test.go", `package a
			import ("fmt"; "os"; "os/exec"; "testing"; "weir/bench/tier"); var _ = exec.Command
			func ran(t *testing.T) {
				f, _ := os.OpenFile(os.Getenv("RUNS"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
				fmt.Fprintf(f, "%s:%v\n", t.Name(), tier.Racing)
			}
		`+text)
	}
	t.Chdir(root)
	all, err := scan(os.DirFS("."), build.Default)
	must(err)
	printed = new(strings.Builder)
	return &runner{all: all, report: newReport(printed), env: []string{"RUNS=" + notes}}, printed, func() []string {
		text, err := os.ReadFile(notes)
		must(err)
		return slices.Sorted(strings.FieldsSeq(string(text)))
	}
}

func says(t *testing.T, printed *strings.Builder, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(printed.String(), line) {
			t.Errorf("the report lacks %q:\n%s", line, printed)
		}
	}
}

func mixed() map[string]string {
	return map[string]string{
		"origin": `func TestQuick(t *testing.T) { ran(t) }
			func TestLong(t *testing.T) { tier.Long(t); ran(t) }
			func TestBytes(t *testing.T) { tier.Long(t); tier.Unraced(t); ran(t) }
			func TestSizes(t *testing.T) {
				t.Run("small", func(t *testing.T) { ran(t) })
				t.Run("large (1+)", func(t *testing.T) { tier.Long(t); tier.Unraced(t); ran(t) })
			}`,
		"cache": `func TestOtherTier(t *testing.T) { tier.Unsupported(t, "no epoll") }`,
		"bench/tier/e2e": `func TestSmoke(t *testing.T) { tier.Long(t); tier.In(t, tier.Edge); ran(t) }
			func TestStory(t *testing.T) { tier.Long(t); tier.In(t, tier.Origin, tier.Players); ran(t) }`,
	}
}

func TestTiersRunEachOfTheirTestsOnce(t *testing.T) {
	r, printed, runs := project(t, mixed())
	r.tiers([]tier.Name{origin, players}, r.all)
	if err := r.report.close(); err != nil {
		t.Errorf("%v:\n%s", err, printed)
	}
	want := []string{"TestBytes:false", "TestLong:false", "TestQuick:true", "TestSizes/large_(1+):false", "TestSizes/small:true", "TestStory:false"}
	if got := runs(); !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
	says(t, printed, "\n5 passed, 0 failed, 0 skipped\n")
}

func TestATierRunsAnAbridgedTestInFull(t *testing.T) {
	r, _, runs := project(t, map[string]string{"origin": `func TestSeeds(t *testing.T) { if !tier.Short(t) { ran(t) } }`})
	r.tiers([]tier.Name{origin}, r.all)
	if got, want := runs(), []string{"TestSeeds:false"}; !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
}

func TestTheShortRunLeavesLongTestsToTheTiers(t *testing.T) {
	r, printed, runs := project(t, mixed())
	r.short(r.all)
	if err := r.report.close(); err != nil {
		t.Errorf("%v:\n%s", err, printed)
	}
	if got, want := runs(), []string{"TestQuick:false", "TestSizes/small:false", "TestSmoke:false"}; !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
	says(t, printed, "s  origin TestQuick\n", "skipped: cache TestOtherTier: a_test.go:7: tier: unsupported here: no epoll\n", "It left 3 tests to the tiers.\n3 passed, 0 failed, 1 skipped\n")
}

func TestEveryKindOfFailureFailsTheRun(t *testing.T) {
	r, printed, _ := project(t, map[string]string{
		"origin/fails":   `func TestFails(t *testing.T) { t.Error("the playlist went back") }`,
		"origin/panics":  `func TestPanics(t *testing.T) { go panic("nil map"); select {} }`,
		"origin/broken":  `func TestBroken(t *testing.T) { undefined() }`,
		"origin/leaves":  `func TestMain(*testing.M) {}; func TestNeverRuns(t *testing.T) {}`,
		"origin/lacks":   `func TestLacks(t *testing.T) { tier.Need(t, "no-such-player") }`,
		"origin/skips":   `func TestSkips(t *testing.T) { t.Skip("no mpv") }`,
		"origin/untimed": `func TestUntimed(t *testing.T) { tier.AtMost(t, "stalls", 0, 0) }`,
		"origin/half":    `func TestHalf(t *testing.T) { t.Run("raced", func(t *testing.T) { t.Fail() }); t.Run("plain", func(t *testing.T) { tier.Unraced(t) }) }`,
	})
	r.tiers([]tier.Name{origin}, r.all)
	if r.report.close() == nil {
		t.Error("the run has passed")
	}
	says(t, printed, "the playlist went back", "panic: nil map", "undefined: undefined", "no-such-player is not installed",
		"FAILED: origin/fails TestFails\n", "FAILED: origin/panics TestPanics\n", "FAILED: origin/broken\n", "FAILED: origin/half TestHalf\n",
		"FAILED: origin/skips TestSkips was skipped", "FAILED: origin/leaves TestNeverRuns did not run\n", "FAILED: origin/untimed TestUntimed calls tier.AtMost")
}

func TestATierFailsForAFigureThatAnIdleMachineMisses(t *testing.T) {
	r, printed, runs := project(t, map[string]string{"playlist": `
		func stalls(t *testing.T, busy, idle int) {
			ran(t)
			if tier.Timed() { busy = idle }
			tier.AtMost(t, "stalls", busy, 0)
		}
		func TestMet(t *testing.T) { tier.In(t, tier.Timing); stalls(t, 0, 0) }
		func TestBusy(t *testing.T) { tier.In(t, tier.Timing); stalls(t, 1, 0) }
		func TestSlow(t *testing.T) { tier.In(t, tier.Timing); stalls(t, 1, 2) }`})
	r.tiers([]tier.Name{origin}, r.all)
	if got, want := r.report.failures(), []string{"playlist TestSlow: stalls is 2, and the bar is 0"}; !slices.Equal(got, want) {
		t.Errorf("the failures are %q, want %q:\n%s", got, want, printed)
	}
	if got, want := runs(), strings.Fields("TestBusy:false TestBusy:false TestMet:false TestSlow:false TestSlow:false"); !slices.Equal(got, want) {
		t.Errorf("ran %q, want %q", got, want)
	}
}

func TestFiguresAreJudgedBesideTheRelease(t *testing.T) {
	r, printed, _ := project(t, map[string]string{"origin": `func TestStart(t *testing.T) {
		tier.In(t, tier.Timing)
		tier.AtMost(t, "first frame", float64(len(os.Getenv("SLOW"))), 1.5)
		tier.AtMost(t, "stalls", 0, 0)
		t.Log("the playlist came late")
	}`})
	release := &runner{all: r.all, report: newReport(new(strings.Builder)), env: []string{"SLOW=x"}}
	release.run(call{}, r.all)
	r.run(call{env: []string{"SLOW=xx"}}, r.all)
	if r.report.failed() {
		t.Fatalf("a figure has failed its test:\n%s", printed)
	}
	compare(r.report, release.report)
	says(t, printed, "  first frame  1.5  1         2  MISSED\n", "  stalls       0    0         0\n", "the playlist came late")
	if got, want := r.report.failures(), []string{"origin TestStart: first frame is 2, and the bar is 1.5"}; !slices.Equal(got, want) {
		t.Errorf("the failures are %q, want %q", got, want)
	}
}
