package pair_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
)

// Where the loser of a split joins the winner.

// A failover in the split has put the winner's numbers and dates ahead. By those the loser could join at a segment whose
// pictures its viewers have seen to the end.
func TestTheLoserOfASplitRepeatsLessThanASegment(t *testing.T) {
	inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		tape := &tape{world: w, edge: w.a, shots: map[string]shot{}}
		w.dash("c@a", 1, tape.record(1, tee(w.a)))
		time.Sleep(1760 * time.Millisecond)
		w.dash("c@b", 2, tape.record(2, tee(w.b)))
		time.Sleep(7900 * time.Millisecond)
		low.watch(w, w.b)
		tape.follow(low.watch(w, w.a)[0], low.renditions[0])
		tape.excuse(time.Minute)
		w.split(1900*time.Millisecond, func() {})
		is(t, "leader", w.leader(), w.b)
	})
}

// renumbered is a second muxer of an encoder: its fragments differ only in their sequence numbers.
func renumbered(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		req.Body = tap{req.Body, func(p []byte) {
			if i := bytes.Index(p, []byte("mfhd")); i >= 0 && i+8 < len(p) { // each read has one chunk
				p[i+8]++
			}
		}}
		return next.Serve(ctx, req)
	})
}

// Each origin puts the same backup on air in a split, from a muxer of its own. Sizes, times and dates agree, and
// bytes do not. The loser keeps the parts that it has listed.
func TestTheLoserOfASplitTellsTwoMuxersApart(t *testing.T) {
	inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		a := low.push(w, "c@a", 0, w.a, w.b)
		time.Sleep(2500 * time.Millisecond)
		w.dash("c@b", 1, tee(w.a))
		w.dash("c@b", 1, renumbered(tee(w.b)))
		time.Sleep(8600 * time.Millisecond)
		low.watch(w, w.a)
		low.watch(w, w.b)
		a.stop()
		w.split(6*time.Second, func() {})
	})
}

// The split heals when both origins have chosen the preferred encoder, and wait for its first segment.
func TestASplitHealsDuringAChangeOfEncoder(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			fmp4.push(w, "c@b", 1, w.a, w.b)
			time.Sleep(2100 * time.Millisecond)
			fmp4.push(w, "c@a", 0, w.a, w.b)
			time.Sleep(7 * time.Second)
			fmp4.watch(w, w.a)
			fmp4.watch(w, w.b)
			w.set(func() { w.cut = true })
			time.Sleep(5100 * time.Millisecond)
			is(t, "switch at A", w.a.process().Switch("c", "a"), nil)
			is(t, "switch at B", w.b.process().Switch("c", "a"), nil)
			time.Sleep(phase * 300 * time.Millisecond)
			w.set(func() { w.cut = false })
			time.Sleep(24 * time.Second)
			w.same(fmp4.playlists()...)
		})
	}
}

// The winner has more discontinuities, and the loser adds one with each segment. An operator who waits for in_sync does
// not restart the winner before that is over, nor wait in vain if the event ends first.
func TestTheLoserOfASplitIsInSyncOnceItHasCountedUp(t *testing.T) {
	for _, ends := range []bool{false, true} {
		inPair(t, origin.Channel{}, func(w *world) {
			fmp4.push(w, "c@a", 0, w.a)
			time.Sleep(2700 * time.Millisecond)
			b := fmp4.push(w, "c@b", 1, w.b)
			time.Sleep(7 * time.Second)
			fmp4.watch(w, w.a)
			fmp4.watch(w, w.b)
			w.set(func() { w.cut = true })
			time.Sleep(3100 * time.Millisecond)
			b.stop()
			fmp4.push(w, "c@b", 2, w.b)
			time.Sleep(5 * time.Second)
			const tag = "#EXT-X-DISCONTINUITY\n"
			is(t, "discontinuities in the split", w.b.count("hi/index.m3u8", tag)-w.a.count("hi/index.m3u8", tag), 2)
			w.set(func() { w.cut = false })
			for i := 0; w.a.process().PeerStatus().State != origin.PeerInSync; i++ {
				if ends && w.a.count("hi/index.m3u8", tag) == 1 {
					is(t, "end", w.b.process().End("c"), nil)
				}
				time.Sleep(100 * time.Millisecond)
				if i > 150 {
					t.Fatal("the loser is never in sync")
				}
			}
			is(t, "the loser has counted up", w.a.count("hi/index.m3u8", tag) == w.b.count("hi/index.m3u8", tag), !ends)
		})
	}
}

// The encoder on air freezes as the link breaks, and each origin replaces it within moments of the other. The edge
// takes pictures and sound from the same one.
func TestAnEdgeKeepsAChannelAtOneOriginOfASplit(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for phase := range time.Duration(12) {
		t.Run(fmt.Sprint(int(phase)), func(t *testing.T) {
			inWorld(t, origin.Channel{}, func(w *world) {
				w.b.start()
				freezes := ways{w.wayTo(w.a, 0), w.wayTo(w.b, 0)}
				w.endless("c@a", 0, freezes)
				time.Sleep(3*time.Second + phase*17*time.Millisecond)
				w.a.start()
				w.endless("c@b", 1, ways{w.wayTo(w.a, 0), w.wayTo(w.b, 0)})
				time.Sleep(6 * time.Second)
				edge := w.startEdge()
				viewers := low.watch(w, edge)
				time.Sleep(2450*time.Millisecond - phase*17*time.Millisecond)
				for _, y := range freezes {
					y.hold(4 * target)
				}
				w.set(func() { w.cut = true })
				time.Sleep(4 * target)
				viewers.saw(1, 0, target)
			})
		})
	}
}

// An edge loses an origin in a split, and lists its open segment as a gap. FFmpeg requests gaps, and must not wait for
// the silent origin.
func TestAnEdgeDoesNotWaitForAGap(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		low.push(w, "c@a", 0, w.a)
		time.Sleep(2700 * time.Millisecond)
		low.push(w, "c@b", 1, w.b)
		time.Sleep(6 * time.Second)
		edge := w.startEdge()
		v := w.watch("media_0", edge)
		w.set(func() { w.cut = true })
		time.Sleep(4200 * time.Millisecond)
		w.a.hide(5 * target)
		time.Sleep(target)
		v.mu.Lock()
		segments := v.last.Segments
		v.mu.Unlock()
		gaps, began := 0, time.Now()
		for _, s := range segments {
			if s.Gap && len(s.Parts) > 0 {
				status, _ := edge.get("/live/c/media_0/" + s.URI)
				is(t, "status", status, 404)
				gaps++
			}
		}
		if took := time.Since(began); gaps != 1 || took > polled {
			t.Errorf("%d gaps took %v", gaps, took)
		}
	})
}

// hls.js can lose its sound for good if that reaches a discontinuity before the pictures do.
func TestSoundJoinsAfterThePictures(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		low.push(w, "c@a", 0, w.a)
		time.Sleep(3700 * time.Millisecond)
		low.push(w, "c@b", 1, w.b)
		time.Sleep(7 * time.Second)
		low.watch(w, w.a)
		low.watch(w, w.b)
		w.set(func() { w.cut = true })
		time.Sleep(5 * time.Second)
		w.set(func() { w.cut = false })
		var before [2]time.Duration
		for range 500 {
			time.Sleep(10 * time.Millisecond)
			for i, name := range low.renditions {
				if w.a.count(name+"/index.m3u8", "#EXT-X-DISCONTINUITY\n") == 0 {
					before[i] += 10 * time.Millisecond
				}
			}
		}
		if by := before[1] - before[0]; by < 90*time.Millisecond || by > 140*time.Millisecond {
			t.Errorf("the sound trails by %v", by)
		}
	})
}

// Each origin has an encoder of its own, and viewers. Whenever the link returns, the loser lists parts until it joins.
func TestTheLoserOfASplitPublishesUntilItJoins(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for seed := range uint64(*seeds) * 4 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
				dice := rand.New(rand.NewPCG(seed, 167))
				pause := func(least time.Duration) { time.Sleep(least + time.Duration(dice.Int64N(int64(target)))) }
				tape, start := &tape{world: w, edge: w.a, shots: map[string]shot{}}, muxers[1+seed%2].start
				a := start(w, "c@a", 1, tape.record(1, tee(w.a)))
				pause(target)
				start(w, "c@b", 2, tape.record(2, tee(w.b)))
				pause(3 * target)
				w.set(func() { w.cut = true })
				pause(target)
				if seed/2%2 == 1 { // then A is ahead in numbers and discontinuities
					a.stop()
					start(w, "c@a", 3, tape.record(3, tee(w.a)))
					pause(3 * target)
				}
				viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
				tape.matchSound(viewers[:2])
				tape.matchSound(viewers[2:])
				w.split(target, func() {})
				for _, v := range viewers {
					v.mu.Lock()
					if v.longest >= time.Second {
						t.Errorf("a playlist stood still for %v", v.longest)
					}
					v.mu.Unlock()
				}
			})
		})
	}
}

// The operator ends the channel while the loser waits to join. Its viewers keep the media that they have seen.
func TestAChannelEndsBeforeTheLoserOfASplitHasJoined(t *testing.T) {
	tier.Long(t)
	for phase := range time.Duration(3) {
		inPair(t, origin.Channel{}, func(w *world) {
			a := low.push(w, "c@a", 0, w.a)
			time.Sleep(2500 * time.Millisecond)
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7 * time.Second)
			for _, n := range []*node{w.a, w.b, w.b} { // B wins, by its audience
				low.watch(w, n)
			}
			w.set(func() { w.cut = true })
			time.Sleep(3 * time.Second)
			a.stop()
			low.push(w, "c@a", 2, w.a)
			time.Sleep(5*time.Second + phase*700*time.Millisecond)
			w.set(func() { w.cut = false })
			for i := 0; i < 100 && w.a.stream().Role == w.b.stream().Role; i++ {
				time.Sleep(50 * time.Millisecond)
			}
			time.Sleep(300 * time.Millisecond)
			_, text := w.a.get("/live/c/media_0/index.m3u8")
			parts := regexp.MustCompile(`#EXT-X-PART:.*(-\d+)\.p`).FindAllStringSubmatch(text, -1)
			is(t, "end", w.b.process().End("c"), nil)
			time.Sleep(target)
			is(t, "the segment of the newest part", w.a.count("media_0/index.m3u8", parts[len(parts)-1][1]+".m4s"), 1)
			is(t, "ends at the loser", w.a.count("media_0/index.m3u8", "#EXT-X-ENDLIST"), 1)
			is(t, "leader", w.leader(), w.b)
			w.set(func() { w.cut = true }) // a new session takes nothing back
			time.Sleep(target)
			w.set(func() { w.cut = false })
			time.Sleep(target)
		})
	}
}

// An encoder restarts or freezes within moments of the heal, so the winner's next segment is not where it was planned.
func TestAnEncoderFailsAsASplitHeals(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for seed := range uint64(*seeds) * 2 {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inPair(t, origin.Channel{Window: 12 * time.Second, TargetDuration: target}, func(w *world) {
				s := newSite(w, seed/2*3+seed%2+1)
				for _, n := range s.nodes {
					s.tape.matchSound(low.watch(w, n))
				}
				mend, i := s.unlink(time.Minute), s.dice.IntN(2)
				time.Sleep(target + s.upTo(target))
				time.AfterFunc(s.upTo(target), mend)
				time.Sleep(s.upTo(2 * target))
				if s.dice.IntN(2) == 0 {
					s.encoders[i].stop()
					s.start(i)
				} else {
					s.freeze(i, s.upTo(target))
				}
				time.Sleep(7 * target)
				s.judge()
			})
		})
	}
}
