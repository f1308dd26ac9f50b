package browse

import (
	"cmp"
	"slices"
	"sort"
)

// sorted returns a sorted copy, in which equal items have the catalogue's order.
func sorted(all []*item, compare func(a, b *item) int) []*item {
	all = slices.Clone(all)
	slices.SortFunc(all, func(a, b *item) int { return cmp.Or(compare(a, b), a.position-b.position) })
	return all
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
