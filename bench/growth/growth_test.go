package main

import (
	"flag"
	"os"
	"strings"
	"testing"

	"weir/bench/tier"
)

// weir is the binary under test.
var weir string

func TestMain(m *testing.M) {
	if flag.Parse(); testing.Short() {
		os.Exit(m.Run())
	}
	os.Exit(tier.WithBinary(func(path string) int {
		weir = path
		return m.Run()
	}))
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
