package main

import (
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"weir/bench/tier"
)

// longestSuite takes up to an hour. A release keeps a verdict for each of its stories, so that an
// interruption or a fix to one story does not repeat all of them.
const longestSuite = "bench/tier/e2e"

// resumable returns the parts, with those of the longest suite narrowed to the test code that they reach.
func (r *runner) resumable(parts []part) ([]part, error) {
	code, err := readTestCode(longestSuite)
	if err != nil {
		return nil, err
	}
	parts = slices.Clone(parts)
	for i, p := range parts {
		switch {
		case p.dir != longestSuite:
		case p.phase == story:
			parts[i].run = func(log io.Writer) error { return r.resume(log, code) }
		default:
			parts[i].fingerprint = code.fingerprint(strings.TrimPrefix(p.item, p.dir+" "))
		}
	}
	return parts, nil
}

// resume runs the stories that have not passed with their present code. It also runs those of the
// docs tier, since the manual's audit needs all of them in one run.
func (r *runner) resume(log io.Writer, code testCode) error {
	tests := r.all.of(longestSuite)
	var stories []part
	for _, t := range tests {
		stories = append(stories, part{row: "story", item: t.name, dir: t.dir, fingerprint: code.fingerprint(t.name)})
	}
	c, err := newCandidate(io.Discard, stories)
	if err != nil {
		return err
	}
	var open set
	for i, t := range tests {
		v, err := c.ledger.read(c.parts[i])
		if err != nil {
			return err
		}
		if !v.Passed || t.in(tier.Docs) {
			open = append(open, t)
		}
	}
	var ran *report
	outcome := r.separately(open, func(own *runner, open set) {
		ran = own.report
		own.env = append(own.env, tier.TiersKey+"="+join(areas(), ","))
		own.stories(suiteOf(longestSuite), open)
	})(log)
	if err := c.recordStories(tests, ran); err != nil {
		return err
	}
	return outcome
}

// recordStories writes a verdict for each story that has passed. After a crash it writes none,
// since a story that has passed may have left the goroutine behind.
func (c *candidate) recordStories(tests set, ran *report) error {
	if len(ran.where(hasCrashed)) > 0 {
		return nil
	}
	for i, p := range c.parts {
		if !hasPassed(tests[i], ran) {
			continue
		}
		if err := c.source.unchanged(p.inputs); err != nil {
			return err
		}
		if err := c.ledger.write(p, verdict{Fingerprint: p.fingerprint, Passed: true}); err != nil {
			return err
		}
	}
	return nil
}

var crashLine = regexp.MustCompile(`^(panic|fatal error): `)

func hasCrashed(res *result) bool { return slices.ContainsFunc(res.output, crashLine.MatchString) }

// hasPassed reports whether a test has passed with all its subtests, and has no figure that no part judges.
func hasPassed(t test, ran *report) bool {
	family := ran.where(func(res *result) bool { return strings.HasPrefix(res.name+"/", t.name+"/") })
	flawed := func(res *result) bool { return res.outcome != passed || res.hasFigures() && !isTimed(t) }
	return slices.ContainsFunc(family, (*result).isTopLevel) && !slices.ContainsFunc(family, flawed)
}

// wholeFiles returns those inputs of a part of which every byte counts. A part that starts with a
// fingerprint has its test code in that.
func wholeFiles(p part) inputs {
	if p.fingerprint == "" {
		return p.inputs
	}
	return func(file string) bool {
		isTestCode := path.Dir(file) == p.dir && strings.HasSuffix(file, "_test.go")
		return p.inputs(file) && !isTestCode
	}
}
