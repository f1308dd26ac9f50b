package pair_test

import (
	"maps"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
)

// grow starts B, and makes the lone A its peer without a restart.
func (w *world) grow() {
	w.Helper()
	w.a.process().Pair(origin.Peer{Client: web.HandlerFunc(w.a.callPeer)})
	is(w, "ready", w.a.process().PeerStatus().Ready, true)
	time.Sleep(1300 * time.Millisecond)
	w.b.start()
	time.Sleep(7 * time.Second)
	is(w, "state of the newcomer", w.b.process().PeerStatus().State, origin.PeerInSync)
}

// Viewers notice nothing when their origin gets a peer, loses it and gets another. The newcomer has all of the past.
func TestARunningOriginBecomesOneOfAPairAndLoneAgain(t *testing.T) {
	tier.Long(t)
	eachKind(t, func(t *testing.T, k kind) {
		inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second, Retention: 12 * time.Second}, func(w *world) {
			w.a.withDisk()
			w.a.startWith(nil)
			k.push(w, "c", 0, w.a)
			time.Sleep(50700 * time.Millisecond)
			w.a.makeAsset("show", 20*time.Second)
			files := w.a.assetFiles("show")
			viewers := k.watch(w, w.a)
			for range 2 {
				w.b.withDisk()
				w.grow()
				for i := range 40 {
					viewers.use([]*node{w.b, w.a}[i%2])
					time.Sleep(130 * time.Millisecond)
					w.same(k.playlists()...)
				}
				is(t, "leader", w.leader(), w.a)
				is(t, "segments of the newcomer", w.b.metric("weir_origin_segments_total"), w.a.metric("weir_origin_segments_total"))
				is(t, "assets of the newcomer", w.b.assetNames(), "show")
				is(t, "their files are the same", maps.Equal(w.b.assetFiles("show"), files), true)
				time.Sleep(time.Second)

				w.a.process().Unpair()
				w.b.kill()
				time.Sleep(5 * time.Second)
				is(t, "state", w.a.process().PeerStatus().State, origin.PeerOff)
				is(t, "role", w.a.stream().Role, "")
			}
			viewers.saw(0, 0, k.every+polled)
		})
	})
}

// The encoder that pushed before there was a pair is replaced like any other, and can return.
func TestTheEncoderOfALoneOriginFailsOverInItsPair(t *testing.T) {
	tier.Long(t)
	eachKind(t, func(t *testing.T, k kind) {
		inWorld(t, origin.Channel{}, func(w *world) {
			w.a.startWith(nil)
			first := k.push(w, "c", 0, w.a)
			time.Sleep(9 * time.Second)
			viewers := k.watch(w, w.a)
			w.grow()
			k.push(w, "c", 1, w.b)
			time.Sleep(9 * time.Second)
			is(t, "leader", w.leader(), w.a)
			first.stop()
			time.Sleep(9 * time.Second)
			is(t, "leader", w.leader(), w.b)
			w.same(k.playlists()...)

			k.push(w, "c", 2, w.a)
			time.Sleep(9 * time.Second)
			w.a.process().Unpair()
			w.b.kill()
			time.Sleep(9 * time.Second)
			viewers.saw(2, 0, 2*target+polled)
		})
	})
}

// Whichever origin wins a split, the channel goes on from the encoder that has pushed since before the pair.
func TestAPairThatFormedWhileItRanHealsASplit(t *testing.T) {
	tier.Long(t)
	eachKind(t, func(t *testing.T, k kind) {
		for _, watched := range []string{"A", "B", "both"} {
			inWorld(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
				w.a.startWith(nil)
				k.push(w, "c", 0, w.a)
				time.Sleep(9 * time.Second)
				w.grow()
				second := k.push(w, "c", 1, w.b)
				time.Sleep(7 * time.Second)
				for _, n := range []*node{w.a, w.b} {
					if watched == n.name || watched == "both" {
						k.watch(w, n) // they fail the test for a broken rule of HLS
					}
				}
				w.set(func() { w.cut = true })
				time.Sleep(7 * time.Second)
				w.set(func() { w.cut = false })
				time.Sleep(24 * time.Second)
				is(t, "A wins with viewers at "+watched, w.leader() == w.a, watched == "A")
				second.stop()
				time.Sleep(9 * time.Second)
				w.same(k.playlists()...)
				is(t, "on air", time.Since(w.b.stream().Renditions[0].LastPublished) <= target, true)
			})
		}
	})
}
