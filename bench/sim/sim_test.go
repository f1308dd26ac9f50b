package sim

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"weir/internal/synctest"
)

var update = flag.Bool("update", false, "rewrite the transcripts in testdata")

// slow are the scenarios with thousands of requests, which take minutes with the race
// detector.
var slow = map[string]bool{"g02-owner-lost.txt": true, "g04-rolling-restart.txt": true, "g05-fifty-edges.txt": true,
	"g22-a-shield.txt": true, "g23-a-shield-is-lost.txt": true, "s02-a-lossy-path.txt": true, "s03-no-reason-to-move.txt": true}

// TestScenarios plays every scenario of testdata and compares its transcript,
// to the letter, with what the file says.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, file := range files {
		if raceDetector && slow[filepath.Base(file)] {
			continue // others take the same ways; `make plain` plays these
		}
		t.Run(filepath.Base(file), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				got, err := Play(t.Context(), string(want), synctest.Wait)
				switch {
				case err != nil:
					t.Fatal(err)
				case got == string(want):
				case *update:
					if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
						t.Fatal(err)
					}
				default:
					t.Errorf("the transcript differs; got:\n%s", got)
				}
			})
		})
	}
}
