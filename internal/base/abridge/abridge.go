// Package abridge shortens texts and lists for messages and records.
//
// It promises that a shortened text is valid UTF-8, and that a shortened list says how much it leaves out.
package abridge

import (
	"fmt"
	"strings"
)

// Text returns at most so many bytes of s, without those that are not UTF-8. It may share the memory of s.
func Text(s string, bytes int) string { return strings.ToValidUTF8(s[:min(len(s), bytes)], "") }

// List returns the first names with commas between them, and counts the others: "a, b and 3 more".
func List(names []string, most int) string {
	return AndMore(strings.Join(names[:min(len(names), most)], ", "), len(names)-most)
}

// AndMore returns text, followed by the number of items that it leaves out, if that is above 0.
func AndMore(text string, more int) string {
	if more <= 0 {
		return text
	}
	return fmt.Sprintf("%s and %d more", text, more)
}
