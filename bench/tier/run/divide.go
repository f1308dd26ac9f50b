package main

import (
	"fmt"
	"hash/crc32"
	"path"
	"strings"

	"weir/bench/tier"
)

// The longest suite takes half an hour. A release runs it in groups, so that an interruption
// or a fix to one story does not repeat all of it.
const (
	longestSuite = "bench/tier/e2e"
	storyGroups  = 8
)

// divide replaces the part of the longest suite by one for each group. Those, and the suite's tests
// that measure, start with a fingerprint of the test code that they use.
func (r *runner) divide(parts []part) (divided []part, err error) {
	code, err := readTestCode(longestSuite)
	if err != nil {
		return nil, err
	}
	for _, p := range parts {
		switch {
		case p.dir != longestSuite:
			divided = append(divided, p)
		case p.phase == story:
			divided = append(divided, r.groups(p, code)...)
		default:
			p.fingerprint = code.fingerprint(strings.TrimPrefix(p.item, p.dir+" "))
			divided = append(divided, p)
		}
	}
	return divided, nil
}

// groups returns parts that run each story of a suite once. A story's file decides its group, but
// the first has all stories of the docs tier, since the manual's audit needs them in one run.
func (r *runner) groups(whole part, code testCode) (parts []part) {
	var groups [storyGroups]set
	for _, t := range r.all.of(whole.dir) {
		i := crc32.ChecksumIEEE([]byte(code[t.name][0].file)) % storyGroups
		if t.in(tier.Docs) {
			i = 0
		}
		groups[i] = append(groups[i], t)
	}
	for i, tests := range groups {
		if len(tests) == 0 {
			continue
		}
		p := whole
		p.item = fmt.Sprint("group ", i+1)
		p.fingerprint = code.fingerprint(tests.names()...)
		p.run = r.separately(tests, func(own *runner, tests set) {
			if i == 0 {
				own.env = append(own.env, tier.TiersKey+"="+join(areas(), ","))
			}
			own.stories(suiteOf(p.dir), tests)
		})
		parts = append(parts, p)
	}
	return parts
}

// wholeFiles returns those inputs of a part of which every byte counts.
func wholeFiles(p part) inputs {
	if p.fingerprint == "" {
		return p.inputs
	}
	return func(file string) bool {
		isTestCode := path.Dir(file) == p.dir && strings.HasSuffix(file, "_test.go")
		return p.inputs(file) && !isTestCode || file == "bench/tier/run/divide.go"
	}
}
