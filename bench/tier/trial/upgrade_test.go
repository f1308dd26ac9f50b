package trial

import (
	"testing"

	"weir/bench/tier"
)

// released returns the path of the last release's binary, and the name of its specimens.
func released(t *testing.T) (weir, specimen string) {
	t.Helper()
	last, err := tier.LastRelease()
	must(t, err)
	weir, err = tier.Release(last.Commit)
	must(t, err)
	return weir, specimenName(last)
}
