package pair_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/origin"
)

// An encoder that could not reach its origin delivers the past at once: in many segments, or in a long one.

// outage pushes one segment of so many units, with bytes that cannot be split. FFmpeg makes such a segment while
// it cannot connect, and leaves its key frames out.
func (w *world) outage(f *bench.Feed, units int) {
	cut := f.Cut(units)
	for k, r := range ts.renditions {
		_ = f.Put(w.Context(), fmt.Sprintf("%s/seg_%05d.ts", r, cut.Number), f.Bytes(k, bench.Cut{At: cut.At, Units: 1}))
		_ = f.List(w.Context(), k, cut, false)
	}
}

// A burst has dated the backup ahead. It goes on air, and restarts with true dates. The channel's never go back.
func TestAnEncoderThatWasDatedAheadRestartsOnAir(t *testing.T) {
	tier.Unraced(t)
	for _, burst := range []int{4, 5, 8} {
		alone(t, origin.Channel{}, func(w *world) {
			a := ts.push(w, "c@a", 0, w.a)
			time.Sleep(2700 * time.Millisecond)
			b := w.whole("c@b", bench.FeedOptions{TS: true, Start: time.Hour, Undated: true}, w.a)
			b.do(func(f *bench.Feed) {
				for range burst {
					_ = f.Step(w.Context())
				}
			})
			time.Sleep(9 * time.Second)
			viewers := ts.watch(w, w.a)
			a.stop()
			time.Sleep(9 * time.Second)
			b.stop()
			ts.push(w, "c@b", 2, w.a)
			time.Sleep(9 * time.Second)
			viewers.saw(2, 0, 2*target)
			if off := time.Until(w.a.stream().Renditions[0].Ends); off.Abs() > 2*target {
				t.Errorf("after a burst of %d the dates are %v ahead", burst, off)
			}
		})
	}
}

// An origin is cut off from its peer and its encoder, which comes back first. The origin asks its peer before it
// publishes the outage, and loses the split.
func TestAnOriginThatWasCutOffAsksItsPeerFirst(t *testing.T) {
	tier.Unraced(t)
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{}, func(w *world) {
			encoders := map[*node]*encoder{w.a: ts.push(w, "c@a", 0, w.a)}
			time.Sleep(2700 * time.Millisecond)
			encoders[w.b] = ts.push(w, "c@b", 1, w.b)
			time.Sleep(9 * time.Second)
			lost := []*node{w.a, w.b}[phase%2]
			ts.watch(w, w.a)
			ts.watch(w, w.b)
			e := encoders[lost]
			e.stop()
			w.set(func() { w.cut = true })
			time.Sleep(6*time.Second + phase*230*time.Millisecond)
			w.set(func() { w.cut = false })
			w.outage(e.feed, 15)
			for range 10 {
				time.Sleep(target)
				is(t, "its target duration", lost.stream().TargetDuration, target)
				_ = e.feed.Step(w.Context())
			}
			is(t, "leader", w.leader(), lost.other())
		})
	}
}

// Where the peer stays away, the encoder goes on air a moment later.
func TestAnOriginThatWasCutOffGoesOnWithoutItsPeer(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		a := ts.push(w, "c@a", 0, w.a)
		time.Sleep(9 * time.Second)
		a.stop()
		w.b.kill()
		time.Sleep(6 * time.Second)
		before := w.a.stream().Renditions[0].Last
		_ = a.feed.Step(w.Context())
		time.Sleep(1500 * time.Millisecond)
		is(t, "the last segment", w.a.stream().Renditions[0].Last, before+1)
	})
}

// The loser of a split has raised its target duration. That never falls, so the winner adopts it.
func TestTheLoserOfASplitKeepsItsTargetDuration(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		ts.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		b := ts.push(w, "c@b", 1, w.b)
		time.Sleep(9 * time.Second)
		w.set(func() { w.cut = true })
		time.Sleep(4 * time.Second)
		b.stop()
		time.Sleep(4 * time.Second)
		w.outage(b.feed, 15)
		w.rises = true
		ts.watch(w, w.a)
		time.Sleep(7 * time.Second)
		asks := func(want time.Duration) {
			for range 30 {
				_, text := w.b.get("/live/c/hi/index.m3u8")
				is(t, text, strings.Contains(text, fmt.Sprintf("TARGETDURATION:%v\n", want.Seconds())), true)
				time.Sleep(100 * time.Millisecond)
			}
		}
		asks(9 * time.Second)
		is(t, "the winner's target duration", w.a.stream().TargetDuration, target)
		w.set(func() { w.cut = false })
		asks(9 * time.Second)
		time.Sleep(time.Minute)
		is(t, "leader", w.leader(), w.a)
		asks(9 * time.Second)
		w.same(ts.playlists()...)
	})
}

// What a pair has learned outlasts a restart of each origin. A value that the operator configures, with one restart
// after the other, replaces it on both.
func TestAPairKeepsItsTargetDurationUntilOneIsConfigured(t *testing.T) {
	tier.LongIfRaced(t)
	inWorld(t, origin.Channel{}, func(w *world) {
		for _, n := range []*node{w.a, w.b} {
			n.withDisk()
			n.start()
		}
		e := ts.push(w, "c@a", 0, w.a, w.b)
		time.Sleep(9 * time.Second)
		e.stop()
		time.Sleep(6 * time.Second)
		w.outage(e.feed, 15)
		ts.push(w, "c@a", 1, w.a, w.b)
		for _, configured := range []time.Duration{0, target} {
			for _, n := range []*node{w.a, w.b} {
				time.Sleep(time.Minute)
				if configured == 0 || n == w.a {
					is(t, "the target duration", n.stream().TargetDuration, 9*time.Second)
					w.same(ts.playlists()...)
				}
				n.kill()
				n.opts.Defaults.TargetDuration = configured
				n.start()
			}
		}
		time.Sleep(time.Minute)
		_, text := w.a.get("/live/c/hi/index.m3u8")
		has(t, "the playlist", text, "TARGETDURATION:2\n")
		w.same(ts.playlists()...)
	})
}

// The loser of a split restarts just as its own segments begin its window. Its DVR keeps the segment before them.
func TestARestartAfterASplitLeavesNoHoleInTheDVR(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for i := range time.Duration(14) {
		inWorld(t, origin.Channel{DVR: time.Hour, Window: 12 * time.Second}, func(w *world) {
			w.a.withDisk()
			w.b.withDisk()
			w.a.start()
			w.b.start()
			began := time.Now()
			if i%7%2 == 0 {
				ts.push(w, "c@a", 0, w.a, w.b)
			} else { // B begins a timeline in the split
				ts.push(w, "c@a", 0, w.a)
				time.Sleep(2700 * time.Millisecond)
				b := ts.push(w, "c@b", 1, w.b)
				time.AfterFunc(22*time.Second, b.stop)
			}
			time.Sleep(21 * time.Second)
			viewers := append(ts.watch(w, w.a), ts.watch(w, w.b)...)
			w.set(func() { w.cut = true })
			time.Sleep(4 * time.Second)
			w.set(func() { w.cut = false })
			time.Sleep(6*time.Second + i%7/2*target)
			viewers.use()
			loser := w.leader().other()
			loser.kill()
			time.Sleep(i / 7 * 20 * time.Second) // the leader then has that part of the past on its disk only
			loser.start()
			time.Sleep(20 * time.Second)
			for _, n := range []*node{w.a, w.b} {
				is(t, "segments at "+n.name, n.count(past(began, "hi"), "#EXTINF"), int(time.Since(began)/target))
			}
		})
	}
}
