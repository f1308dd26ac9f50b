package main

import (
	"slices"
	"strings"
)

// allParts returns the linters and each test. The builds that later tests need run beside the first ones.
func allParts(tests set) []part {
	before := []part{target(background, "last-release"), target(background, "ahead"), target(background, "lint")}
	return slices.Concat(before, partsOf(tests))
}

// releaseParts returns all that has to pass for a release.
func releaseParts(tests set) []part {
	return append(allParts(tests), target(alone, "evening"))
}

// periodicParts returns the checks that take long and seldom find a fault.
func periodicParts(tests set) []part {
	packages := tests.without(inSuite)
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
