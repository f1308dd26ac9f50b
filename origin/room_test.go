package origin

import (
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// A recording that fills a configured store.max is named as the reason why catch-up is short. Under a derived limit it
// costs the DVR nothing.
func TestRecordingsDoNotUseUpTheDVRUnnoticed(t *testing.T) {
	tier.LongIfRaced(t)
	f := func(store Store, warning string) {
		t.Helper()
		o := Options{Store: &store, Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}
		onDisk(t, 4, o, func(m *machine) {
			m.disk.Full(100 << 20)
			e := &evening{rig: m.rig}
			var last AssetInfo
			for _, name := range []string{"first", "second"} {
				start := time.Now()
				e.play(80, 0, 1) // 5 MiB
				var err error
				last, err = m.o.MakeAsset(m.Context(), AssetRequest{Asset: name, Channel: "c0", Start: start})
				if err != nil {
					t.Fatal(err)
				}
			}
			got := strings.Join(m.o.RoomWarnings().Texts(), "")
			whole := last.Duration > 150*time.Second
			if whole != (warning == "") || whole != (got == "") || !strings.Contains(got, warning) {
				t.Errorf("%+v: the second recording has %v, and the warning is %q", store, last.Duration, got)
			}
		})
	}
	f(Store{Max: 6 << 20}, "of store.max, which is 6.0 MiB: remove recordings")
	f(Store{Max: 6 << 20, AssetsApart: true}, "")
	f(Store{Max: 3 << 20, AssetsApart: true}, "shorten dvr")
	f(Store{Max: 50 << 20, AssetsApart: true, Headroom: 94 << 20}, "the disk is nearly full")
	f(Store{Max: 50 << 20, AssetsApart: true, Headroom: 94 << 20, Assured: 6 << 20}, "")
}

// An operator changes store.max while the origin runs.
func TestTheDVRFollowsANewLimit(t *testing.T) {
	tier.LongIfRaced(t)
	o := Options{Store: &Store{Max: 2 << 20}, Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}
	onDisk(t, 4, o, func(m *machine) {
		m.disk.Full(100 << 20)
		e := &evening{rig: m.rig}
		for _, most := range []int64{50 << 20, 2 << 20} {
			m.o.LimitStore(&Store{Max: most})
			e.play(80, 0, 1) // 5 MiB
			if kept := m.o.StoreStatus().Bytes; (kept > 4<<20) != (most > 4<<20) {
				t.Errorf("with a limit of %d bytes, the store has %d", most, kept)
			}
		}
	})
}
