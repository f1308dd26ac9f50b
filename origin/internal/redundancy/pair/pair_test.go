package pair_test

import (
	"fmt"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
)

// A kind is a way to push, with the names of its renditions.
type kind struct {
	name       string
	renditions []string
	every      time.Duration // at which its playlists grow
	// push starts an encoder. Those with another nth have other media.
	push func(w *world, channel string, nth int, to ...*node) *encoder
}

func wholeKind(name string, ts bool) kind {
	return kind{name, []string{"hi", "lo"}, 2 * time.Second, func(w *world, channel string, nth int, to ...*node) *encoder {
		return w.whole(channel, bench.FeedOptions{TS: ts, Start: time.Duration(nth) * time.Hour}, to...)
	}}
}

var (
	ts   = wholeKind("TS", true)
	fmp4 = wholeKind("fMP4", false)
	low  = kind{"low latency", []string{"media_0", "media_1"}, 400 * time.Millisecond, func(w *world, channel string, nth int, to ...*node) *encoder {
		return w.chunks(channel, []string{[]string{"hi", "lo", "big"}[nth%3], "sound"}, to...)
	}}
)

func eachKind(t *testing.T, f func(t *testing.T, k kind)) {
	for _, k := range []kind{ts, fmp4, low} {
		t.Run(k.name, func(t *testing.T) {
			if k.name != low.name {
				tier.Unraced(t) // parts take the same locks, and more often
			}
			f(t, k)
		})
	}
}

// playlists returns the paths of all playlists.
func (k kind) playlists() []string {
	list := []string{"index.m3u8"}
	for _, r := range k.renditions {
		list = append(list, r+"/index.m3u8")
	}
	return append(list, k.renditions[0]+"/iframes.m3u8")
}

// watch starts a viewer of each rendition.
func (k kind) watch(w *world, nodes ...*node) (all audience) {
	for _, r := range k.renditions {
		all = append(all, w.watch(r, nodes...))
	}
	return all
}

type audience []*viewer

func (all audience) saw(discontinuities, gaps int, still time.Duration) {
	for _, v := range all {
		v.w.Helper()
		v.saw(discontinuities, gaps, still)
	}
}

func (all audience) use(nodes ...*node) {
	for _, v := range all {
		v.use(nodes...)
	}
}

const (
	target = 2 * time.Second
	polled = 110 * time.Millisecond // by which a viewer may notice a change late
)

// A player or CDN may change between the origins at any request.
func TestBothOriginsPublishWhatIsPushedToEither(t *testing.T) {
	tier.Unraced(t)
	eachKind(t, func(t *testing.T, k kind) {
		inPair(t, origin.Channel{}, func(w *world) {
			k.push(w, "c", 0, w.b)
			time.Sleep(7 * time.Second)
			viewers := k.watch(w, w.a)
			for i := range 300 {
				viewers.use([]*node{w.a, w.b}[i%2])
				time.Sleep(130 * time.Millisecond)
				w.same(k.playlists()...)
			}
			viewers.saw(0, 0, k.every+polled)
			is(t, "leader", w.leader(), w.b)
			is(t, "requests passed on", w.a.metric("weir_origin_peer_forwarded_total"), 0)
			is(t, "segments at the follower", w.a.metric("weir_origin_segments_total"), w.b.metric("weir_origin_segments_total"))
			is(t, "parts at the follower", w.a.metric("weir_origin_parts_total"), w.b.metric("weir_origin_parts_total"))
			is(t, "state", w.a.process().PeerStatus().State, origin.PeerInSync)
		})
	})
}

// One encoder pushes to both. Viewers notice nothing of the leader's death, wherever in a segment it comes, nor of
// its return without a disk and the death of the other.
func TestOneEncoderContinuesAtTheOtherOrigin(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	eachKind(t, func(t *testing.T, k kind) {
		inPair(t, origin.Channel{}, func(w *world) {
			k.push(w, "c", 0, w.a, w.b)
			time.Sleep(9 * time.Second)
			viewers := k.watch(w, w.a, w.b)
			for i := range 6 {
				time.Sleep(time.Duration(i) * 330 * time.Millisecond)
				dies := w.leader()
				dies.kill()
				time.Sleep(5 * time.Second)
				dies.start()
				time.Sleep(11 * time.Second)
				w.same(k.playlists()...)
			}
			viewers.saw(0, 0, k.every+200*time.Millisecond+polled)
		})
	})
}

// Each origin has an encoder of its own, under the same name or not. Viewers get one discontinuity, less than a
// target duration late.
func TestAnotherEncoderTakesOverWithItsOrigin(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, names := range [][2]string{{"c", "c"}, {"c@a", "c@b"}} {
		eachKind(t, func(t *testing.T, k kind) {
			inPair(t, origin.Channel{}, func(w *world) {
				k.push(w, names[0], 0, w.a)
				time.Sleep(3700 * time.Millisecond)
				k.push(w, names[1], 1, w.b)
				time.Sleep(9 * time.Second)
				viewers := k.watch(w, w.a, w.b)
				time.Sleep(3 * time.Second)
				is(t, "leader", w.leader(), w.a)
				w.a.kill()
				time.Sleep(20 * time.Second)
				viewers.saw(1, 1, k.every+target/2)
				is(t, "failovers", w.b.metric("weir_origin_failovers_total"), 1)
				is(t, "changes of the lead", w.b.metric("weir_origin_lead_changes_total", "peer_lost"), 1)
			})
		})
	}
}

// The origin lives, and its encoder dies: the channel moves to the origin of the other encoder.
func TestTheLeaderHandsOverToTheOriginOfTheBetterEncoder(t *testing.T) {
	tier.Long(t)
	eachKind(t, func(t *testing.T, k kind) {
		inPair(t, origin.Channel{Encoders: []string{"a", "b"}, ReturnAfter: 10 * time.Second}, func(w *world) {
			a := k.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			k.push(w, "c@b", 1, w.b)
			time.Sleep(9 * time.Second)
			atA, atB := k.watch(w, w.a), k.watch(w, w.b)
			time.Sleep(3 * time.Second)
			a.stop()
			time.Sleep(10 * time.Second)
			is(t, "leader", w.leader(), w.b)
			is(t, "on air at A", w.a.onAir(), "b")
			is(t, "on air at B", w.b.onAir(), "b")
			is(t, "why", w.a.stream().OnAirWhy, "encoder a: stalled")
			w.same(k.playlists()...)

			k.push(w, "c@a", 2, w.a)
			time.Sleep(9 * time.Second)
			is(t, "on air before return_after", w.a.onAir(), "b")
			time.Sleep(12 * time.Second)
			is(t, "leader after return_after", w.leader(), w.a)
			is(t, "on air", w.b.onAir(), "a")
			w.same(k.playlists()...)
			append(atA, atB...).saw(2, 1, k.every+target/2+polled)
			is(t, "failovers at A", w.a.metric("weir_origin_failovers_total"), 2)
			is(t, "discontinuities", w.a.metric("weir_origin_discontinuities_total")+w.b.metric("weir_origin_discontinuities_total"), 8)
			is(t, "failovers at B", w.b.metric("weir_origin_failovers_total"), 2)
		})
	})
}

// Viewers of the leader see a change when the follower has it, and 45 ms late at most.
func TestPublishingWaitsForThePeerOnlyBriefly(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		ts.push(w, "c", 0, w.a)
		time.Sleep(10*time.Second + time.Second/2)
		late := func() time.Duration {
			next := w.a.stream().Renditions[0].Last + 1
			status, _ := w.a.get(fmt.Sprint("/live/c/hi/index.m3u8?_HLS_msn=", next))
			is(t, "status", status, 200)
			defer time.Sleep(time.Second)
			return time.Since(w.a.stream().Renditions[0].LastPublished)
		}
		is(t, "with a fast link", late(), 0)
		w.set(func() { w.delay = 10 * time.Millisecond })
		if d := late(); d < 10*time.Millisecond || d > 20*time.Millisecond { // it may follow another update
			t.Errorf("with a link of 10 ms: %v", d)
		}
		is(t, "waits that expired", w.a.metric("weir_origin_peer_waits_expired_total"), 0)
		w.set(func() { w.delay = 300 * time.Millisecond })
		is(t, "with a slow link", late(), 45*time.Millisecond)
		is(t, "waits that expired", w.a.metric("weir_origin_peer_waits_expired_total"), 2)
		w.b.kill()
		time.Sleep(time.Second)
		is(t, "without the peer", late(), 0)
		is(t, "state", w.a.process().PeerStatus().State, origin.PeerAway)
		is(t, "up", w.a.metric("weir_origin_peer_up"), 0)
	})
}

// The leader shows a segment and dies before the follower has its bytes. The number keeps its name, as a gap.
func TestASegmentThatWasOnlyAnnouncedBecomesAGap(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		ts.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		ts.push(w, "c@b", 1, w.b)
		time.Sleep(10 * time.Second)
		viewers := ts.watch(w, w.a, w.b)
		w.set(func() { w.cutMedia = true })
		time.Sleep(1450 * time.Millisecond)
		w.a.kill()
		time.Sleep(10 * time.Second)
		viewers.saw(1, 1, target+target/2)
		is(t, "gaps", w.b.metric("weir_origin_gaps_total", "restart"), 2)
	})
}

// Both origins publish during a split, and have viewers. Each one's playlists stay valid through the heal, and are the
// same once the split has left the window.
func TestViewersOfBothOriginsSurviveASplit(t *testing.T) {
	tier.Long(t)
	for _, encoders := range []int{1, 2} {
		eachKind(t, func(t *testing.T, k kind) {
			inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
				if encoders == 1 {
					k.push(w, "c", 0, w.a, w.b)
				} else {
					k.push(w, "c@a", 0, w.a)
					time.Sleep(3700 * time.Millisecond)
					k.push(w, "c@b", 1, w.b)
				}
				time.Sleep(9 * time.Second)
				viewers := append(k.watch(w, w.a), k.watch(w, w.b)...)
				time.Sleep(1030 * time.Millisecond) // not in the instant of a push, where the scheduler decides which updates pass
				w.set(func() { w.cut = true })
				time.Sleep(9 * time.Second)
				is(t, "role of A", w.a.stream().Role, "leader")
				is(t, "role of B", w.b.stream().Role, "leader")
				w.set(func() { w.cut = false })
				time.Sleep(20 * time.Second)
				w.leader()
				is(t, "Weir-Publishing", w.a.publishing(k.renditions[0]), w.b.publishing(k.renditions[0]))
				w.same(k.playlists()...)
				viewers.saw(encoders-1, 2*(encoders-1), k.every+target)
				is(t, "splits healed", w.a.metric("weir_origin_lead_changes_total", "split_healed")+w.b.metric("weir_origin_lead_changes_total", "split_healed"), 1)
			})
		})
	}
}

// The origin that viewers ask wins a split, whichever it is. The other takes over its playlists at once, so viewers
// may change to it.
func TestTheOriginWithTheViewersWinsASplit(t *testing.T) {
	tier.Long(t)
	for _, stay := range []bool{true, false} {
		eachKind(t, func(t *testing.T, k kind) {
			inPair(t, origin.Channel{}, func(w *world) {
				k.push(w, "c@a", 0, w.a)
				time.Sleep(3700 * time.Millisecond)
				k.push(w, "c@b", 1, w.b)
				time.Sleep(9 * time.Second)
				viewers, winner, discontinuities := k.watch(w, w.a), w.a, 0
				time.Sleep(time.Second)
				w.set(func() { w.cut = true })
				if !stay {
					winner, discontinuities = w.b, 1
					viewers.use(w.b)
				}
				time.Sleep(3 * time.Second)
				winner.other().get("/live/c/" + k.renditions[0] + "/index.m3u8") // that is long ago when the split heals
				time.Sleep(9 * time.Second)
				w.set(func() { w.cut = false })
				time.Sleep(2 * time.Second)
				is(t, "leader", w.leader(), winner)
				w.same(k.playlists()...)
				viewers.use(winner.other())
				time.Sleep(10 * time.Second)
				viewers.saw(discontinuities, 1, k.every+target)
			})
		})
	}
}
