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

// equals reports whether two records of one key are the same change.
func (r *Record) equals(other *Record) bool {
	return r.Version == other.Version && r.By == other.By && maps.Equal(r.Seen, other.Seen) && bytes.Equal(r.Value, other.Value)
}

// knows reports whether r was made in the knowledge of another record's value.
func (r *Record) knows(other *Record) bool {
	seen, ok := r.Seen[other.By]
	if !ok && len(r.Seen) >= maxWriters {
		seen = slices.Min(slices.Collect(maps.Values(r.Seen))) - 1
	}
	return seen >= other.writers()[other.By]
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
	if cmp.Or(cmp.Compare(theirs.Version, ours.Version), bytes.Compare(theirs.Value, ours.Value), cmp.Compare(theirs.By, ours.By)) > 0 {
		later, earlier = theirs, ours
	}
	result = later
	switch unversioned := ours.Seen == nil || theirs.Seen == nil; {
	// The later one stands if it knew of the other. Without Seen only the versions can tell, and not those of a foreign store.
	case unversioned && (bytes.Equal(ours.Value, theirs.Value) || earlier.Version == 0 && later.Version > 0),
		unversioned && later.Version > earlier.Version && (!yield || later.Seen[""] == earlier.Version),
		!unversioned && later.knows(&earlier),
		!unversioned && !yield && later.Seen[""] >= earlier.Version: // a migrated record has lost its Seen
	case !unversioned && earlier.knows(&later): // later is the outcome of a conflict, whose winner was replaced meanwhile
		result = earlier
	case bytes.Equal(ours.Value, theirs.Value) && (ours.Value == nil || !haveOneBase(&ours, &theirs)): // both made the same change
	case haveOneBase(&ours, &theirs) && later.Value == nil:
		lost = &earlier
	case haveOneBase(&ours, &theirs) && earlier.Value == nil:
		result, lost = earlier, &later
	case haveOneBase(&ours, &theirs):
		return mergeFields(&ours, &theirs, yield)
	case yield:
		result = theirs
		if ours.Value != nil {
			lost = &ours
		}
	case later.Value == nil: // a removal meant the version that it knew
		result, lost = earlier, &later
	default:
		lost = &earlier
	}
	result.Version = later.Version
	if lost != nil || !bytes.Equal(result.Value, later.Value) {
		result.Version++
	}
	if ours.Seen != nil || theirs.Seen != nil || result.Version > later.Version {
		result.Seen = join(ours.writers(), theirs.writers())
	}
	return result, lost
}
