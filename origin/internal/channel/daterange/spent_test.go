package daterange

import (
	"fmt"
	"testing"
)

// No ID comes back while anybody could remember it, and what is remembered is bounded.
func TestSpentIDsAreBounded(t *testing.T) {
	var s spentIDs
	for i := range maxSpent + 100 {
		s.add(fmt.Sprint(i))
		s.add(fmt.Sprint(i))
	}
	if len(s.hashes) != maxSpent || len(s.known) != maxSpent || s.has("99") || !s.has("100") || !s.has(fmt.Sprint(maxSpent+99)) {
		t.Error(len(s.hashes), len(s.known), s.has("99"), s.has("100"))
	}
}
