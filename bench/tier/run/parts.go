package main

import (
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"

	"weir/bench/tier"
)

// A phase says when a part of the release runs, and what may run beside it.
type phase uint8

const (
	first      phase = iota // one at a time, before the others, since it fills Go's cache
	story                   // one at a time, beside the background
	pooled                  // several at a time, after the stories
	background              // at the lowest priority, beside those two
	alone                   // on the idle machine, at the end
)

// A part is what make release runs or leaves out as a whole.
type part struct {
	row, item string // its row of the table, and its name within that row if there are several
	phase     phase
	dir       string // the package whose inputs it has, or allFiles or allPackages
	run       func(log io.Writer) error

	inputs      inputs
	fingerprint string
}

func (p part) String() string { return strings.TrimSpace(p.row + " " + p.item) }

// parts returns all that has to pass for a release.
func (r *runner) parts() []part {
	parts := []part{target(first, allFiles, "test"), target(first, allFiles, "check"), target(first, allFiles, "race")}
	parts = append(parts, r.tierParts()...)
	parts = append(parts, target(alone, allPackages, "test-ffmpeg"), target(alone, allPackages, "test-schema"))
	parts = append(parts, target(alone, "bench/tier/trial", "upgrade"))
	parts = append(parts, r.timingParts()...)
	return append(parts,
		target(alone, "bench/load/evening", "evening"),
		target(alone, "bench/load/lines", "bench-lines"),
		target(alone, "bench/tier/sim/scale", "scale"),
	)
}

// tierParts returns what [runner.tiers] runs for all tiers, with a part for each package.
func (r *runner) tierParts() (parts []part) {
	for _, s := range suites {
		run := r.separately(r.all.of(s.dir), func(own *runner, tests set) {
			own.env = append(own.env, tier.TiersKey+"="+join(areas(), ","))
			own.stories(s, tests)
		})
		parts = append(parts, part{row: "stories " + s.dir, phase: story, dir: s.dir, run: run})
	}
	dirs := slices.DeleteFunc(r.all.dirs(), isSuite)
	r.largestFirst(dirs)
	for _, dir := range dirs {
		tests := r.all.of(dir)
		c := call{nice: isPatient(tests[0])}
		p := part{row: "packages", item: dir, phase: pooled, dir: dir}
		switch {
		case c.nice:
			p.phase = background
		case isUnpooled(tests[0]):
			p.phase = story
		}
		p.run = r.separately(tests, func(own *runner, tests set) { own.whole(c, tests) })
		parts = append(parts, p)
	}
	return parts
}

// timingParts returns a part for each test of make timing. They judge the same bars, and do not
// measure the last release, whose figures decide nothing.
func (r *runner) timingParts() (parts []part) {
	for _, t := range r.all.where(isTimed) {
		run := r.separately(set{t}, func(own *runner, _ set) {
			own.measure(t, "")
			compare(own.report, newReport(io.Discard))
		})
		parts = append(parts, part{row: "timing", item: t.String(), phase: alone, dir: t.dir, run: run})
	}
	return parts
}

// separately returns a function that runs tests with a report of their own, and fails unless all of them ran.
func (r *runner) separately(tests set, run func(*runner, set)) func(io.Writer) error {
	return func(log io.Writer) error {
		own := &runner{all: r.all, report: newReport(log), env: slices.Clone(r.env), interrupted: r.interrupted}
		run(own, tests)
		own.report.expect(tests)
		err := own.report.close()
		if errors.Is(err, errNoneRan) { // this machine supports none of them, and the table says so
			return nil
		}
		return err
	}
}

// target returns the part that calls make with these arguments.
func target(when phase, dir string, args ...string) part {
	run := func(log io.Writer) error {
		cmd := exec.Command("make", args...)
		cmd.Stdout = log
		cmd.Stderr = log
		return cmd.Run()
	}
	return part{row: "make " + strings.Join(args, " "), phase: when, dir: dir, run: run}
}
