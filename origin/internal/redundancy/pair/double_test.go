package pair_test

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/redundancy/pair"
)

// Faults that come on top of each other.

// startDeaf starts an origin that cannot reach its peer while deaf is true.
func (n *node) startDeaf(deaf *atomic.Bool) {
	n.startWith(&origin.Peer{Client: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if deaf.Load() {
			return nil, syscall.ECONNREFUSED
		}
		return n.callPeer(ctx, req)
	})})
}

// count returns how often a tag stands in a playlist of channel c.
func (n *node) count(path, tag string) int {
	_, text := n.get("/live/c/" + path)
	return strings.Count(text, tag)
}

// outrun has A publish for half a minute without B, which has a disk, and die. With told, B has heard how far A was.
// It returns the last number that viewers have seen.
func (w *world) outrun(told bool) (shown uint64) {
	w.b.withDisk()
	w.a.start()
	w.b.start()
	e := ts.push(w, "c@a", 0, w.a)
	time.Sleep(11 * time.Second)
	w.b.kill()
	time.Sleep(30 * time.Second)
	if told {
		w.set(func() { w.cutMedia = true })
		w.b.start()
		time.Sleep(1500 * time.Millisecond)
	}
	shown = w.a.stream().Renditions[0].Last
	w.a.kill()
	e.stop()
	w.set(func() { w.cutMedia = false })
	if !told {
		w.b.start()
	}
	time.Sleep(2 * time.Second)
	return shown
}

// B skips the numbers that A may have used. A returns empty, with the only encoder, and has to skip them too.
func TestSkippedNumbersOutliveAHandover(t *testing.T) {
	for _, told := range []bool{false, true} {
		inWorld(t, origin.Channel{}, func(w *world) {
			shown := w.outrun(told)
			w.a.start()
			time.Sleep(3 * time.Second)
			if told {
				for _, n := range []*node{w.a, w.b} {
					status, _ := n.get("/live/c/hi/index.m3u8")
					is(t, "status at "+n.name+" without an encoder", status, 503)
				}
			}
			ts.push(w, "c@a", 1, w.a)
			time.Sleep(3 * time.Second)
			w.same(ts.playlists()...)
			if last := w.a.stream().Renditions[0].Last; last <= shown {
				t.Errorf("the new segment has number %d, and viewers have seen %d", last, shown)
			}
		})
	}
}

// The link works one way. The origins settle on one leader, both serve its playlists, and the operator is told.
func TestALinkThatWorksOneWay(t *testing.T) {
	tier.Unraced(t)
	for i := range 6 { // either may be the arbiter
		inWorld(t, origin.Channel{}, func(w *world) {
			var deaf atomic.Bool
			w.a.start()
			w.b.startDeaf(&deaf)
			ts.push(w, "c", 0, []*node{w.a, w.b}[i%2])
			time.Sleep(5 * time.Second)
			deaf.Store(true)
			time.Sleep(12 * time.Second)
			w.leader()
			w.same(ts.playlists()...)
			has(t, "the warnings", strings.Join(w.a.process().PeerStatus().Warnings.Texts(), "\n"), "does not reach this one", "peer.listen")
		})
	}
}

// Only the follower misses its peer for a moment, while the channel does not change.
func TestASplitOfAnEndedChannelHeals(t *testing.T) {
	for range 4 {
		inWorld(t, origin.Channel{}, func(w *world) {
			var deaf atomic.Bool
			w.a.start()
			w.b.startDeaf(&deaf)
			e := ts.push(w, "c", 0, w.a)
			time.Sleep(5 * time.Second)
			e.stop()
			is(t, "end", w.a.process().End("c"), nil)
			deaf.Store(true)
			time.Sleep(500 * time.Millisecond)
			deaf.Store(false)
			time.Sleep(3 * time.Second)
			w.leader()
			is(t, "states", w.a.process().PeerStatus().State+w.b.process().PeerStatus().State, origin.PeerInSync+origin.PeerInSync)
		})
	}
}

// The preferred encoder pushes to an origin that still copies the DVR. The channel returns to it only afterwards.
func TestFailingBackWaitsForTheCatchUp(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second, Encoders: []string{"b", "a"}, ReturnAfter: time.Second}, func(w *world) {
		w.a.withDisk()
		w.b.withDisk()
		w.b.opts.Memory = 1 << 20
		w.a.start()
		began := time.Now()
		ts.push(w, "c@a", 0, w.a)
		time.Sleep(2 * time.Minute)
		w.set(func() { w.delay = 400 * time.Millisecond })
		w.b.start()
		ts.push(w, "c@b", 1, w.b)
		time.Sleep(8 * time.Second)
		is(t, "leader during the catch-up", w.leader(), w.a)
		w.set(func() { w.delay = 0 })
		time.Sleep(10 * time.Second)
		is(t, "leader after it", w.leader(), w.b)
		time.Sleep(123 * time.Millisecond)
		segments := w.a.count(past(began, "hi"), "#EXTINF")
		w.a.kill()
		is(t, "segments in the DVR", w.b.playsAll(past(began, "hi"), "hi"), segments)
	})
}

// The loser of a split had higher numbers. Its restart does not bring back what it has dropped.
func TestDroppedSegmentsStayDroppedAfterARestart(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world) {
		w.b.withDisk()
		w.set(func() { w.cut = true })
		w.a.start()
		a := ts.push(w, "c@a", 0, w.a)
		time.Sleep(time.Minute)
		w.b.start()
		b := ts.push(w, "c@b", 1, w.b)
		time.Sleep(9 * time.Second)
		b.stop()
		time.Sleep(5 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(3 * time.Second)
		a.stop()
		is(t, "end", w.a.process().End("c"), nil)
		_, before := w.a.get("/live/c/hi/index.m3u8")
		w.b.kill()
		w.b.start()
		time.Sleep(3 * time.Second)
		_, after := w.b.get("/live/c/hi/index.m3u8")
		is(t, "the playlist", after, before)
	})
}

// The loser of a split had lower numbers, which the winner's segments do not replace on its disk.
func TestDroppedSegmentsStayOutOfTheDVRAfterARestart(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world) {
		w.b.withDisk()
		w.set(func() { w.cut = true })
		w.b.start()
		began := time.Now()
		b := ts.push(w, "c@b", 1, w.b)
		time.Sleep(9 * time.Second)
		b.stop()
		w.a.start()
		a := ts.push(w, "c@a", 0, w.a)
		time.Sleep(9 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(5 * time.Second)
		a.stop()
		is(t, "end", w.a.process().End("c"), nil)
		w.a.kill()
		time.Sleep(3 * time.Second)
		_, before := w.b.get("/live/c/" + past(began, "hi"))
		has(t, "the DVR", before, "#EXTINF")
		w.b.kill()
		w.b.start()
		time.Sleep(3 * time.Second)
		_, after := w.b.get("/live/c/" + past(began, "hi"))
		is(t, "the DVR", after, before)
	})
}

// Each origin has recorded a time that the other has missed. The gaps of the one replace no media of the other, and
// viewers of both get all of it.
func TestARecordingOutlivesTheGapsOfALeaderThatMissedIt(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world) {
		w.a.withDisk()
		w.b.withDisk()
		w.a.start()
		w.b.start()
		began := time.Now()
		ts.push(w, "c@a", 0, w.a, w.b)
		time.Sleep(11 * time.Second)
		w.b.kill()
		time.Sleep(50 * time.Second)
		w.a.kill()
		w.b.start()
		time.Sleep(10 * time.Second)
		w.a.start()
		time.Sleep(20 * time.Second)
		for _, n := range []*node{w.a, w.b} {
			is(t, "segments at "+n.name, n.playsAll(past(began, "hi"), "hi"), 45)
		}
	})
}

// The past of many channels is copied a few batches at a time, so that the leader's uploads still find memory.
func TestACatchUpTakesLittleOfTheLeadersMemory(t *testing.T) {
	tier.Unraced(t)
	inWorld(t, origin.Channel{DVR: time.Hour, Window: 6 * time.Second, Retention: time.Second}, func(w *world) {
		w.a.withDisk()
		w.b.withDisk()
		w.b.opts.Memory = 1 << 20
		w.a.start()
		var encoders []*encoder
		for i := range 10 {
			encoders = append(encoders, ts.push(w, fmt.Sprint("c", i), 0, w.a))
		}
		time.Sleep(50 * time.Second)
		for _, e := range encoders {
			e.stop()
		}
		time.Sleep(80 * time.Second) // only the disk has the media
		s, err := w.a.process().Stream("c0")
		if err != nil {
			t.Fatal(err)
		}
		var channel int64 // bytes of its window
		for _, r := range s.Renditions {
			channel += r.Average / 8 * int64(r.Last-r.First+1) * int64(s.TargetDuration/time.Second)
		}
		slab := w.a.process().slab
		before := slab.InUse()
		w.set(func() { w.delay = time.Second })
		w.b.start()
		time.Sleep(900 * time.Millisecond)
		if more := slab.InUse() - before; more <= 0 || more > channel {
			t.Errorf("the catch-up takes %d bytes, and a channel %d", more, channel)
		}
		w.set(func() { w.delay = 0 })
		time.Sleep(time.Second)
	})
}

// The origin with more discontinuities loses a split, since its encoder dies before the heal. Its viewers still get
// valid playlists.
func TestTheLoserOfASplitMayHaveMoreDiscontinuities(t *testing.T) {
	eachKind(t, func(t *testing.T, k kind) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			k.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			b := k.push(w, "c@b", 1, w.b)
			time.Sleep(9 * time.Second)
			atA, atB := k.watch(w, w.a), k.watch(w, w.b)
			w.set(func() { w.cut = true })
			time.Sleep(6 * time.Second)
			b.stop()
			time.Sleep(3 * time.Second)
			w.set(func() { w.cut = false })
			time.Sleep(25 * time.Second)
			w.same(k.playlists()...)
			atA.saw(2, 2, k.every+target)
			atB.saw(2, 5, 5*target)
		})
	})
}

// A process that has not run for a while may have been replaced. It answers no playlist until it knows.
func TestAnOriginThatWasPausedAsksItsPeerFirst(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		ts.push(w, "c", 0, w.a)
		time.Sleep(5*time.Second + 10*time.Millisecond)
		w.b.process().PeerHandler().(*pair.Link).Pause(5 * time.Second)
		w.set(func() { w.delay = 5 * time.Second })
		w.b.get("/live/c/hi/index.m3u8")
		is(t, "requests that the follower passes on while it cannot catch up", w.b.metric("weir_origin_peer_forwarded_total"), 1)
		w.set(func() { w.delay = 0 })
		time.Sleep(6 * time.Second)
		w.b.process().PeerHandler().(*pair.Link).Pause(5 * time.Second)
		w.b.get("/live/c/hi/index.m3u8")
		is(t, "and when it can", w.b.metric("weir_origin_peer_forwarded_total"), 1)
		time.Sleep(time.Second + 10*time.Millisecond)
		is(t, "its state a moment later", w.b.process().PeerStatus().State, origin.PeerInSync)

		w.set(func() { w.cut = true })
		w.a.process().PeerHandler().(*pair.Link).Pause(5 * time.Second)
		began := time.Now()
		status, _ := w.a.get("/live/c/hi/index.m3u8")
		if took := time.Since(began); status != 200 || took < time.Second || took > 1100*time.Millisecond {
			t.Errorf("status %d after %v, want 200 when the peer has not answered for a second", status, took)
		}
	})
}

// A leader wakes from a pause in which its peer has taken over. Its former viewers have left, so it keeps nothing.
func TestALeaderThatWasPausedShowsWhatItsPeerDoes(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		ts.push(w, "c", 0, w.a, w.b)
		time.Sleep(9 * time.Second)
		paused := w.leader()
		w.set(func() { w.cut = true })
		time.Sleep(6*time.Second + 37*time.Millisecond)
		paused.get("/live/c/hi/index.m3u8")
		w.set(func() { w.cut = false })
		paused.process().PeerHandler().(*pair.Link).Pause(5 * time.Second)
		_, first := paused.get("/live/c/hi/index.m3u8")
		_, peers := paused.other().get("/live/c/hi/index.m3u8")
		has(t, "the peer's playlist", peers, regexp.MustCompile(`\S+\.ts`).FindAllString(first, -1)...)
	})
}

// The origin of the preferred encoder loses a split, and gets the channel back at once. It first joins the winner, at
// whatever moment the split heals.
func TestTheLoserOfASplitGetsTheChannelBack(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{Window: 12 * time.Second, Encoders: []string{"a", "b"}, ReturnAfter: time.Millisecond}, func(w *world) {
			low.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7 * time.Second)
			viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
			w.set(func() { w.cut = true })
			time.Sleep(5*time.Second + phase*530*time.Millisecond)
			w.set(func() { w.cut = false })
			time.Sleep(22 * time.Second)
			is(t, "leader", w.leader(), w.a)
			w.same(low.playlists()...)
			viewers.saw(2, 1, target)
		})
	}
}

// An origin that is about to stop hands its channels over, and the encoder on air stays there.
func TestAnOriginThatStopsHandsOver(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		low.push(w, "c@a", 0, w.a, w.b)
		time.Sleep(3700 * time.Millisecond)
		low.push(w, "c@b", 1, w.a, w.b)
		time.Sleep(7 * time.Second)
		stops := w.leader()
		viewers := low.watch(w, stops.other())
		stops.process().Leave()
		time.Sleep(500 * time.Millisecond)
		is(t, "leader", w.leader(), stops.other())
		stops.kill()
		time.Sleep(5 * time.Second)
		is(t, "on air", stops.other().onAir(), "a")
		viewers.saw(0, 0, low.every+polled)
	})
}

// The loser of a split lags soon after it has joined. The winner's playlists would contradict what its viewers have seen.
func TestTheLoserOfASplitAnswersItselfWhileItLags(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		ts.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		ts.push(w, "c@b", 1, w.b)
		time.Sleep(10 * time.Second)
		viewers := append(ts.watch(w, w.a), ts.watch(w, w.b)...)
		w.set(func() { w.cut = true })
		time.Sleep(6 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(5 * time.Second)
		w.set(func() { w.delay = 1500 * time.Millisecond })
		time.Sleep(6 * time.Second)
		for _, v := range viewers { // each fails the test if a segment that it knows changes
			v.mu.Lock()
			is(t, "the playlist grows", time.Since(v.grew) < 2*target, true)
			v.mu.Unlock()
		}
	})
}

// The link breaks again while the loser of a split waits to join. It goes on from its own segments.
func TestASplitThatReturnsBeforeItHasHealed(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			low.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7 * time.Second)
			viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
			for _, healed := range []time.Duration{1100 * time.Millisecond, 22 * time.Second} {
				w.set(func() { w.cut = true })
				time.Sleep(4*time.Second + phase*530*time.Millisecond)
				w.set(func() { w.cut = false })
				time.Sleep(healed)
			}
			w.same(low.playlists()...)
			for _, v := range viewers {
				if v.gapTimelines > 0 || v.longest > target+low.every {
					t.Errorf("%d discontinuities have only a gap, and a playlist stood still for %v", v.gapTimelines, v.longest)
				}
			}
		})
	}
}

// A follower that cannot reach its leader, but is reached by it, goes on following after a reload.
func TestAReloadCausesNoSplitWhereTheLinkWorksOneWay(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		var deaf atomic.Bool
		w.a.start()
		w.b.startDeaf(&deaf)
		low.push(w, "c@a", 0, w.a)
		time.Sleep(5 * time.Second)
		low.push(w, "c@b", 1, w.b)
		time.Sleep(5 * time.Second)
		deaf.Store(true)
		time.Sleep(12 * time.Second)
		viewers := low.watch(w, w.b)
		time.Sleep(3 * time.Second)
		changes := w.b.metric("weir_origin_lead_changes_total")
		is(t, "reload", w.b.process().Configure(origin.Channel{Silent: -1}, nil), nil)
		time.Sleep(15 * time.Second)
		is(t, "changes of the lead", w.b.metric("weir_origin_lead_changes_total"), changes)
		viewers.saw(0, 0, target/2)
	})
}
