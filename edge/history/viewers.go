package history

import (
	"math"
	"slices"
)

// maxSample is how many viewers a set counts exactly. More are estimated with a standard error of 0.8 %.
const maxSample = 1 << 14

// Viewers is a set that can be counted and joined with others. It has the lowest hashes of its members, so all sets pick
// the same viewers. The zero value is empty.
type Viewers struct {
	marks  []mark
	sorted int  // so many of them are, with one for each viewer
	limit  mark // it has all that are below, and no others; 0: it has all
}

// A mark has 31 bits of a viewer's hash. The lowest bit says that their player reports.
type mark uint32

// Add adds a viewer by a hash that is the same on all edges.
func (v *Viewers) Add(hash uint64, reports bool) {
	m := mark(hash>>32) &^ 1
	if reports {
		m |= 1
	}
	if v.limit == 0 || m < v.limit {
		v.marks = append(v.marks, m)
	}
	if len(v.marks) >= 2*max(v.sorted, 32) {
		v.thin(maxSample)
	}
}

// Count returns how many viewers there are, and how many of them have players that report. margin is the standard error
// of the first as a share of it, and 0 if both are exact.
func (v *Viewers) Count() (all, reporting int64, margin float64) {
	v.thin(maxSample)
	for _, m := range v.marks {
		reporting += int64(m & 1)
	}
	if v.limit == 0 {
		return int64(len(v.marks)), reporting, 0
	}
	share := float64(v.limit) / (1 << 32)
	scaled := func(n int64) int64 { return int64(math.Round(float64(n) / share)) }
	return scaled(int64(len(v.marks))), scaled(reporting), math.Sqrt((1 - share) / float64(max(len(v.marks), 1)))
}

// thin sorts the marks, and keeps at most so many.
func (v *Viewers) thin(most int) {
	if v.sorted < len(v.marks) {
		slices.Sort(v.marks)
		v.marks = merged(v.marks[:0], v.marks, nil)
	}
	if len(v.marks) > most {
		v.limit, v.marks = max(v.marks[most]&^1, 2), v.marks[:most]
	}
	v.sorted = len(v.marks)
}

// join adds the members of another set, and keeps at most so many marks.
func (v *Viewers) join(o *Viewers, most int) {
	v.thin(most)
	o.thin(maxSample)
	if v.limit == 0 || o.limit != 0 && o.limit < v.limit {
		v.limit = o.limit
	}
	ours, theirs := v.within(v.marks), v.within(o.marks)
	if !hasAll(ours, theirs) {
		ours = merged(make([]mark, 0, len(ours)+len(theirs)), ours, theirs)
	}
	v.marks, v.sorted = ours, len(ours)
	v.thin(most)
}

// within returns those of some sorted marks that are below the limit.
func (v *Viewers) within(marks []mark) []mark {
	if v.limit == 0 {
		return marks
	}
	n, _ := slices.BinarySearch(marks, v.limit)
	return marks[:n]
}

// hasAll reports whether one sorted list has all marks of another. The same viewers come back day after day.
func hasAll(list, others []mark) bool {
	i := 0
	for _, m := range others {
		for i < len(list) && list[i] < m {
			i++
		}
		if i == len(list) || list[i] != m && list[i] != m|1 {
			return false
		}
	}
	return true
}

// merged appends one mark for each viewer in two sorted lists to an empty one.
func merged(to, a, b []mark) []mark {
	for len(a)+len(b) > 0 {
		if len(a) == 0 || len(b) > 0 && b[0] < a[0] {
			a, b = b, a
		}
		if last := len(to) - 1; last >= 0 && to[last]|1 == a[0]|1 {
			to[last] |= a[0]
		} else {
			to = append(to, a[0])
		}
		a = a[1:]
	}
	return to
}
