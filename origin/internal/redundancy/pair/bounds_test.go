package pair_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
)

// The phase of the backup's segments does not matter. If one of them ends just after the faulty one, viewers would see
// nearly all of it twice, so they get the next.
func TestTheBackupIsOnAirWithinATargetDurationOfAFault(t *testing.T) {
	tier.Unraced(t)
	for fault, spoil := range map[string]func(w *world, f *bench.Feed){
		"gaps":     func(_ *world, f *bench.Feed) { f.Jump(target) },
		"no sound": func(_ *world, f *bench.Feed) { _, _ = f.Use(0, "mute"), f.Use(1, "mute") },
		"black":    func(w *world, _ *bench.Feed) { w.set(func() { w.fault = "black" }) },
		"frozen":   func(w *world, _ *bench.Feed) { w.set(func() { w.fault = "frozen" }) },
	} {
		for _, phase := range []time.Duration{100 * time.Millisecond, target / 2, target - 100*time.Millisecond} {
			t.Run(fmt.Sprint(fault, " ", phase), func(t *testing.T) {
				alone(t, origin.Channel{}, func(w *world) {
					arrives := time.Now().Add(7 * target)
					a := w.whole("c@a", bench.FeedOptions{TS: true, Date: time.Now().Add(-time.Second)}, w.a)
					time.Sleep(target + phase)
					ts.push(w, "c@b", 1, w.a)
					time.Sleep(time.Until(arrives) - time.Millisecond)
					a.do(func(f *bench.Feed) { spoil(w, f) })
					is(t, "on air before", w.a.onAir(), "a")
					time.Sleep(time.Until(arrives) + target)
					synctest.Wait()
					is(t, "on air", w.a.onAir(), "b")
					is(t, "why", w.a.stream().OnAirWhy, "encoder a: "+fault)
					time.Sleep(250 * time.Millisecond)
					for _, r := range ts.renditions {
						is(t, "discontinuities of "+r, w.a.count(r+"/index.m3u8", "#EXT-X-DISCONTINUITY\n"), 1)
					}
				})
			})
		}
	}
}

// The link drops everything, so no refusal tells the leader that its peer has gone.
func TestPublishingHardlyWaitsForASilentPeer(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		arrives := time.Now().Add(5 * target)
		ts.push(w, "c", 0, w.a)
		time.Sleep(time.Until(arrives) - 100*time.Millisecond)
		w.set(func() { w.cut = true })
		// wait returns how long after its arrival viewers get the next segment.
		wait := func() time.Duration {
			time.Sleep(time.Until(arrives) - time.Millisecond)
			_, before := w.a.get("/live/c/hi/index.m3u8")
			for now := before; now == before && time.Since(arrives) < target; _, now = w.a.get("/live/c/hi/index.m3u8") {
				time.Sleep(time.Millisecond)
				synctest.Wait()
			}
			defer func() { arrives = arrives.Add(target) }()
			return time.Since(arrives)
		}
		if d := wait(); d <= 0 || d > 50*time.Millisecond {
			t.Errorf("a segment waited for %v, want up to 50 ms", d)
		}
		is(t, "the peer then", w.a.process().PeerStatus().State, origin.PeerInSync)
		for range 3 {
			is(t, "the wait for a peer that is away", wait(), 0)
			is(t, "the peer", w.a.process().PeerStatus().State, origin.PeerAway)
		}
	})
}

// The leader dies in the first segment after a failover. The encoder pushes to both, and that segment goes on.
func TestOneEncoderContinuesWithinItsFirstSegment(t *testing.T) {
	tier.Long(t)
	for phase := range 5 {
		inPair(t, origin.Channel{}, func(w *world) {
			low.push(w, "c@a", 0, w.a, w.b)
			time.Sleep(3500 * time.Millisecond)
			low.push(w, "c@b", 1, w.a, w.b)
			time.Sleep(9 * time.Second)
			dies := w.leader()
			viewers := low.watch(w, dies.other())
			is(t, "switch", dies.process().Switch("c", "b"), nil)
			for dies.metric("weir_origin_failovers_total") == 0 {
				time.Sleep(10 * time.Millisecond)
			}
			time.Sleep(time.Duration(1+phase) * 300 * time.Millisecond)
			dies.kill()
			time.Sleep(10 * time.Second)
			viewers.saw(1, 0, target/2)
		})
	}
}
