package origin

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin/internal/storage/assets"
)

// pinning returns options whose pin on channel c0 the test can change.
func pinning(o Options) (Options, *atomic.Pointer[Pin]) {
	pin := new(atomic.Pointer[Pin])
	pin.Store(&Pin{})
	o.Pins = func([]string) map[string]Pin { return map[string]Pin{"c0": *pin.Load()} }
	return o, pin
}

// A match has ended, and another channel's catch-up fills the store. The replay stays whole under each kind of limit, also
// after a restart. If it does not fit by itself, the status says so.
func TestCatchUpMakesRoomBeforeAReplay(t *testing.T) {
	tier.LongIfRaced(t)
	f := func(store Store, warning string) {
		t.Helper()
		o, pin := pinning(Options{Store: &store, Defaults: Channel{Window: 6 * time.Second, Retention: 6 * time.Second, DVR: time.Hour}})
		onDisk(t, 4, o, func(m *machine) {
			m.disk.Full(100 << 20)
			e := &evening{rig: m.rig}
			start := time.Now()
			pin.Store(&Pin{From: start})
			e.play(50, 0, 1) // 3 MiB
			if warning == "" {
				m.halt()
				m.again()
				e.rig = m.rig
			}
			e.play(100, 1, 2)
			whole := m.o.RecordedSince(m.Context())["c0"].Before(start)
			got := strings.Join(m.o.RoomWarnings().Texts(), "\n")
			lost := strings.Contains(got, "channel c0 has lost")
			if whole != (warning == "") || lost == whole || !strings.Contains(got, warning) {
				t.Errorf("%+v: the replay is whole: %v, and the warnings are %q", store, whole, got)
			}
			if kept := m.o.Stored("c1").Bytes; kept > 4<<20 {
				t.Errorf("%+v: the other channel keeps %d bytes", store, kept)
			}
		})
	}
	f(Store{Max: 4 << 20}, "")
	f(Store{Max: 2 << 20, AssetsApart: true}, "")
	f(Store{Max: 16 << 20, KeepFree: 95 << 20}, "")
	f(Store{Max: 2 << 20}, "raise store.max")
}

// A programme overruns the DVR while it is recorded, and then goes on after it was cut.
func TestARecordingOutlastsTheDVRAndGrows(t *testing.T) {
	tier.LongIfRaced(t)
	o, pin := pinning(Options{Defaults: Channel{Window: 6 * time.Second, Retention: 6 * time.Second, DVR: 20 * time.Second}})
	onDisk(t, 4, o, func(m *machine) {
		e := &evening{rig: m.rig}
		r := AssetRequest{Asset: "match", Channel: "c0", Start: time.Now()}
		pin.Store(&Pin{From: r.Start, Held: r.Start})
		for i, want := range []time.Duration{80 * time.Second, 160 * time.Second} {
			e.play(40, 0, 1)
			r.Again = i > 0
			_, err := m.o.MakeAsset(m.Context(), r)
			if got, _ := m.o.Asset("match"); err != nil || got.Duration < want-6*time.Second {
				t.Fatalf("cut %d has %v of %v: %v", i, got.Duration, want, err)
			}
		}
		pin.Store(&Pin{})
		e.play(5, 0, 1)
		if _, err := m.o.MakeAsset(m.Context(), r); !errors.Is(err, assets.ErrNothingKept) {
			t.Errorf("a cut without the start replaces the whole one: %v", err)
		}
	})
}

// An operator mistypes dvr in the config file, and restarts.
func TestAStartWithAShorterDVRKeepsTheMediaForAWhile(t *testing.T) {
	tier.LongIfRaced(t)
	o := Options{Grace: time.Minute, Defaults: Channel{Window: 6 * time.Second, Retention: 6 * time.Second, DVR: time.Hour}}
	onDisk(t, 4, o, func(m *machine) {
		start := time.Now()
		(&evening{rig: m.rig}).play(50, 0, 1)
		m.opts.Defaults.DVR = 10 * time.Second
		for _, keeps := range []bool{true, true, false} {
			m.halt()
			m.again()
			time.Sleep(25 * time.Second)
			since := m.o.RecordedSince(m.Context())["c0"]
			whole, warnings := !since.IsZero() && since.Before(start), m.o.DepthWarnings()
			if whole != keeps || (warnings != nil) != keeps {
				t.Fatalf("at %v the DVR begins at %v, and the warnings are %q", time.Since(start), since.Sub(start), warnings)
			}
		}
	})
}
