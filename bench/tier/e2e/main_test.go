// Package e2e proves weir from outside: whole binaries with FFmpeg in and real
// players out.
//
// It promises nothing to importers: it holds tests only, which run nodes of weir as
// processes on loopback and end what they started. make test runs those whose names
// begin with TestSmoke.
package e2e

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// weirBinary is the binary under test.
var weirBinary string

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() { // no story runs, so no weir is built
		os.Exit(manual.Audit(m.Run))
	}
	os.Exit(tier.WithBinary(func(weir string) int {
		weirBinary = weir
		return manual.Audit(m.Run)
	}))
}

// story begins a test that belongs to tiers, and runs it beside the other stories.
func story(t *testing.T, tiers ...tier.Name) {
	t.Helper()
	tier.Long(t)
	tier.In(t, tiers...)
	t.Parallel()
}

// artefacts is the folder that a test's screenshots and logs are kept in.
func artefacts(t *testing.T) string {
	t.Helper()
	dir := filepath.Join("artefacts", t.Name())
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}
