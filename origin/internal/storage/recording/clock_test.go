package recording

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"
)

// The clock is set while the origin runs. Nothing ages by that, and channels take the new date only when it has lasted,
// or has undone the jump before.
func TestAClockThatIsSetWhileTheOriginRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const month = 30 * 24 * time.Hour
		var off time.Duration
		c, began := NewClock(slog.New(slog.DiscardHandler)), time.Now()
		c.date = func(now time.Time) time.Time { return now.Add(off) }
		f := func(set, lasts, jumped time.Duration, believed bool) {
			t.Helper()
			off = set
			c.Save(false)
			time.Sleep(lasts)
			if got := c.Jumped(time.Hour); got != jumped || c.SetSince(began) != believed {
				t.Errorf("it has jumped by %v, and is believed: %v", got, c.SetSince(began))
			}
			if got, want := c.Ago(time.Hour), time.Now().Add(set-time.Hour-max(0, jumped)); !got.Equal(want) {
				t.Errorf("an hour ago is %v, want %v", got, want)
			}
		}
		f(0, time.Minute, 0, false)
		f(month, time.Minute, month, false)
		f(0, time.Minute, 0, true)
		f(0, 2*time.Hour, 0, true)
		f(time.Minute, time.Minute, 0, true)
		f(time.Minute+month/4, time.Minute, month/4, false)
		f(time.Minute+month/4, settleAfter, month/4, true)
		f(time.Minute+month/4, time.Hour, 0, true)
	})
}

// A machine is off every night. What it keeps for a month still goes, however long that has been so.
func TestRetentionEndsDespiteManyDowntimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 24 * time.Hour
		var off time.Duration
		c := NewClock(slog.New(slog.DiscardHandler))
		c.date = func(now time.Time) time.Time { return now.Add(off) }
		for range 1000 {
			time.Sleep(day / 3)
			off += day * 2 / 3
			c.Save(false)
		}
		if kept := c.date(time.Now()).Sub(c.Ago(30 * day)); kept < 60*day || kept > 90*day {
			t.Errorf("it is kept for %d days", kept/day)
		}
	})
}
