package channels

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/node/config"
	"weir/origin"
	"weir/origin/playout"
)

func TestALowerArchiveOrDVRMaxLosesWhatExceedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		starts := map[string]time.Time{"tv": time.Now().Add(-5 * time.Hour)}
		f := func(was, next depths, want string) {
			t.Helper()
			here := origin.Stored{Duration: time.Hour, Bytes: 100 << 20}
			if got := (depthChange{was, next}).amountLost("tv", starts, here, false); got != want {
				t.Errorf("from %+v to %+v it loses %q, want %q", was, next, got, want)
			}
		}
		archived := depths{dvr: time.Hour, archive: 24 * time.Hour}
		f(archived, depths{dvr: time.Hour, archive: 6 * time.Hour}, "")
		f(archived, depths{dvr: time.Hour, archive: 2 * time.Hour}, "up to 3h")
		f(archived, depths{dvr: time.Hour}, "up to 4h")
		f(archived, depths{dvr: time.Hour, archive: 24 * time.Hour, bytes: 16 << 20}, "") // the bucket has it
		f(depths{dvr: time.Hour}, depths{dvr: time.Hour, bytes: 200 << 20}, "")
		f(depths{dvr: time.Hour}, depths{dvr: time.Hour, bytes: 60 << 20}, "up to 40 MiB")
	})
}

func TestALowerStoreMaxLosesWhatExceedsIt(t *testing.T) {
	f := func(from, to config.Size, inFleet bool, want string) {
		t.Helper()
		was, next := config.DefaultOrigin(), config.DefaultOrigin()
		was.Store.Max, next.Store.Max = from, to
		if got := lossOfStore(was, next, 100<<20, 0, inFleet); string(got) != want {
			t.Errorf("from %v to %v it loses %q, want %q", from, to, got, want)
		}
	}
	f(0, 200<<20, false, "")
	f(0, 70<<20, false, "up to 30 MiB of the oldest catch-up (store.max)")
	f(60<<20, 70<<20, false, "")
	f(60<<20, 0, true, "")
	f(300<<20, 200<<20, true, "the oldest catch-up on each origin that has more than store.max")
}

func TestAScheduleLosesOnlyWhatItHasAired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		was := playout.Channel{Segment: 6 * time.Second, Window: time.Minute, DVR: 24 * time.Hour, Made: time.Now().Add(-3 * time.Hour)}
		f := func(dvr, segment time.Duration, want string) {
			t.Helper()
			next := was
			next.DVR, next.Segment = dvr, segment
			if got := lossOfSchedule("tv", &was, &next); string(got) != want {
				t.Errorf("with %v and %v it loses %q, want %q", dvr, segment, got, want)
			}
		}
		f(4*time.Hour, was.Segment, "")
		f(time.Hour, was.Segment, "up to 2h of the catch-up of channel tv")
		f(was.DVR, 10*time.Second, "up to 2h59m of the catch-up of channel tv")
	})
}
