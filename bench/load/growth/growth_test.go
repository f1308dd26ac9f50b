package main

import (
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// weir is the binary under test.
var weir string

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		os.Exit(m.Run())
	}
	os.Exit(tier.WithBinary(func(path string) int {
		weir = path
		return m.Run()
	}))
}

// A server that makes fewer parts or keeps less would look cheaper than it is.
func TestAServerThatDoesLessWorkIsNotCompared(t *testing.T) {
	for _, c := range []struct {
		segments, parts int
		gap, want       bool
	}{{14, 7, false, true}, {14, 6, false, true}, {14, 0, false, false}, {14, 10, false, false}, {13, 7, false, false}, {14, 7, true, false}} {
		segment := playlist.Segment{Duration: 2 * time.Second, Parts: make([]playlist.Part, c.parts), Gap: c.gap}
		err := (&rival{listed: kept}).check(&playlist.Media{Segments: slices.Repeat([]playlist.Segment{segment}, c.segments)})
		if (err == nil) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// The tables are made rarely: this test notices a config key or an answer that changed before an
// engineer needs them.
func TestTablesAreMade(t *testing.T) {
	tier.Long(t)
	text, err := run(t.Context(), "before="+weir+",after="+weir, "viewers,publishers,revocations", "2")
	if err != nil {
		t.Error(err)
	}
	if n := strings.Count(text, ", before | "); n != 5 || strings.Count(text, ", after | ") != n || strings.Contains(text, " - |") {
		t.Errorf("figures are missing:\n%s", text)
	}
	for _, bad := range [][2]string{{"gone", ""}, {"viewers", "0"}, {"viewers", "many"}} {
		if _, err := run(t.Context(), weir, bad[0], bad[1]); err == nil {
			t.Errorf("-tables %q -sizes %q made a table", bad[0], bad[1])
		}
	}
}

// The rows name commands, routes and fields, and so have to follow them.
func TestEachFeatureIsMeasured(t *testing.T) {
	tier.Long(t)
	figures, err := featuresOn(1)(t.Context(), weir, 20)
	if err != nil || len(figures) != len(features()) {
		t.Fatalf("%d of %d features: %v", len(figures), len(features()), err)
	}
	if command := figures[1]; command.value == 0 {
		t.Errorf("%s takes no CPU time", command.what)
	}
}

// A measurement that fails must not leave servers behind.
func TestAFixtureThatFailsEndsItsMeasurementAndIsCleanedUp(t *testing.T) {
	var dir string
	err := withFixtures(func(fixture testing.TB) {
		dir = fixture.TempDir()
		fixture.Fatal("no room")
		t.Error("the measurement goes on")
	})
	if _, missing := os.Stat(dir); err == nil || err.Error() != "no room" || missing == nil {
		t.Errorf("the error is %v, and that of its directory %v", err, missing)
	}
}
