package pair_test

import (
	"context"
	"fmt"
	"regexp"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
	"weir/origin/internal/redundancy/pair"
)

// The loser of a split takes back nothing that its viewers have seen. Each viewer fails the test for a broken rule of HLS.

// split cuts the link for a while, and waits until the origins are the same again.
func (w *world) split(lasts time.Duration, meanwhile func()) {
	w.Helper()
	w.set(func() { w.cut = true })
	time.Sleep(lasts)
	meanwhile()
	w.set(func() { w.cut = false })
	time.Sleep(4 * time.Second)
	w.set(func() { w.delay = 0 })
	time.Sleep(20 * time.Second)
	w.same(low.playlists()...)
}

// The loser had no encoder, and joins with short gaps. The winner's window would leave it less than three target durations.
func TestTheLoserOfASplitKeepsItsWindowLong(t *testing.T) {
	inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		b := low.push(w, "c@b", 1, w.b)
		time.Sleep(3700 * time.Millisecond)
		low.push(w, "c@a", 0, w.a)
		time.Sleep(17 * time.Second)
		low.watch(w, w.a)
		low.watch(w, w.b)
		b.stop()
		w.split(7200*time.Millisecond, func() {
			low.push(w, "c@b", 2, w.b)
			time.Sleep(time.Second)
		})
	})
}

// The follower takes over in a split of a second, and ends the open segment with the parts that it has. The former
// leader has more, and loses: it has fewer discontinuities, and both have viewers, though none has asked since the split.
func TestTheLoserOfASplitKeepsPartsThatTheWinnerNeverGot(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(8) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			low.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7*time.Second + phase*230*time.Millisecond)
			viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
			w.split(time.Second, func() {})
			is(t, "leader", w.leader(), w.b)
			// One for the failover, and one for the link's return if the loser's dates are too far ahead to join without.
			each := int(w.b.metric("weir_origin_discontinuities_total")) / len(low.renditions)
			viewers.saw(max(1, min(each, 2)), 1, target)
		})
	}
}

// One encoder feeds both origins, and the loser lists its next part while the winner's first update is on its way.
func TestTheLoserOfASplitKeepsPartsThatOvertakeTheWinners(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			low.push(w, "c@a", 0, w.a, w.b)
			time.Sleep(9 * time.Second)
			low.watch(w, w.a)
			low.watch(w, w.b)
			w.split(4*time.Second+phase*530*time.Millisecond, func() { w.set(func() { w.delay = 300 * time.Millisecond }) })
		})
	}
}

// The same with segments of six seconds, for all of which the loser may be ahead.
func TestTheLoserOfASplitCompletesALongSegment(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(8) {
		inPair(t, origin.Channel{Window: 36 * time.Second}, func(w *world) {
			feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: tee(w.a, w.b), Channel: "c@a", Sources: []string{"lo", "sound"}, Segment: 6 * time.Second})
			if err != nil {
				t.Fatal(err)
			}
			w.launch(&encoder{}, func(ctx context.Context) { _ = feed.Run(ctx) })
			time.Sleep(38 * time.Second)
			low.watch(w, w.a)
			low.watch(w, w.b)
			w.set(func() { w.cut = true })
			time.Sleep(8*time.Second + phase*400*time.Millisecond)
			w.set(func() { w.cut, w.delay = false, 400*time.Millisecond })
			time.Sleep(12 * time.Second)
			w.leader()
		})
	}
}

// The link returns one way only. The loser, which does not hear the winner, stays its follower while it refuses updates.
func TestTheLoserOfASplitDoesNotLeadAgain(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(4) {
		inWorld(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			var deaf atomic.Bool
			w.a.start()
			w.b.startDeaf(&deaf)
			time.Sleep(time.Second)
			low.push(w, "c@a", 0, w.a, w.b)
			time.Sleep(9 * time.Second)
			for _, n := range []*node{w.a, w.a, w.b} { // A wins, by its audience
				low.watch(w, n)
			}
			deaf.Store(true)
			w.split(4*time.Second+phase*530*time.Millisecond, func() { w.set(func() { w.delay = 400 * time.Millisecond }) })
			is(t, "times that B has yielded", w.b.metric("weir_origin_lead_changes_total", string(pair.SplitHealed)), 1)
		})
	}
}

// Viewers leave the follower when it is cut off for a second. It has one more discontinuity, and loses all the same.
func TestAShortSplitIsDecidedByTheViewersThatStayed(t *testing.T) {
	inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		low.push(w, "c@a", 0, w.a)
		time.Sleep(3700 * time.Millisecond)
		low.push(w, "c@b", 1, w.b)
		time.Sleep(7 * time.Second)
		viewers := low.watch(w, w.b)
		time.Sleep(3 * time.Second)
		viewers.use(w.a)
		w.split(time.Second, func() {})
		is(t, "leader", w.leader(), w.a)
		viewers.saw(0, 0, low.every+polled)
	})
}

// In a split both origins change to the same encoder, and each dates it by what it has seen. The loser's open segment keeps its date.
func TestTheLoserOfASplitKeepsTheDateOfItsOpenSegment(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			a := low.push(w, "c@a", 0, w.a, w.b)
			time.Sleep(3700 * time.Millisecond)
			low.push(w, "c@b", 1, w.a)
			time.Sleep(11 * time.Millisecond) // the same bytes take longer to B
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7*time.Second + phase*430*time.Millisecond)
			low.watch(w, w.a)
			low.watch(w, w.b)
			w.set(func() { w.cut = true })
			time.Sleep(200 * time.Millisecond)
			a.stop()
			w.split(6*time.Second, func() {})
		})
	}
}

// The winner restarts while the loser still lists its own segments of the split. It does not pass its viewers to the loser.
func TestTheWinnerOfASplitRestarts(t *testing.T) {
	inWorld(t, origin.Channel{Window: 30 * time.Second}, func(w *world) {
		w.a.withDisk()
		w.a.start()
		w.b.start()
		ts.push(w, "c@a", 0, w.a, w.b)
		time.Sleep(11 * time.Second)
		viewers := append(ts.watch(w, w.a), ts.watch(w, w.a)...) // A wins, by its audience
		ts.watch(w, w.b)
		w.set(func() { w.cut = true })
		time.Sleep(6 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(6 * time.Second)
		is(t, "leader", w.leader(), w.a)
		w.a.kill()
		time.Sleep(2 * time.Second)
		w.set(func() { w.delay = 100 * time.Millisecond })
		w.a.start()
		time.Sleep(5 * time.Second)
		viewers.saw(0, 0, 3*target)
	})
}

// The encoder on air dies as the link breaks. Its origin lists the last short segment, and fails to hand over.
func TestTheLoserOfASplitKeepsWhatItListedBeforeAFailedHandover(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(6) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			b := low.push(w, "c@b", 1, w.b)
			time.Sleep(3700 * time.Millisecond)
			low.push(w, "c@a", 0, w.a)
			time.Sleep(7*time.Second + phase*130*time.Millisecond)
			low.watch(w, w.a)
			low.watch(w, w.b)
			b.stop()
			w.split(3*time.Second, func() {})
		})
	}
}

// The link breaks for a moment, in which the follower takes the lead, and the leader lists a segment and begins a
// handover. That is a split, although the leader has not noticed it.
func TestAHandoverThatMeetsASplitKeepsWhatWasListed(t *testing.T) {
	inWorld(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		var deaf atomic.Bool
		w.a.startDeaf(&deaf)
		w.b.start()
		time.Sleep(time.Second)
		b := fmp4.push(w, "c@b", 1, w.b)
		time.Sleep(3700 * time.Millisecond)
		fmp4.push(w, "c@a", 0, w.a)
		time.Sleep(7 * time.Second)
		fmp4.watch(w, w.b)
		time.Sleep(1290 * time.Millisecond)
		deaf.Store(true)
		w.set(func() { w.cut = true })
		time.Sleep(100 * time.Millisecond)
		w.quit(b, 2, 1)
		time.Sleep(500 * time.Millisecond)
		deaf.Store(false)
		w.set(func() { w.cut = false })
		time.Sleep(30 * time.Second)
		w.same(fmp4.playlists()...)
	})
}

// In a split both origins change to the backup at the same segment, but date it differently. The loser's dates may
// jump to the winner's only at a discontinuity.
func TestTheLoserOfASplitJoinsIfOnlyTheDatesDiffer(t *testing.T) {
	inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		a := fmp4.push(w, "c@a", 0, w.a, w.b)
		time.Sleep(2700 * time.Millisecond)
		for i, n := range []*node{w.a, w.b} {
			w.whole("c@b", bench.FeedOptions{Start: time.Hour, Date: time.Now().Add(3*time.Second + time.Duration(i)*400*time.Millisecond)}, n)
		}
		time.Sleep(8 * time.Second)
		viewers := append(fmp4.watch(w, w.a), fmp4.watch(w, w.b)...)
		w.set(func() { w.cut = true })
		time.Sleep(3 * time.Second)
		a.stop()
		time.Sleep(8 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(30 * time.Second)
		w.same(fmp4.playlists()...)
		viewers.saw(2, 0, 2*target)
	})
}

// The backup dies as the link breaks, and the follower puts it on air. At the heal its next segment is overdue, though
// it does not count as stalled yet. Its origin must not win: viewers of the other would wait for it.
func TestAnOverdueEncoderDoesNotWinASplit(t *testing.T) {
	inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		ts.push(w, "c@a", 0, w.a)
		time.Sleep(3500 * time.Millisecond)
		b := ts.push(w, "c@b", 1, w.b)
		time.Sleep(10410 * time.Millisecond)
		viewers := ts.watch(w, w.a)
		ts.watch(w, w.b)
		b.stop()
		w.set(func() { w.cut = true })
		time.Sleep(1900 * time.Millisecond)
		w.set(func() { w.cut = false })
		time.Sleep(8 * time.Second)
		is(t, "leader", w.leader(), w.a)
		viewers.saw(2, 0, target+polled) // one to reach the loser's discontinuity number, and one at which it joins
	})
}

// The winner's greeting reaches an origin that still takes its peer for away. Viewers who come just then get a playlist.
func TestTheLoserOfASplitAnswersBeforeItHearsItsPeer(t *testing.T) {
	tier.Long(t)
	for phase := range 5 {
		inPair(t, origin.Channel{}, func(w *world) {
			ts.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			ts.push(w, "c@b", 1, w.b)
			time.Sleep(9 * time.Second)
			w.b.kill()
			time.Sleep(time.Duration(phase) * 210 * time.Millisecond) // so that the two ask at different times
			w.b.start()
			time.Sleep(9 * time.Second)
			ts.watch(w, w.a)
			w.set(func() { w.cut = true })
			time.Sleep(9*time.Second + time.Duration(phase)*210*time.Millisecond)
			w.set(func() { w.cut, w.delay = false, 30*time.Millisecond })
			for i := 0; i < 3000 && w.b.metric("weir_origin_lead_changes_total", "split_healed") == 0; i++ {
				time.Sleep(time.Millisecond)
			}
			status, text := w.b.get("/live/c/hi/index.m3u8")
			is(t, text, status, 200)
			is(t, "leader", w.leader(), w.a)
		})
	}
}

// A wins a split with more discontinuities, and B counts up to them, one per segment. Meanwhile B's encoder is to go on
// air, by a command or because A's dies. In the end both have the same numbers, and none has gone back.
func TestAHandoverSoonAfterASplitKeepsDiscontinuityNumbers(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	f := func(restarts int, after, ack time.Duration, dies bool) {
		t.Run(fmt.Sprint(restarts, after, ack, dies), func(t *testing.T) {
			inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
				a := low.push(w, "c@a", 0, w.a)
				time.Sleep(3700 * time.Millisecond)
				low.push(w, "c@b", 1, w.b)
				time.Sleep(7 * time.Second)
				low.watch(w, w.a)
				low.watch(w, w.b)
				w.set(func() { w.cut = true })
				for i := range restarts {
					time.Sleep(5 * time.Second)
					a.stop()
					a = low.push(w, "c@a", 2*i+2, w.a)
				}
				time.Sleep(7 * time.Second)
				w.set(func() { w.cut = false })
				time.Sleep(after)
				w.set(func() { w.lateAck = ack })
				is(t, "winner", w.leader(), w.a)
				if dies {
					a.stop()
				} else {
					is(t, "switch", w.a.process().Switch("c", "b"), nil)
				}
				time.Sleep(40 * time.Second)
				w.set(func() { w.lateAck = 0 })
				time.Sleep(time.Second)
				is(t, "leader", w.leader(), w.b)
				w.same(low.playlists()...)
			})
		})
	}
	for phase := range time.Duration(4) {
		after := 300*time.Millisecond + phase*1130*time.Millisecond
		f(4, after, 0, false)
		f(4, after, 0, true)
		f(4, (300+phase*130)*time.Millisecond, 5*time.Millisecond, true)
	}
	f(10, time.Second, 0, false) // for longer than the window lasts
}

// The loser of a split fills numbers with gaps. With parts these leave no hole, before which hls.js would stall.
func TestTheGapsOfAJoinStandForNoTime(t *testing.T) {
	tier.Long(t)
	gap, seen := regexp.MustCompile(`#EXT-X-GAP\n#EXTINF:(.*),`), 0
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{}, func(w *world) {
			low.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7*time.Second + phase*530*time.Millisecond)
			low.watch(w, w.a)
			low.watch(w, w.b)
			w.set(func() { w.cut = true })
			time.Sleep(5 * time.Second)
			w.set(func() { w.cut = false })
			time.Sleep(5 * time.Second)
			_, text := w.leader().other().get("/live/c/media_0/index.m3u8")
			for _, m := range gap.FindAllStringSubmatch(text, -1) {
				is(t, "the gap's duration", m[1], "0.001")
				seen++
			}
		})
	}
	is(t, "there were gaps", seen > 0, true)
}
