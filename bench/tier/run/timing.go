package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"text/tabwriter"

	"weir/bench/tier"
)

// timing runs each test that measures alone, first against the last release and then against this
// tree. The run fails if a figure of this tree misses its bar.
func (r *runner) timing(tests set) {
	tests = tests.where(isTimed)
	last, err := tier.LastRelease()
	if err != nil {
		r.report.fail(err.Error())
		return
	}
	r.report.step("release " + last.Version)
	weir, err := tier.Release(last.Commit)
	if err != nil {
		r.report.fail(err.Error())
		return
	}
	tree, err := os.MkdirTemp("", "weir-timing-")
	if err == nil {
		defer os.RemoveAll(tree)
		err = transplant(last.Commit, tree)
	}
	if err != nil {
		r.report.fail(err.Error())
		return
	}
	pages, err := tier.Pages(tree)
	if err != nil {
		r.report.fail(err.Error())
		return
	}

	// The release may fail a newer test, or lack what it needs to compile. It then has no further figures,
	// and need not wait out the deadline of each further subtest.
	env := []string{tier.PagesKey + "=" + pages}
	release := &runner{interrupted: r.interrupted, all: r.all, report: newReport(io.Discard), weir: weir, env: env}
	for _, t := range tests {
		r.report.step(t.String())
		if isSuite(t.dir) {
			release.measure(t, "", "-failfast")
		} else {
			release.measure(t, tree, "-failfast")
		}
		r.measure(t, "")
	}
	r.report.expect(tests)
	r.report.step("figures")
	compare(r.report, release.report)
}

// judgeMissed measures again, on the idle machine, those tests that have missed a threshold beside other tests.
func (r *runner) judgeMissed(tests set) {
	if missed := r.report.missed(tests); len(missed) > 0 {
		r.report.step("missed figures")
		r.judgeAlone(missed)
	}
}

// judgeAlone runs each test alone, and fails the run if a figure misses its threshold.
func (r *runner) judgeAlone(tests set) {
	for _, t := range tests {
		r.measure(t, "")
	}
	r.report.expect(tests)
	compare(r.report, newReport(io.Discard))
}

func isTimed(t test) bool { return t.in(tier.Timing) }

// measure runs one test alone, in another tree or ("") in this one.
func (r *runner) measure(t test, tree string, flags ...string) {
	c := call{flags: []string{"-count=1", "-parallel", "1"}, env: []string{tier.TimingKey + "=1"}, tree: tree}
	r.goTest(c.with(flags...), []string{t.dir}, "-run", exactly([]string{t.name}))
}

// transplant fills a directory with the code of a release and the tests of this tree, for
// the tests that measure within their own process.
func transplant(commit, dir string) error {
	if err := tier.Unpack(commit, dir); err != nil {
		return err
	}
	const script = `find "$1" -name '*_test.go' -delete
		rm -r "$1/bench"
		git ls-files -z --cached --others --exclude-standard -- '*_test.go' '*/testdata/*' '*test/*.go' bench |
			tar -c --null --ignore-failed-read -T - | tar -x -C "$1"`
	if text, err := exec.Command("bash", "-eo", "pipefail", "-c", script, "transplant", dir).CombinedOutput(); err != nil {
		return fmt.Errorf("copy the tests into the release's tree: %w\n%s", err, text)
	}
	return nil
}

// compare prints the figures of a run beside those of the release, and fails it for each that misses its bar.
// The logs of the tests that missed one come first.
func compare(now, release *report) {
	for _, res := range now.where((*result).missedABar) {
		fmt.Fprint(now.out, strings.Join(res.output, ""))
	}
	before := map[string][]string{} // a test may report a figure more than once
	for _, res := range release.where((*result).hasFigures) {
		for _, f := range res.figures {
			before[res.String()+f.Name] = append(before[res.String()+f.Name], f.Value)
		}
	}
	table := tabwriter.NewWriter(now.out, 0, 0, 2, ' ', 0)
	for _, res := range now.where((*result).hasFigures) {
		fmt.Fprintf(table, "\n%s\n\tbar\treleased\tthis tree\n", res)
		for _, f := range res.figures {
			key, old, verdict := res.String()+f.Name, "", ""
			if len(before[key]) > 0 {
				old, before[key] = before[key][0], before[key][1:]
			}
			if f.Missed {
				verdict = "  MISSED"
				now.fail(fmt.Sprintf("%s: %s is %s, and the bar is %s", res, f.Name, f.Value, f.Bar))
			}
			fmt.Fprintln(table, strings.Join([]string{"  " + f.Name, f.Bar, cmp.Or(old, "-"), f.Value + verdict}, "\t"))
		}
	}
	_ = table.Flush() // like the report's other lines
}
