package main

import (
	"fmt"
	"regexp"
	"sync"
)

// A phase says when a part runs, and what may run beside it.
type phase uint8

const (
	inTurn     phase = iota // one at a time, since it runs on the real clock
	background              // at the lowest priority, on the CPU time that those leave
	alone                   // at the end, on the idle machine
)

// A part is a row of the table of make test-all or make release: a group of tests, or a target of the Makefile.
type part struct {
	name   string
	phase  phase
	target []string // make's arguments
	tests  set
	run    func(*runner, set)
}

// mostlyWaiting is the flag for packages whose parallel tests wait for media in real time.
const mostlyWaiting = "-parallel=6"

// partsOf divides tests into parts that together run each of them once.
func partsOf(tests set) (parts []part) {
	take := func(p part, belongs func(test) bool) {
		p.tests = tests.where(belongs)
		tests = tests.without(belongs)
		if len(p.tests) > 0 {
			parts = append(parts, p)
		}
	}
	once := func(c call) func(*runner, set) {
		return func(r *runner, tests set) { r.once(c, tests) }
	}
	for _, s := range suites {
		c := call{flags: []string{"-parallel", fmt.Sprint(s.parallel), "-timeout=2h"}}
		take(part{name: s.dir, run: once(c)}, func(t test) bool { return t.dir == s.dir })
	}
	take(part{name: "fake-clock packages", phase: background, run: once(call{nice: true, atOnce: cores()})}, isPatient)
	take(part{name: "whole nodes", run: once(call{}.with(mostlyWaiting))}, isUnpooled)
	take(part{name: "other packages", run: once(pooled())}, func(test) bool { return true })
	return parts
}

// choose keeps the parts whose names match, and of the others the tests whose package or name matches.
func choose(parts []part, pattern *regexp.Regexp) (chosen []part) {
	for _, p := range parts {
		if !pattern.MatchString(p.name) {
			p.tests = p.tests.where(func(t test) bool { return pattern.MatchString(t.dir) || pattern.MatchString(t.name) })
			if len(p.tests) == 0 {
				continue
			}
		}
		chosen = append(chosen, p)
	}
	return chosen
}

// schedule calls run for each part in its phase, and for at most two at a time.
func schedule(parts []part, run func(part)) {
	runPhase := func(when phase) {
		for _, p := range parts {
			if p.phase == when {
				run(p)
			}
		}
	}
	var beside sync.WaitGroup
	beside.Go(func() { runPhase(background) })
	runPhase(inTurn)
	beside.Wait()
	runPhase(alone)
}
