package origin

import (
	"fmt"
	"testing"

	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
)

// An encoder that is thousands of segments ahead of one that is missing has them all waited for, and an
// upload does not cost more for each of them.
func TestFilesThatAreWaitedForAreNotSearchedForEachUpload(t *testing.T) {
	s, looked := uploads.New(uploads.Limits{Waiting: 1 << 30}), 0
	for i := range 8 * uploads.MaxFiles {
		u := &pushed.Upload{Path: fmt.Sprintf("x%d.ts", i), Cost: 1, Holders: 1}
		if _, ok := s.Put(u); !ok {
			t.Fatal("it was not taken")
		}
		if s.NeedsSpill() {
			if out := s.Spill(func(*pushed.Upload) bool { looked++; return true }); len(out) > 0 {
				t.Fatal("a file that is in use was taken out")
			}
		}
	}
	if most := 8 * uploads.MaxFiles * 64; looked > most {
		t.Errorf("%d files were looked at for %d uploads", looked, 8*uploads.MaxFiles)
	}
	s.Spill(func(*pushed.Upload) bool { return false })
	s.Put(&pushed.Upload{Path: "y.ts", Cost: 1, Holders: 1})
	if s.Waiting != uploads.MaxFiles+1 || !s.NeedsSpill() {
		t.Errorf("%d files wait when none is in use", s.Waiting)
	}
}
