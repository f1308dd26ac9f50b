package pair_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
)

// splitTwice runs f at the end of a second split, in which neither origin reaches the other while it is deaf. B has lost
// the first, still lists its own segments of that, and has no encoder any more.
func splitTwice(t *testing.T, f func(w *world, deafA, deafB *atomic.Bool)) {
	tier.Unraced(t)
	inWorld(t, origin.Channel{Window: 40 * time.Second}, func(w *world) {
		var deafA, deafB atomic.Bool
		w.a.startDeaf(&deafA)
		w.b.startDeaf(&deafB)
		time.Sleep(time.Second)
		fmp4.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		b := fmp4.push(w, "c@b", 1, w.b)
		time.Sleep(9 * time.Second)
		fmp4.watch(w, w.a)
		fmp4.watch(w, w.b)
		w.set(func() { w.cut = true })
		time.Sleep(4 * time.Second)
		b.stop()
		time.Sleep(4 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(8 * time.Second)
		is(t, "winner", w.leader(), w.a)

		deafA.Store(true)
		deafB.Store(true)
		time.Sleep(9 * time.Second)
		f(w, &deafA, &deafB)
		time.Sleep(50 * time.Second)
		w.same(fmp4.playlists()...)
	})
}

// While the loser catches up, the winner's playlists would give its viewers other segments under the numbers of the
// first split.
func TestTheLoserOfTwoSplitsKeepsItsSegmentsOfTheFirst(t *testing.T) {
	for _, delay := range []time.Duration{150 * time.Millisecond, 1500 * time.Millisecond} {
		splitTwice(t, func(w *world, deafA, deafB *atomic.Bool) {
			w.set(func() { w.delay = delay })
			deafB.Store(false)
			time.Sleep(500 * time.Millisecond)
			deafA.Store(false)
			time.Sleep(4 * time.Second)
			w.set(func() { w.delay = 0 })
		})
	}
}

// The loser holds a playlist request until it has caught up, so a viewer who changes origins gets no old playlist.
func TestTheLoserOfTwoSplitsCatchesUpBeforeItAnswers(t *testing.T) {
	splitTwice(t, func(w *world, deafA, deafB *atomic.Bool) {
		w.set(func() { w.delay = 150 * time.Millisecond })
		deafA.Store(false)
		deafB.Store(false)
		for i := 0; i < 100 && w.b.stream().Role == "leader"; i++ {
			time.Sleep(10 * time.Millisecond)
		}
		newest := fmt.Sprintf("-%d.m4s", w.a.stream().Renditions[0].Last)
		_, text := w.b.get("/live/c/hi/index.m3u8")
		has(t, "the playlist", text, newest)
		w.set(func() { w.delay = 0 })
	})
}

// The link loses one connection with an update for good, and the follower misses a report and begins to lead. The
// split ends with the next report, long before that update times out.
func TestALostUpdateDoesNotProlongASplit(t *testing.T) {
	for range 4 { // either may be the arbiter
		inWorld(t, origin.Channel{}, func(w *world) {
			var lost atomic.Bool
			w.a.startWith(&origin.Peer{Client: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				if lost.Load() && strings.Contains(req.Path, "/update/") {
					<-ctx.Done()
				}
				return w.a.callPeer(ctx, req)
			})})
			var deaf atomic.Bool
			w.b.startDeaf(&deaf)
			ts.push(w, "c", 0, w.a)
			time.Sleep(5 * time.Second)
			lost.Store(true)
			time.Sleep(target)
			lost.Store(false)
			deaf.Store(true)
			time.Sleep(300 * time.Millisecond)
			deaf.Store(false)
			time.Sleep(target)
			is(t, "leader", w.leader(), w.a)
			is(t, "the follower's last segment", w.b.stream().Renditions[0].Last, w.a.stream().Renditions[0].Last)
		})
	}
}

// The loser of one split wins the next. Its playlists still differ, so the other origin does not pass viewers to it.
func TestTheLoserOfASplitDoesNotShowTheWinnersEarlierFork(t *testing.T) {
	inPair(t, origin.Channel{Window: 40 * time.Second}, func(w *world) {
		fmp4.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		b := fmp4.push(w, "c@b", 1, w.b)
		time.Sleep(9 * time.Second)
		fmp4.watch(w, w.a)
		fmp4.watch(w, w.b)
		w.set(func() { w.cut = true })
		time.Sleep(6 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(8 * time.Second)
		is(t, "winner of the first", w.leader(), w.b)
		b.stop()
		time.Sleep(5 * time.Second)
		w.set(func() { w.cut = true })
		time.Sleep(5 * time.Second)
		w.set(func() { w.cut, w.delay = false, 1500*time.Millisecond })
		time.Sleep(4 * time.Second)
		is(t, "winner of the second", w.leader(), w.a)
		w.set(func() { w.delay = 0 })
		time.Sleep(50 * time.Second)
		w.same(fmp4.playlists()...)
	})
}

// The loser restarts when the beginning of the split has left its memory, and takes the rest from the winner. Its
// recording has no overlap there, though the winner's numbers were ahead.
func TestTheLoserOfASplitRestartsAndRecordsNothingTwice(t *testing.T) {
	tier.Unraced(t)
	for phase := range time.Duration(3) {
		inWorld(t, origin.Channel{Window: 12 * time.Second, Retention: 2 * time.Second, DVR: time.Hour}, func(w *world) {
			for _, n := range []*node{w.a, w.b} {
				n.withDisk()
				n.start()
			}
			past := "/live/c/@" + time.Now().UTC().Format("20060102T150405Z") + "/media_0/index.m3u8"
			low.push(w, "c@a", 0, w.a)
			time.Sleep(3300 * time.Millisecond)
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7200 * time.Millisecond)
			viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
			w.set(func() { w.cut = true })
			time.Sleep(12 * time.Second)
			w.set(func() { w.cut = false })
			time.Sleep(5*time.Second + phase*3*time.Second)
			is(t, "winner", w.leader(), w.b)
			viewers.use()
			w.a.kill()
			w.a.start()
			time.Sleep(3 * target)
			w.same(low.playlists()...)
			_, text := w.a.get(past)
			if _, broken, err := new(bench.Rulebook).Read([]byte(text)); err != nil || len(broken) > 0 {
				t.Errorf("phase %d: %v %q\n%s", phase, err, broken, text)
			}
		})
	}
}
