package pair_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin"
)

// A second fault comes while the first one still shows.

// An origin restarts while it lists its own segments of a split. A discontinuity stays between those and its peer's.
func TestARestartSoonAfterASplitKeepsTheDiscontinuityOfTheJoin(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for i := range time.Duration(16) {
		t.Run(fmt.Sprint(int(i)), func(t *testing.T) {
			inWorld(t, origin.Channel{Window: 20 * time.Second}, func(w *world) {
				w.a.withDisk()
				w.b.withDisk()
				w.a.start()
				w.b.start()
				low.push(w, "c@a", 0, w.a)
				time.Sleep(3700 * time.Millisecond)
				b := low.push(w, "c@b", 1, w.b)
				time.Sleep(9 * time.Second)
				viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
				w.set(func() { w.cut = true })
				time.Sleep(5*time.Second + i/4%2*500*time.Millisecond)
				for k := range 1 + int(i/8) {
					b.stop()
					b = low.push(w, "c@b", 2*k+3, w.b)
					time.Sleep(5 * time.Second)
				}
				w.set(func() { w.cut = false })
				time.Sleep(time.Second + i%4*1100*time.Millisecond)
				viewers.use()
				n := w.b // it has won, and A counts up to its discontinuities
				n.kill()
				time.Sleep(3 * time.Second)
				n.start()
				n.awaitReady()
				low.watch(w, n)
				time.Sleep(30 * time.Second)
				w.same(low.playlists()...)
			})
		})
	}
}

// The leader stops just after a failover, when the pictures have begun the backup's timeline and the sound has not.
// The backup continues at the other origin.
func TestAHandoverRightAfterAFailoverAddsNoDiscontinuity(t *testing.T) {
	tier.Unraced(t)
	for phase := range time.Duration(6) {
		t.Run(fmt.Sprint(int(phase)), func(t *testing.T) {
			inPair(t, origin.Channel{}, func(w *world) {
				a := low.push(w, "c@a", 0, w.a, w.b)
				time.Sleep(3700 * time.Millisecond)
				low.push(w, "c@b", 1, w.a, w.b)
				time.Sleep(7*time.Second + phase*400*time.Millisecond)
				stops := w.leader()
				viewers := low.watch(w, stops.other())
				time.Sleep(time.Second)
				a.stop()
				for stops.onAir() != "b" {
					time.Sleep(10 * time.Millisecond)
				}
				time.Sleep(20 * time.Millisecond)
				stops.process().Leave()
				time.Sleep(6 * time.Second)
				is(t, "leader", w.leader(), stops.other())
				viewers.saw(1, 0, target)
			})
		})
	}
}

// The same, with a backup that has restarted twice: the last segment of its short run has the media times of the one
// that is on air.
func TestAHandoverKnowsABackupThatHasJustRestarted(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		both := func() ways { return ways{w.wayTo(w.a, 0), w.wayTo(w.b, 0)} }
		a := w.endless("c@a", 0, both())
		time.Sleep(7 * time.Second)
		b := w.endless("c@b", 1, both())
		time.Sleep(3400 * time.Millisecond)
		b.stop()
		time.Sleep(3 * time.Second)
		w.endless("c@b", 2, both())
		stops := w.leader()
		viewers := low.watch(w, stops.other())
		time.Sleep(2600 * time.Millisecond)
		a.stop()
		for stops.onAir() != "b" {
			time.Sleep(10 * time.Millisecond)
		}
		time.Sleep(50 * time.Millisecond)
		stops.process().Leave()
		time.Sleep(6 * time.Second)
		is(t, "leader", w.leader(), stops.other())
		viewers.saw(1, 0, target)
	})
}

// The preferred encoder returns with its sound alone, to an origin that has never had its pictures.
func TestAnEncoderWithoutPicturesStaysOffAir(t *testing.T) {
	alone(t, origin.Channel{Encoders: []string{"a", "b"}, ReturnAfter: 4 * time.Second}, func(w *world) {
		low.push(w, "c@b", 1, w.a)
		time.Sleep(7 * time.Second)
		viewers := low.watch(w, w.a)
		w.chunks("c@a", []string{"sound"}, w.a)
		time.Sleep(15 * time.Second)
		is(t, "on air", w.a.onAir(), "b")
		is(t, "the fault of a", w.a.stream().Encoders[0].Fault, "no pictures")
		viewers.saw(0, 0, low.every+polled)
	})
}

// An encoder of chunks dies in its second segment. It is replaced as soon as an older one would be.
func TestAYoungEncoderOfChunksIsReplacedWithinASecond(t *testing.T) {
	alone(t, origin.Channel{}, func(w *world) {
		a := low.push(w, "c@a", 0, w.a)
		time.Sleep(300 * time.Millisecond)
		low.push(w, "c@b", 1, w.a)
		time.Sleep(2900 * time.Millisecond)
		is(t, "on air", w.a.onAir(), "a")
		a.stop()
		time.Sleep(1200 * time.Millisecond)
		is(t, "on air after its death", w.a.onAir(), "b")
	})
}

// An endless body reaches a restarted origin within a group of pictures. The origin begins at the next key frame, and
// soon continues its peer's segments.
func TestAnOriginJoinsAnEndlessBodyAtAKeyFrame(t *testing.T) {
	inWorld(t, origin.Channel{}, func(w *world) {
		w.a.start()
		w.endless("c@a", 0, ways{w.wayTo(w.a, 0), w.wayTo(w.b, 0)})
		time.Sleep(8700 * time.Millisecond)
		viewers := low.watch(w, w.a, w.b)
		w.b.start()
		time.Sleep(6500 * time.Millisecond)
		w.a.kill()
		time.Sleep(2 * target)
		viewers.saw(0, 0, target/2)
		is(t, "segments without a key frame", strings.Contains(w.b.log.String(), "no_key_frame"), false)
	})
}

// The encoder on air restarts, and only one of its renditions is back when the backup takes over. The other gets no gap
// for a timeline that it has missed.
func TestAHalfRestartedEncoderBeginsNoTimeline(t *testing.T) {
	alone(t, origin.Channel{}, func(w *world) {
		a := w.segments("c@a", 0, tee(w.a))
		time.Sleep(2700 * time.Millisecond)
		w.segments("c@b", 1, tee(w.a))
		time.Sleep(7700 * time.Millisecond)
		viewers := fmp4.watch(w, w.a)
		a.stop()
		late, timely := w.wayTo(w.a, 1500*time.Millisecond), w.wayTo(w.a, 0)
		w.segments("c@a", 2, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if strings.Contains(req.Path, "/hi") {
				return ways{late}.Serve(ctx, req)
			}
			return ways{timely}.Serve(ctx, req)
		}))
		time.Sleep(5 * target)
		viewers.saw(1, 0, 3*target/2+polled)
	})
}

// The backup restarts after a short run, about when the encoder on air dies. Its former run has the same media times,
// and is neither published again nor joined to the new one.
func TestABackupInACrashLoopTakesOverWithItsNewRun(t *testing.T) {
	tier.Unraced(t)
	for seed := range uint64(*seeds) * uint64(len(muxers)) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			alone(t, origin.Channel{TargetDuration: target}, func(w *world) {
				s := &site{world: w, dice: rand.New(rand.NewPCG(seed, 218)), muxer: muxers[seed%3], tape: &tape{world: w, edge: w.a, shots: map[string]shot{}}}
				for i := range s.encoders {
					s.ways[i] = ways{w.wayTo(w.a, 0)}
					s.start(i)
					time.Sleep(2*target + s.upTo(target))
				}
				s.tape.follow(s.kind.watch(w, w.a)[0], s.kind.renditions[0])
				for range 2 {
					time.Sleep(s.upTo(3 * target))
					s.encoders[1].stop()
					s.start(1)
				}
				time.Sleep(s.upTo(target))
				s.encoders[0].stop()
				time.Sleep(5 * target)
			})
		})
	}
}

// The follower's only encoder stops just as the link breaks. If its last segment went on air, viewers would get a
// discontinuity into it, one out of it, and two more when the split heals.
func TestAStoppedBackupDoesNotGoOnAirInASplit(t *testing.T) {
	inPair(t, origin.Channel{}, func(w *world) {
		fmp4.push(w, "c@b", 0, w.b)
		time.Sleep(2*target + 400*time.Millisecond)
		a := fmp4.push(w, "c@a", 1, w.a)
		time.Sleep(3 * target)
		viewers := fmp4.watch(w, w.startEdge())
		time.Sleep(target + 100*time.Millisecond)
		w.set(func() { w.cut = true })
		a.stop()
		is(t, "error", a.feed.End(w.Context()), nil)
		time.Sleep(3 * time.Second)
		w.set(func() { w.cut = false })
		time.Sleep(5 * target)
		viewers.saw(0, 0, 2*target)
	})
}
