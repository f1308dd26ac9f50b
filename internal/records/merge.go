package records

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
)

// maxWriters bounds [Record.Seen]. The writers with the lowest versions are left out, and count as seen.
const maxWriters = 16

// writers returns Seen, in which all earlier releases are one writer without a name.
func (r *Record) writers() map[string]int64 {
	if r.Seen == nil && r.Version > 0 {
		return map[string]int64{"": r.Version}
	}
	return r.Seen
}

// change returns the writers as the change had them that gave the record its value.
func (r *Record) change() *Record {
	if r.Won != nil {
		return &Record{Seen: r.Won}
	}
	return &Record{Seen: r.writers()}
}

// saw reports whether the writer of r knew of another record.
func (r *Record) saw(other *Record) bool {
	var forgotten int64
	if len(r.Seen) >= maxWriters {
		forgotten = slices.Min(slices.Collect(maps.Values(r.Seen))) - 1
	}
	for writer, version := range other.writers() {
		if version > max(r.Seen[writer], forgotten) {
			return false
		}
	}
	return true
}

// join returns the highest version of each writer in a and b.
func join(a, b map[string]int64) map[string]int64 {
	all := make(map[string]int64, len(a)+1)
	maps.Copy(all, a)
	for writer, version := range b {
		all[writer] = max(all[writer], version)
	}
	if len(all) > maxWriters {
		order := slices.SortedFunc(maps.Keys(all), func(x, y string) int { return cmp.Or(cmp.Compare(all[y], all[x]), cmp.Compare(x, y)) })
		for _, writer := range order[maxWriters:] {
			delete(all, writer)
		}
	}
	return all
}

// merge returns the record that results when ours meets theirs, and the loser if they conflict. Without yield the result
// is the same on both sides.
func merge(ours, theirs Record, yield bool) (result Record, lost *Record) {
	later, earlier := ours, theirs
	if cmp.Or(cmp.Compare(theirs.Version, ours.Version), bytes.Compare(theirs.Value, ours.Value)) > 0 {
		later, earlier = theirs, ours
	}
	unversioned := ours.Seen == nil || theirs.Seen == nil
	follows := later.Version > earlier.Version && (unversioned || later.saw(&earlier))
	if yield && ours.Version > theirs.Version && unversioned { // a foreign store's higher version says nothing
		follows = theirs.Seen == nil && ours.Seen[""] == theirs.Version
	}
	if yield && theirs.Version > ours.Version && unversioned {
		follows = ours.Seen == nil && theirs.Seen[""] == ours.Version
	}
	result = later
	if ours.Seen != nil || theirs.Seen != nil {
		result.Seen = join(ours.writers(), theirs.writers())
	}
	if follows || bytes.Equal(ours.Value, theirs.Value) {
		return result, nil
	}

	// A removal meant the version that it knew, so it loses to a value.
	// The outcome of a conflict is no new change: what replaced its winner meanwhile replaces it too.
	winner, loser := later, earlier
	replaces := func(a, b *Record) bool { return b.Won != nil && a.saw(b.change()) && !b.saw(a.change()) }
	switch {
	case yield:
		winner, loser = theirs, ours
	case replaces(&later, &earlier):
	case later.Value == nil || replaces(&earlier, &later):
		winner, loser = earlier, later
	}
	result.Value, result.Version, result.Seen = winner.Value, later.Version+1, join(ours.writers(), theirs.writers())
	if result.Won = winner.change().Seen; yield && loser.Value == nil || replaces(&winner, &loser) {
		return result, nil
	}
	return result, &loser
}
