package main

import (
	"path/filepath"
	"slices"
	"testing"

	"weir/bench/tier"
)

// Without its names here, nothing protects the programs that were written for a release.
func TestEachReleaseHasItsNamesRecorded(t *testing.T) {
	releases, err := tier.Releases()
	if err != nil {
		t.Fatal(err)
	}
	for _, pkg := range packages {
		r, err := readRecord(fileOf(module + "/" + pkg))
		if err != nil {
			t.Fatal(err)
		}
		for _, release := range releases {
			if !slices.Contains(r.commits, release.Commit) {
				t.Errorf("the names of %s in release %s are not recorded: go run ./%s %s",
					pkg, release.Version, target, release.Commit)
			}
		}
	}
}

func TestALaterReleaseAddsItsNewNamesAndRemovesNone(t *testing.T) {
	file := filepath.Join(t.TempDir(), fileOf("weir/p"))
	add := func(commit, src string) {
		t.Helper()
		pkg, err := compile(t, "p", src, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := extend(file, render(pkg, commit)); err != nil {
			t.Fatal(err)
		}
	}
	add("one", "package p; var A, B int")
	add("two", "package p; var B, C int")
	add("two", "package p; var B, C int")
	r, err := readRecord(file)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"one", "two", `"p"`, "var _ *int = &p.A", "var _ *int = &p.B", "var _ *int = &p.C"}
	if got := slices.Concat(r.commits, r.imports, r.uses); !slices.Equal(got, want) {
		t.Errorf("the record has %q, want %q", got, want)
	}
}
