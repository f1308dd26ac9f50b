// Package tier lets a test say when it runs, what it needs and what it has measured.
//
// A test belongs to the tier of its package, and to those that it names with [In]. The command in
// bench/tier/run reads these marks from the source, so they stand in the test function itself.
// docs/internals/testing.md describes the tiers.
package tier

import (
	"os/exec"
	"testing"
)

// A Name is a tier: an area of weir whose tests run together.
type Name string

// The tiers. Timing is no area: it runs the tests of other tiers that call [AtMost], one at a time.
const (
	Origin  Name = "origin"
	Edge    Name = "edge"
	Wire    Name = "wire"
	Encoder Name = "encoder"
	Node    Name = "node"
	Players Name = "players"
	App     Name = "app"
	Admin   Name = "admin"
	Deploy  Name = "deploy"
	Docs    Name = "docs"
	Kodi    Name = "kodi"
	Devices Name = "devices"
	Timing  Name = "timing"
)

// TiersKey names the variable of the environment in which the runner lists the tiers that it runs,
// with commas between them.
const TiersKey = "WEIR_TEST_TIERS"

// InputsPrefix begins the value of -skip by which the runner adds a checksum to the key of Go's cache. It skips no test.
const InputsPrefix = "inputs-"

// The reasons for which this package skips a test. The runner takes any other skip for a failure.
const (
	SkipLong        = "tier: runs without -short"
	SkipUnraced     = "tier: runs without the race detector"
	SkipUnsupported = "tier: unsupported here:"
)

// In adds a test to tiers besides that of its package. It has no effect while the test runs.
func In(testing.TB, ...Name) {}

// Long leaves a test out of make test. It is for a test that computes or waits for more than about
// half a second, or needs root or another tool than FFmpeg.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip(SkipLong)
	}
}

// AbridgedAttr is the key of the test attribute that [Short] sets.
const AbridgedAttr = "abridged"

// Short reports whether make test or make race runs this test, which may then try fewer cases. Unlike
// [testing.Short] it tells the runner, so that the test's tier tries all of them.
func Short(t testing.TB) bool {
	if testing.Short() {
		t.Attr(AbridgedAttr, "true")
	}
	return testing.Short()
}

// LongIfRaced leaves a test out of make race, where it would take seconds. make test still runs it,
// and make periodic does so under the race detector.
func LongIfRaced(t testing.TB) {
	t.Helper()
	if Racing {
		Long(t)
	}
}

// Unraced skips a test under the race detector, which would slow it tenfold or change what it
// counts. The runner then runs it without the detector.
func Unraced(t testing.TB) {
	t.Helper()
	if Racing {
		t.Skip(SkipUnraced)
	}
}

// Unsupported skips a test for what the kernel or the CPU cannot do. A tool that
// could be installed is a case for [Need].
func Unsupported(t testing.TB, why ...any) {
	t.Helper()
	t.Skip(append([]any{SkipUnsupported}, why...)...)
}

// Need fails the test unless the programs are on the PATH.
func Need(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("%s is not installed: make deps installs the tools of all tiers", program)
		}
	}
}
