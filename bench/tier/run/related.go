package main

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"weir/bench/tier"
)

// related returns the end-to-end tests that run for changes to the product. They are in the tiers of the changed files,
// and those come first whose names are closest to the files' paths.
func related(tests set, c changes) set {
	words := map[string]bool{}
	var tiers []tier.Name
	for file := range c {
		if !isProduct(file) || tiersOf(file) == nil {
			continue
		}
		tiers = append(tiers, tiersOf(file)...)
		for _, word := range nameWords(file) {
			words[word] = true
		}
	}
	tests = tests.where(func(t test) bool { return slices.Contains(sampled, t.dir) && !isSmoke(t) && t.in(tiers...) })

	// A word that few tests have says more than one that many have, such as "edge".
	score := map[id]float64{}
	for _, word := range slices.Sorted(maps.Keys(words)) {
		matches := tests.where(func(t test) bool { return slices.Contains(nameWords(t.name+" "+path.Base(t.file)), word) })
		for _, t := range matches {
			score[t.id] += 1 / float64(len(matches))
		}
	}
	slices.SortStableFunc(tests, func(a, b test) int { return cmp.Compare(score[b.id], score[a.id]) })
	return tests[:min(sampleSize, len(tests))]
}

func isProduct(file string) bool {
	return !within(file, []string{"bench"}) && !strings.Contains(file, "/testdata/") &&
		!strings.HasSuffix(file, "_test.go") && !strings.HasSuffix(file, ".test.js")
}

var nameWord = regexp.MustCompile(`[A-Za-z][a-z]+`)

// nameWords returns the words of a path or a name, in lower case and without a final s.
func nameWords(name string) (words []string) {
	for _, word := range nameWord.FindAllString(strings.TrimSuffix(name, path.Ext(name)), -1) {
		words = append(words, strings.TrimSuffix(strings.ToLower(word), "s"))
	}
	return words
}
