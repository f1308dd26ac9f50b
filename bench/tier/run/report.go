package main

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"weir/bench/tier"
)

// An outcome is how a test ended.
type outcome uint8

const (
	unfinished outcome = iota
	passed
	failed
	skipped
	leftToTier     // by tier.Long
	leftToPlainRun // by tier.Unraced
)

// A result is what one run of a test or subtest has said. That of a package has no name.
type result struct {
	id
	variant  string
	outcome  outcome
	seconds  float64
	output   []string // kept only if it has not passed, or has missed a bar
	figures  []tier.Figure
	abridged bool // by tier.Short
	cached   bool // a package's result is that of an earlier run
}

func (r *result) String() string {
	if r.variant == "" {
		return r.id.String()
	}
	return fmt.Sprintf("%s (%s)", r.id, r.variant)
}

func (r *result) isTopLevel() bool { return r.name != "" && !strings.Contains(r.name, "/") }

// topLevel returns the test function of a test or subtest.
func (r *result) topLevel() id {
	name, _, _ := strings.Cut(r.name, "/")
	return id{r.dir, name}
}

func (r *result) isLeftOut() bool { return r.outcome == leftToTier || r.outcome == leftToPlainRun }

func (r *result) hasFigures() bool { return len(r.figures) > 0 }

func (r *result) missedABar() bool {
	return slices.ContainsFunc(r.figures, func(f tier.Figure) bool { return f.Missed })
}

// A report collects the results of all calls of go test. It prints each package and each failure at
// once, and a summary at the end.
type report struct {
	began         time.Time
	ignoreFigures bool // since they say nothing about weir in this run

	mu      sync.Mutex // guards what follows
	out     io.Writer
	results map[string]*result // by their String; a later run replaces an earlier one
	faults  []string           // failures that no result shows
}

func newReport(out io.Writer) *report {
	return &report{began: time.Now(), out: out, results: map[string]*result{}}
}

func (r *report) step(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	fmt.Fprintf(r.out, "\n=== %s  %s\n", time.Now().Format(time.TimeOnly), name)
}

// Write prints what go test says beside its events.
func (r *report) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.Write(p)
}

func (r *report) fail(fault string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.faults = append(r.faults, fault)
}

// An event is a line of go test -json.
type event struct {
	Action, Package, Test, Output, Key, Value string
	Elapsed                                   float64
}

// read takes in the events of one call of go test, and reports whether they show a failure.
func (r *report) read(events io.Reader, variant string) (anyFailed bool) {
	running := map[id]*result{}
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return anyFailed
		}
		var e event
		if json.Unmarshal(line, &e) != nil {
			e = event{Action: "build-output", Output: string(line)}
		}
		anyFailed = anyFailed || e.Action == "fail"
		r.take(e, variant, running)
	}
}

func (r *report) take(e event, variant string, running map[id]*result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.Package == "" { // the compiler's
		fmt.Fprint(r.out, e.Output)
		return
	}
	key := id{strings.TrimPrefix(e.Package, "weir/"), e.Test}
	if running[key] == nil {
		running[key] = &result{id: key, variant: variant}
	}
	switch res := running[key]; e.Action {
	case "output":
		res.cached = res.cached || e.Test == "" && strings.Contains(e.Output, "\t(cached)")
		if !strings.HasPrefix(e.Output, "=== ") {
			res.output = append(res.output, e.Output)
		}
	case "attr":
		res.abridged = res.abridged || e.Key == tier.AbridgedAttr
		var figure tier.Figure
		if e.Key == tier.FigureAttr && !r.ignoreFigures && json.Unmarshal([]byte(e.Value), &figure) == nil {
			res.figures = append(res.figures, figure)
		}
	case "pass", "fail", "skip":
		if e.Test == "" { // a panic or a timeout leaves tests unfinished
			for _, other := range running {
				if other.dir == key.dir && other != res && other.outcome == unfinished {
					r.end(other, "fail", 0)
				}
			}
		}
		r.end(res, e.Action, e.Elapsed)
	}
}

// slowSeconds is the duration from which a test gets a line of its own, so that a long package shows progress.
const slowSeconds = 10

// end records a result, and prints it if it is a failure, or that of a package or a slow test.
func (r *report) end(res *result, action string, seconds float64) {
	said := strings.Join(res.output, "")
	res.seconds = seconds
	switch {
	case action == "fail":
		res.outcome = failed
		fmt.Fprint(r.out, said)
	case action == "pass":
		res.outcome = passed
		if !res.missedABar() {
			res.output = nil
		}
	case strings.Contains(said, tier.SkipLong):
		res.outcome = leftToTier
	case strings.Contains(said, tier.SkipUnraced):
		res.outcome = leftToPlainRun
	case strings.Contains(said, tier.SkipUnsupported) || strings.HasPrefix(res.name, "Fuzz"): // a fuzzer passes over some inputs
		res.outcome = skipped
	default:
		res.outcome = skipped
		r.faults = append(r.faults, fmt.Sprint(res, " was skipped, and not by package tier"))
	}
	if res.outcome == passed && !res.cached && (res.name == "" || res.isTopLevel() && seconds >= slowSeconds) {
		fmt.Fprintf(r.out, "ok  \t%s\t%.1fs\n", res, seconds)
	}
	if earlier := r.results[res.String()]; earlier != nil && earlier.outcome == failed {
		return // a test whose other subtests pass in the run without the race detector has still failed
	}
	r.results[res.String()] = res
}

// where returns results in the order of their names.
func (r *report) where(keep func(*result) bool) (found []*result) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(r.results)) {
		if keep(r.results[name]) {
			found = append(found, r.results[name])
		}
	}
	return found
}

func (r *report) failed() bool { return len(r.failures()) > 0 }

// failures lists the tests and packages that have failed, and the other faults.
func (r *report) failures() (names []string) {
	for _, res := range r.where(func(res *result) bool { return res.outcome == failed && !strings.Contains(res.name, "/") }) {
		names = append(names, res.String())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return append(names, r.faults...)
}

// families returns the results of each test function and its subtests, without those of variants.
func (r *report) families() map[id][]*result {
	families := map[id][]*result{}
	for _, res := range r.where(func(res *result) bool { return res.variant == "" }) {
		families[res.topLevel()] = append(families[res.topLevel()], res)
	}
	return families
}

// leftOut returns the names of those tests and their subtests that a short run has left out or abridged.
func (r *report) leftOut(tests set) (names []string) {
	families := r.families()
	for _, t := range tests {
		for _, res := range families[t.id] {
			if res.isLeftOut() || res.abridged {
				names = append(names, res.name)
			}
		}
	}
	return names
}

// missed returns the tests that have passed, but with a figure above its threshold.
func (r *report) missed(tests set) set {
	families := r.families()
	hasFailed := func(res *result) bool { return res.outcome == failed }
	return tests.where(func(t test) bool {
		results := families[t.id]
		return slices.ContainsFunc(results, (*result).missedABar) && !slices.ContainsFunc(results, hasFailed)
	})
}

// expect fails the run unless each of the tests has run with all its subtests, or was left out in
// one of the allowed ways. Those that measure must be in the tier that judges their figures.
func (r *report) expect(tests set, allowed ...outcome) {
	family := r.families()
	missing := func(res *result) bool { return res.isLeftOut() && !slices.Contains(allowed, res.outcome) }
	for _, t := range tests {
		switch results := family[t.id]; {
		case slices.ContainsFunc(family[id{dir: t.dir}], func(pkg *result) bool { return pkg.outcome == failed }):
			// After a panic the rest of a package does not run, and that failure is listed already.
		case len(results) == 0 || slices.ContainsFunc(results, missing):
			r.fail(fmt.Sprint(t.id, " did not run"))
		case slices.ContainsFunc(results, (*result).hasFigures) && !t.in(tier.Timing):
			r.fail(fmt.Sprint(t.id, " calls tier.AtMost, but does not name tier.Timing"))
		}
	}
}

// notes returns a line for each test that was skipped, with the reason, and for each failure.
func (r *report) notes() (lines []string) {
	wasSkipped := func(res *result) bool {
		return res.outcome == skipped && res.name != "" && !strings.HasPrefix(res.name, "Fuzz")
	}
	for _, res := range r.where(wasSkipped) {
		reason := strings.TrimSpace(res.output[max(0, len(res.output)-2)])
		lines = append(lines, fmt.Sprintf("skipped: %s: %s", res, reason))
	}
	for _, name := range r.failures() {
		lines = append(lines, "FAILED: "+name)
	}
	return lines
}

var errNoneRan = errors.New("no test has run")

// close prints the summary, and returns an error unless tests have run and all is well.
func (r *report) close() error {
	tests := r.where((*result).isTopLevel)
	count := map[outcome]int{}
	for _, res := range tests {
		count[res.outcome]++
	}
	r.step("the slowest tests")
	slices.SortStableFunc(tests, func(a, b *result) int { return cmp.Compare(b.seconds, a.seconds) })
	for _, res := range tests[:min(20, len(tests))] {
		fmt.Fprintf(r.out, "%7.1fs  %s\n", res.seconds, res)
	}
	fmt.Fprintln(r.out)
	for _, res := range r.where((*result).missedABar) {
		for _, f := range res.figures {
			if f.Missed {
				fmt.Fprintf(r.out, "above its threshold of %s: %s: %s is %s\n", f.Bar, res, f.Name, f.Value)
			}
		}
	}
	for _, note := range r.notes() {
		fmt.Fprintln(r.out, note)
	}
	fmt.Fprintf(r.out, "The run took %v.", time.Since(r.began).Round(time.Second))
	if left := count[leftToTier] + count[leftToPlainRun]; left > 0 {
		fmt.Fprintf(r.out, " It left %d tests to the tiers.", left)
	}
	if cached := r.where(func(res *result) bool { return res.cached }); len(cached) > 0 {
		fmt.Fprintf(r.out, " Go's cache had the results of %d packages.", len(cached))
	}
	fmt.Fprintf(r.out, "\n%d passed, %d failed, %d skipped\n", count[passed], count[failed], count[skipped])
	switch {
	case r.failed():
		return errors.New("the run has failed")
	case count[passed] == 0:
		return errNoneRan
	}
	return nil
}
