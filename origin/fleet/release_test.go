package fleet

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/records"
	"weir/internal/storage/records/recordstest"
)

// A node of the former release that is off for a moment may start as that release again. One that is lost holds up nothing.
func TestAnotherReleaseCountsUntilItsNodeIsGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, err := records.Open(records.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer store.Close()
		leases := new(recordstest.MemoryLeases)
		if err := store.Write(t.Context(), records.Change{Kind: kindNode, Key: "a", Value: encode(Node{Version: "1.2.0"})}); err != nil {
			t.Fatal(err)
		}
		if _, err := leases.Hold(t.Context(), records.Lease{Kind: kindNode, Key: "a", Holder: "a", For: time.Second}); err != nil {
			t.Fatal(err)
		}
		f := func(after time.Duration, version string, want bool) {
			t.Helper()
			time.Sleep(after)
			if got, err := HasOtherRelease(t.Context(), store, leases, version); got != want || err != nil {
				t.Errorf("for %s after %v: %v, %v", version, after, got, err)
			}
		}
		f(0, "1.2.0", false)
		f(time.Hour, "1.3.0", true)
		f(forgetAfter, "1.3.0", false)
	})
}
