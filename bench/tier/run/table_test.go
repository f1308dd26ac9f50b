package main

import (
	"go/build"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"weir/bench/tier"
)

func repository() fs.FS { return os.DirFS("../../..") }

// strays returns the tests that no tier runs, because they are in none or no build has them.
func strays(t *testing.T, files fs.FS) (names []string) {
	t.Helper()
	inTier := map[id]bool{}
	raced := build.Default
	raced.BuildTags = []string{"race"}
	built, err := scan(files, raced)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range built {
		inTier[test.id] = test.in(areas()...)
	}
	err = eachTestFile(files, func(file string) error {
		tests, err := scanFile(files, file)
		for _, test := range tests {
			if !inTier[test.id] {
				names = append(names, test.String())
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// A test that is in no tier would never run.
func TestEveryTestBelongsToATier(t *testing.T) {
	for _, name := range strays(t, repository()) {
		t.Errorf("%s is in no tier: list its package in table.go, or have it name a tier", name)
	}
}

func TestATestOutsideTheTiersIsFound(t *testing.T) {
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	got := strays(t, fstest.MapFS{
		"edge/new/a_test.go":       file("package a\nfunc TestListed() {}"),
		"edge/new/b_test.go":       file("//go:build slow\n\npackage a\nfunc TestTagged() {}"),
		"fresh/a_test.go":          file("package a\nfunc FuzzNew() {}\nfunc TestMain() {}\nfunc Testify() {}\nfunc Example() {}\nfunc ExampleRun() {\n// Output: 1\n}"),
		"bench/tier/e2e/a_test.go": file("package a\nfunc TestNamed() { story(t, tier.Wire) }\nfunc TestTimed() { story(t, tier.Timing) }"),
	})
	if want := []string{"bench/tier/e2e TestTimed", "edge/new TestTagged", "fresh FuzzNew", "fresh ExampleRun"}; !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}

// After a package has moved, its old row would match no test.
func TestTheTablesNameOnlyWhatExists(t *testing.T) {
	named := slices.Concat(slices.Collect(maps.Keys(paths)), concurrent, patient, punctual, unpooled, drivingFFmpeg, usingFFmpeg)
	for _, s := range suites {
		named = append(named, s.dir)
	}
	for _, v := range variants {
		named = append(named, v.dir)
	}
	for _, path := range named {
		if _, err := fs.Stat(repository(), path); err != nil {
			t.Errorf("table.go: %v", err)
		}
	}
}

func TestAnUnknownTierIsRefused(t *testing.T) {
	if _, err := parseTiers([]string{string(tier.Edge), "egde"}); err == nil || !strings.Contains(err.Error(), `"egde"`) {
		t.Errorf("the error is %v", err)
	}
}
