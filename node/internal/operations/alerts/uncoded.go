package alerts

import (
	"maps"
	"slices"

	"weir/internal/base/problem"
	"weir/node/operations/status"
)

// continued returns the findings, with the key of an open alert for each warning that is the same problem under another key.
//
// That happens in an upgrade from 1.1, which stores and reports warnings without codes. Where the alert or the finding
// has none, the starts of their texts are all that can be compared.
func (t *tracker) continued(found []status.Finding) []status.Finding {
	unseen := maps.Clone(t.Entries)
	maps.DeleteFunc(unseen, func(_ string, e entry) bool { return e.Ended || !isWarning(e.Finding) })
	for _, f := range found {
		delete(unseen, f.Key)
	}
	byStart := map[string][]string{} // their keys
	for _, key := range slices.Sorted(maps.Keys(unseen)) {
		start := problem.FromText(unseen[key].Text).Subject
		byStart[start] = append(byStart[start], key)
	}
	found = slices.Clone(found)
	for i, f := range found {
		if !isWarning(f) || t.isOpen(f) {
			continue
		}
		start := problem.FromText(f.Text).Subject
		keys := byStart[start]
		if k := slices.IndexFunc(keys, func(key string) bool { return f.Cause == "" || unseen[key].Cause == "" }); k >= 0 {
			found[i].Key = keys[k]
			byStart[start] = slices.Delete(keys, k, k+1)
		}
	}
	return found
}

// isWarning reports whether a finding's key is made of its code and its subject, and not of a name.
func isWarning(f status.Finding) bool { return f.Kind == "" || f.Kind == status.Node }
