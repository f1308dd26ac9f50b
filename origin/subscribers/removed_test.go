package subscribers

import (
	"testing"

	"weir/internal/protocol/subscriber"
)

// After a restart viewers have their profiles at once, however many subscribers the origin still has to read.
func TestProfilesDoNotWaitForTheFirstReading(t *testing.T) {
	r := start(t)
	ids := []subscriber.ID{subscriber.NewID("ann", r.put("ann", `{"packages": ["all"]}`).Created.Unix())}
	_, err := r.Accounts.Remove(t.Context(), "ann", "")
	check(t, err)

	restarted := New(Options{Secret: secret, Records: r.o.Records})
	if gone, err := restarted.Owners.Gone(t.Context(), ids); err != nil || len(gone) > 0 || restarted.Feed.isLoaded() {
		t.Errorf("at the start: %v are gone, %v; it has read the store: %v", gone, err, restarted.Feed.isLoaded())
	}
	if _, all := restarted.Owners.TakeRemoved(); !all {
		t.Error("a sweep is called for while it cannot find anybody")
	}
	check(t, restarted.replica.catchUp(t.Context()))
	if _, all := restarted.Owners.TakeRemoved(); all {
		t.Error("the profiles that were passed over stay until the next day's sweep")
	}
	if gone, err := restarted.Owners.Gone(t.Context(), ids); err != nil || len(gone) != 1 {
		t.Errorf("after the reading: %v are gone, %v", gone, err)
	}
}
