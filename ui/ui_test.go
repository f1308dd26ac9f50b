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
	const esbuild = "node_modules/.bin/esbuild"
	tier.Need(t, "node")
	if _, err := os.Stat(esbuild); err != nil {
		t.Fatalf("run make pages first: %v", err)
	}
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
			// Go keeps the result of a test until a file changes that the test itself has looked at.
			for _, source := range []string{test, strings.TrimSuffix(test, ".test.js") + ".ts"} {
				if _, err := os.Stat(source); err != nil {
					t.Fatal(err)
				}
			}
			bundle := filepath.Join(t.TempDir(), "test.mjs")
			run(t, esbuild, test, "--bundle", "--platform=node", "--format=esm", "--outfile="+bundle)
			run(t, "node", bundle)
		})
	}
}

func run(t *testing.T, program string, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", program, err, out)
	}
}

// The check for old browsers finds what they lack.
func TestTheCheckForOldBrowsers(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "node")
	run(t, "node", "--test", "tools/compat.test.js")
}
