package ui

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/tier"
)

// The modules that need no browser have tests beside them, which Node runs.
func TestModules(t *testing.T) {
	tier.Need(t, "node")
	// Node could find them itself, but Go would then keep this test's result after a change in src.
	var tests []string
	err := filepath.WalkDir("src", func(path string, _ os.DirEntry, err error) error {
		if strings.HasSuffix(path, ".test.js") {
			tests = append(tests, path)
		}
		return err
	})
	if err != nil || len(tests) == 0 {
		t.Fatalf("found the tests %q: %v", tests, err)
	}
	for _, test := range tests {
		t.Run(filepath.Base(test), func(t *testing.T) {
			t.Parallel()
			runNode(t, test)
		})
	}
}

func runNode(t *testing.T, test string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "node", test).CombinedOutput(); err != nil {
		t.Fatalf("node %s: %v\n%s", test, err, out)
	}
}

// The check for old browsers finds what they lack.
func TestTheCheckForOldBrowsers(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "node")
	runNode(t, "tools/compat.test.js")
}

func TestTheCorrectionOfHLSJS(t *testing.T) {
	tier.Need(t, "node")
	runNode(t, "tools/hls.test.js")
}
