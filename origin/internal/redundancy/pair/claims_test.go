package pair_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
)

// Catch-up fills the disks of both origins after a match. The follower keeps the replay as the leader does.
func TestAFullDiskKeepsAReplayOnBothOrigins(t *testing.T) {
	tier.LongIfRaced(t)
	inWorld(t, origin.Channel{Window: 6 * time.Second, Retention: 6 * time.Second, DVR: time.Hour}, func(w *world) {
		start := time.Now()
		for _, n := range []*node{w.a, w.b} {
			n.withDisk().Full(100 << 20)
			n.opts.Store.Max, n.opts.Store.KeepFree = 16<<20, 95<<20
			n.opts.Pins = func([]string) map[string]origin.Pin { return map[string]origin.Pin{"c": {From: start}} }
			n.start()
		}
		feed := bench.FeedOptions{TS: true, Pad: 48 << 10}
		match := w.whole("c", feed, w.a, w.b)
		time.Sleep(40 * time.Second)
		match.stop()
		w.whole("news", feed, w.a, w.b)
		time.Sleep(200 * time.Second)
		for _, n := range []*node{w.a, w.b} {
			since := n.process().RecordedSince(w.ctx)
			is(t, n.name+" has the replay's start", !since["c"].IsZero() && since["c"].Before(start.Add(3*time.Second)), true)
			is(t, n.name+" has deleted catch-up", since["news"].After(start.Add(time.Minute)), true)
		}
	})
}

// A recording is cut again after extra time. Both origins serve the longer one, and see no conflict in that.
func TestARecordingThatIsCutAgainReachesTheOtherOrigin(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour}, func(w *world) {
		r := origin.AssetRequest{Asset: "final", Channel: "c", Start: time.Now(), Again: true}
		for _, n := range []*node{w.a, w.b} {
			n.withDisk()
			n.start()
		}
		fmp4.push(w, "c", 0, w.a, w.b)
		time.Sleep(11 * time.Second)
		w.a.makeAsset("final", time.Minute)
		first := w.a.assetFiles("final")
		time.Sleep(10 * time.Second)
		_, err := w.b.process().MakeAsset(w.ctx, r)
		is(t, "the second cut", err, nil)
		time.Sleep(5 * time.Second)
		second := w.b.assetFiles("final")
		is(t, "it is longer", len(second) > len(first), true)
		is(t, "both serve it", maps.Equal(w.a.assetFiles("final"), second), true)
		warnings := fmt.Sprint(w.a.process().PeerStatus().Warnings, w.b.process().PeerStatus().Warnings)
		is(t, "a conflict", strings.Contains(warnings, "conflict"), false)
	})
}
