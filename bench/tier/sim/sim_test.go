package sim

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"weir/bench/tier"
)

var update = flag.Bool("update", false, "rewrite the transcripts in testdata")

// Scenarios by the beginning of their names. Large ones make thousands of requests, which take minutes under the race
// detector; smaller ones take the same ways.
var (
	large  = strings.Fields("c05 g02 g04 g05 g22 g23 g24 l06 p07 s02 s03 t01 t02 t03 t04 t05")
	medium = strings.Fields("c01 c03 c04 d03 e01 g01 g03 g21 l01 l07 p02")
)

// TestScenarios plays every scenario of testdata and compares its transcript,
// to the letter, with what the file says.
func TestScenarios(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scenarios: %v", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			switch id, _, _ := strings.Cut(filepath.Base(file), "-"); {
			case slices.Contains(large, id):
				tier.Long(t)
				tier.Unraced(t)
			case slices.Contains(medium, id):
				tier.Long(t)
			}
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
