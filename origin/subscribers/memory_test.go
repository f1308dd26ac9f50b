package subscribers

import (
	"fmt"
	"strings"
	"testing"
)

func withRoom(free *int64) func(*Options) {
	return func(o *Options) {
		o.CheckMemory = func(need int64, what, remedy string) error {
			if need > *free {
				return fmt.Errorf("%s more: %s", what, remedy)
			}
			return nil
		}
	}
}

// An import that would get the origin killed, and again after each start, stores nothing and says what to do.
func TestAnImportThatDoesNotFitIntoTheMemoryIsRefused(t *testing.T) {
	var free int64
	r := start(t, withRoom(&free), func(o *Options) { o.WithEdge = true })
	refused := func(file []byte, o ImportOptions, want string) {
		t.Helper()
		_, err := r.Bulk.Import(t.Context(), file, o)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	free = large * (atOrigin + atEdge/2)
	refused(sheetOf(1), ImportOptions{}, "the 1100 new subscribers need more")
	refused(sheetOf(1), ImportOptions{DryRun: true}, "import fewer")
	if !r.Accounts.IsEmpty() {
		t.Error("some are stored")
	}
	free = large * 1000
	_, err := r.Bulk.Import(t.Context(), sheetOf(1), ImportOptions{})
	check(t, err)
	free = large * 100
	refused(sheetOf(2), ImportOptions{}, "split the file")
	if r.withStreams(1) != large {
		t.Error("some are changed")
	}
}
