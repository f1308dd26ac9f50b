package census

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/disk/disktest"
)

// An edge runs with a clock that is a month or years off, and is then set right. The days before are still there, and
// those afterwards are counted.
func TestAWrongClockErasesAndHidesNoDay(t *testing.T) {
	const day = 24 * time.Hour
	const right = 10 * 365 * day // after the start of a bubble's clock
	d := disktest.NewFake()
	for _, clock := range []time.Duration{right, right + 30*day, 2 * right, 0, right, right + day} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(clock + time.Hour)
			c := New(Options{Edge: "e01", Dir: dir, FS: d.FS(), Log: slog.New(slog.DiscardHandler)})
			if err := c.store.scan(); err != nil {
				t.Fatal(err)
			}
			c.keeper.write(&harvest{usage: map[string]usage{"news": {Bytes: 1}}}, time.Now())
			if err := c.store.save(); err != nil {
				t.Fatal(err)
			}
			if clock == right+day {
				got, err := c.Days(t.Context(), "", "", "")
				if err != nil || len(got.Days) != 2 || got.Days[0].Bytes != 2 || got.Days[1].Bytes != 1 {
					t.Errorf("%+v, %v", got.Days, err)
				}
			}
		})
	}
}
