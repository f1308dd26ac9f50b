package alerts

import (
	"maps"
	"slices"
	"strings"

	"weir/node/operations/status"
)

// continued returns the findings, with the key of an open alert for each warning that is the same problem under another key.
//
// It is a migration: release 1.1 has stored alerts without codes, so the starts of the texts are all that can be compared.
func (t *tracker) continued(found []status.Finding) []status.Finding {
	unseen := maps.Clone(t.Entries)
	maps.DeleteFunc(unseen, func(_ string, e entry) bool { return e.Ended || e.Cause != "" || !isWarning(e.Finding) })
	for _, f := range found {
		delete(unseen, f.Key)
	}
	byStart := map[string][]string{} // their keys
	for _, key := range slices.Sorted(maps.Keys(unseen)) {
		start := startOf(unseen[key].Text)
		byStart[start] = append(byStart[start], key)
	}
	found = slices.Clone(found)
	for i, f := range found {
		if !isWarning(f) || t.isOpen(f) {
			continue
		}
		start := startOf(f.Text)
		if keys := byStart[start]; len(keys) > 0 {
			found[i].Key, byStart[start] = keys[0], keys[1:]
		}
	}
	return found
}

// startOf returns what precedes the first colon or parenthesis of a text. It leaves out digits, since figures and errors
// change while a problem lasts.
func startOf(text string) string {
	if i := strings.IndexAny(text, ":("); i >= 0 {
		text = text[:i]
	}
	isGap := func(r rune) bool { return r == ' ' || '0' <= r && r <= '9' }
	return strings.Join(strings.FieldsFunc(text, isGap), " ")
}

// isWarning reports whether a finding's key is made of its code and its subject, and not of a name.
func isWarning(f status.Finding) bool { return f.Kind == "" || f.Kind == status.Node }
