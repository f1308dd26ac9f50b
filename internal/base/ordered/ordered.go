// Package ordered makes the next version of a long list that changes little, and of what is derived from it.
//
// It promises that no version changes, and that it only copies and compares the items that stay. For pointers that
// takes about a nanosecond each.
package ordered

import (
	"hash/crc32"
	"slices"
)

// Patch returns a sorted list without some of its items, and with others. No two items of a version may compare as
// equal. It sorts gone and added, and returns the list itself if both are empty.
func Patch[T any](sorted, gone, added []T, compare func(a, b T) int) []T {
	if len(gone)+len(added) == 0 {
		return sorted
	}
	slices.SortFunc(gone, compare)
	slices.SortFunc(added, compare)
	next := make([]T, 0, len(sorted)+len(added))
	copyUpTo := func(item T) (found bool) {
		i, found := slices.BinarySearchFunc(sorted, item, compare)
		next, sorted = append(next, sorted[:i]...), sorted[i:]
		return found
	}
	for len(gone)+len(added) > 0 {
		if len(gone) == 0 || len(added) > 0 && compare(added[0], gone[0]) < 0 {
			copyUpTo(added[0])
			next, added = append(next, added[0]), added[1:]
			continue
		}
		if copyUpTo(gone[0]) {
			sorted = sorted[1:]
		}
		gone = gone[1:]
	}
	return append(next, sorted...)
}

// A run has meanRun items on average, and never more than maxRun.
const (
	meanRun = 128
	maxRun  = 8 * meanRun
)

// A Run is some neighbours in a list, and what was made of them.
type Run[T comparable, V any] struct {
	Items []T
	Value V
}

// A Cutter divides a list into runs. The items' names decide where a run ends, so an item that comes, goes or moves
// leaves the other runs as they are, and all programs cut one list alike.
type Cutter[T comparable, V any] struct {
	Name func(T) string
	Make func(items []T) V
	// Holds reports whether an earlier run of the same items may stay. nil: each may.
	Holds func(Run[T, V]) bool
}

// Cut returns the runs of a list. It makes a value only for those that are not among the earlier ones.
func (c Cutter[T, V]) Cut(all []T, earlier []Run[T, V]) []Run[T, V] {
	byFirst := make(map[T]Run[T, V], len(earlier))
	for _, r := range earlier {
		byFirst[r.Items[0]] = r
	}
	runs := make([]Run[T, V], 0, len(earlier)+1)
	for len(all) > 0 {
		r := byFirst[all[0]]
		n := len(r.Items)
		isSame := n > 0 && n <= len(all) && slices.Equal(r.Items, all[:n]) && c.endsAt(all, n)
		if !isSame {
			n = c.lengthOfFirst(all)
		}
		r.Items, all = all[:n:n], all[n:] // the earlier list is not kept in memory
		if !isSame || c.Holds != nil && !c.Holds(r) {
			r.Value = c.Make(r.Items)
		}
		runs = append(runs, r)
	}
	return runs
}

func (c Cutter[T, V]) lengthOfFirst(all []T) int {
	n := 1
	for !c.endsAt(all, n) {
		n++
	}
	return n
}

// endsAt reports whether the first run of a list has no more than n items.
func (c Cutter[T, V]) endsAt(all []T, n int) bool {
	return n == len(all) || EndsBefore(c.Name(all[n]), n)
}

// EndsBefore reports whether a run that has n items ends before the item of a name. It is for a list that is read as a stream.
func EndsBefore(name string, n int) bool {
	return n == maxRun || crc32.ChecksumIEEE([]byte(name))%meanRun == 0
}
