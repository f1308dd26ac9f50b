package steering

import (
	"slices"
	"strconv"
	"testing"
)

// Choose does not sort all of hundreds of edges, and has to name the same ones as if it did.
func TestAShortListIsTheStartOfTheWholeList(t *testing.T) {
	edges := make([]Edge, 311)
	for i := range edges {
		edges[i] = Edge{Name: "e" + strconv.Itoa(i), Zone: strconv.Itoa(i % 3), Weight: 10, Used: i % 11 * 10, Closed: i%7 == 0}
	}
	for key := range uint64(200) {
		v := Viewer{Key: key, Zone: "1", At: edges[key].Name}
		few, why := Verdicts(nil).Choose(edges, v, 4)
		all, whyAll := Verdicts(nil).Choose(edges, v, len(edges))
		if !slices.Equal(few, all[:4]) || why != whyAll {
			t.Fatalf("viewer %d: %v (%v), want %v (%v)", key, few, why, all[:4], whyAll)
		}
	}
}
