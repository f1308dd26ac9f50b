package main

import (
	"slices"
	"strings"
)

// releaseParts returns all that has to pass for a release.
func releaseParts(tests set) []part {
	before := []part{target(background, "last-release"), target(background, "ahead"), target(background, "lint")}
	after := []part{target(alone, "evening")}
	return slices.Concat(before, partsOf(tests), after)
}

// periodicParts returns the checks that take long and seldom find a fault.
func periodicParts(tests set) []part {
	packages := tests.without(func(t test) bool { return isSuite(t.dir) })
	return []part{
		{name: "race detector", tests: packages, run: (*runner).raceAll},
		target(alone, "test-ffmpeg"),
		target(alone, "timing"),
		target(alone, "bench-lines"),
		target(alone, "surge"),
		target(alone, "scale"),
		target(alone, "vulncheck"),
	}
}

// target returns the part that calls make with these arguments.
func target(when phase, args ...string) part {
	return part{name: "make " + strings.Join(args, " "), phase: when, target: args}
}
