package browse

import (
	"cmp"
	"slices"
	"sort"

	"weir/internal/base/ordered"
)

// with returns a sorted list with further items of the index.
func (x *index) with(sorted, added []*item, compare func(a, b *item) int) []*item {
	return ordered.Patch(sorted, nil, added, x.strictly(compare))
}

// without returns a sorted list without some items of the index.
func (x *index) without(sorted, gone []*item, compare func(a, b *item) int) []*item {
	return ordered.Patch(sorted, gone, nil, x.strictly(compare))
}

// strictly returns an order in which equal items have that of the catalogue.
func (x *index) strictly(compare func(a, b *item) int) func(a, b *item) int {
	return func(a, b *item) int {
		if by := compare(a, b); by != 0 {
			return by
		}
		return cmp.Compare(x.positions[a.slot], x.positions[b.slot])
	}
}

// only returns the items that pass a test.
func only(all []*item, passes func(*item) bool) (out []*item) {
	for _, x := range all {
		if passes(x) {
			out = append(out, x)
		}
	}
	return out
}

func first[T any](all []T, n int) []T { return all[:min(len(all), n)] }

// A top keeps the values with the highest scores, in that order. Of equal ones it prefers the earlier.
type top[T any] struct {
	limit  int
	values []T
	scores []float64
}

// takes reports whether add would keep a value with a score.
func (t *top[T]) takes(score float64) bool {
	return len(t.scores) < t.limit || score > t.scores[len(t.scores)-1]
}

func (t *top[T]) add(value T, score float64) {
	i := sort.Search(len(t.scores), func(i int) bool { return t.scores[i] < score })
	if i < t.limit {
		t.values = first(slices.Insert(t.values, i, value), t.limit)
		t.scores = first(slices.Insert(t.scores, i, score), t.limit)
	}
}
