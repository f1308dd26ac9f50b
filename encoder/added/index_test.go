package added

import (
	"fmt"
	"slices"
	"testing"

	"weir/internal/storage/records"
)

// A removed channel stops being encoded and listed, also if a long import follows at once.
func TestNoChangeIsLostToAReaderThatIsBehind(t *testing.T) {
	var x index
	x.apply([]records.Record{{Key: "news", Value: []byte(`{}`)}, {Key: "sport", Value: []byte(`{}`)}})
	seen := x.Revision()
	x.apply([]records.Record{{Key: "news"}})
	if names, _ := x.ChangedSince(seen); !slices.Equal(names, []string{"news"}) {
		t.Errorf("changed: %v", names)
	}
	for i := range maxRecent {
		x.apply([]records.Record{{Key: fmt.Sprint("c", i), Value: []byte(`{}`)}})
	}
	names, now := x.ChangedSince(seen)
	if !slices.Contains(names, "news") || len(names) <= maxRecent || x.Len() != maxRecent+1 {
		t.Errorf("%d of %d have changed", len(names), x.Len())
	}
	if names, _ := x.ChangedSince(now); len(names) != 0 {
		t.Errorf("changed again: %v", names)
	}
}
