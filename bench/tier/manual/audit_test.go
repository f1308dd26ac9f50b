package manual

import (
	"testing"

	"weir/bench/tier"
)

// A tier passes -skip to each suite, and must still fail for a block that no test has run.
func TestTheRunnersChecksumDoesNotTurnTheAuditOff(t *testing.T) {
	f := func(run, skip string, want bool) {
		t.Helper()
		if got := selectsAll(run, skip); got != want {
			t.Errorf("-run=%q -skip=%q selects all tests: %v, want %v", run, skip, got, want)
		}
	}
	f("", "", true)
	f("", tier.InputsPrefix+"0a1b", true)
	f("", "Quickstart", false)
	f("Quickstart", tier.InputsPrefix+"0a1b", false)
}
