package fleet_test

import (
	"testing"
	"time"

	"weir/internal/storage/records"
)

// A node that was drained for a repair gets no channel when it returns, also if the fleet has forgotten it meanwhile.
func TestADrainOutlastsADayWithoutTheNode(t *testing.T) {
	inWorld(t, func(w *world) {
		o1, o2 := w.start("o1", usual), w.start("o2", usual)
		w.add(small, "a")
		if err := o1.Drain(w.Context(), "o2", true); err != nil {
			t.Fatal(err)
		}
		o2.kill()
		deadFor := func(d time.Duration) {
			if _, err := w.leases.Hold(w.Context(), records.Lease{Kind: "node", Key: "o2", Holder: "o2", For: -d}); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
		}
		deadFor(25 * time.Hour)
		if err := o1.Drain(w.Context(), "o2", true); err == nil {
			t.Fatal("the fleet has not forgotten o2")
		}
		deadFor(0) // o1 would read the new lease only at its next beat, which the fake clock never reaches
		w.start("o2", usual)
		w.add(small, "b", "c")
		w.has("o1: a b c; o2:")
	})
}
