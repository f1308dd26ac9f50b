package trial

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
)

var (
	kills = flag.Int("kills", 200, "how often the crash test kills the origin")
	seed  = flag.Uint64("seed", 1, "of the crash test's moments and of a pair's faults; 0: another one each time")
)

// chosenSeed returns -seed, or a random one for 0, and logs it.
func chosenSeed(t *testing.T) uint64 {
	t.Helper()
	s := cmp.Or(*seed, rand.Uint64())
	t.Logf("seed %d", s)
	return s
}

// crashConfig makes a short stream: segments of 0.4 s in a window of 4 s.
const crashConfig = `
channels: {defaults: {target_duration: 1s, window: 4s, retention: 4s}}
`

// segmentBySegment pushes whole segments until ctx is done. again has the encoder restarted.
func segmentBySegment(ctx context.Context, feed *bench.Feed, again func() bool) {
	clock := time.Duration(0)
	paced(ctx, bench.Unit, func() {
		if again() {
			clock += time.Hour
			feed.Restart(clock)
		}
		_ = feed.Step(ctx) // a push that fails is lost, as FFmpeg loses it
	})
}

// crash kills an origin n times at random moments while three encoders push two renditions each: as whole
// segments of MPEG-TS and of fMP4, and by chunks. An audience watches each. It returns them, and
// how long after the last start each rendition had three new segments.
//
// An origin without a disk loses the init segments, which encoders send only when they start. They
// are then restarted for each life but the last, and the audience sees each.
func crash(t *testing.T, disk bool, times int) (whole []*audience, low *audience, wentOn time.Duration) {
	t.Helper()
	n := newNode(t, disk, crashConfig)
	dice := rand.New(rand.NewPCG(chosenSeed(t), 1))
	whole, low = []*audience{newAudience(n, "ts"), newAudience(n, "mp4")}, newAudience(n, "low")
	ts, mp4 := whole[0], whole[1]
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var crew sync.WaitGroup
	defer crew.Wait()
	defer stop()

	n.start()
	n.ready()
	var restarts atomic.Int64 // counts how often the encoders were to be restarted
	again := func() func() bool {
		var done int64
		return func() bool {
			was := done
			done = restarts.Load()
			return done != was
		}
	}
	for _, a := range whole {
		feed, again := n.feed(bench.FeedOptions{Channel: a.channel, TS: a.channel == "ts", Units: 1}), again()
		crew.Go(func() { segmentBySegment(ctx, feed, again) })
		for _, rendition := range []string{"hi", "lo"} {
			crew.Go(func() { a.watch(ctx, rendition) })
		}
	}
	crew.Go(func() { low.chunks(ctx, again()) })
	for _, rendition := range []string{"media_0", "media_1"} {
		crew.Go(func() { low.watchLow(ctx, rendition) })
	}
	time.Sleep(3 * time.Second) // a window
	n.until("media of all renditions", func() bool {
		return min(ts.at("hi"), ts.at("lo"), mp4.at("hi"), mp4.at("lo")) > 0 && len(low.openedAt()) == 2
	})
	ends := map[string]int{}
	began := time.Now()
	for i := range times {
		time.Sleep(time.Duration(100+dice.IntN(900)) * time.Millisecond)
		if i%2 == 0 || !disk { // the other lives may end before anybody has seen them
			n.until("a playlist after a start", func() bool { return ts.met(0) && mp4.met(0) && low.met(i+2) })
		}
		sig, how := syscall.SIGKILL, "SIGKILL"
		if dice.IntN(5) == 0 {
			sig, how = syscall.SIGTERM, "SIGTERM"
		}
		ends[how]++
		if dice.IntN(6) == 0 && disk {
			restarts.Add(1)
			ends["encoder"]++
		}
		n.endAfter(func(pid int) {
			if disk && sig == syscall.SIGKILL && freezeWhenLogged(n, pid, ts, mp4, low) {
				ends["postponed"]++
			}
		}, sig)
		n.start()
		n.ready()
		if !disk && i < times-1 {
			restarts.Add(1)
		}
		if i%50 == 49 {
			fmt.Printf("%3d kills in %v, %d violations\n", i+1, time.Since(began).Round(time.Second), ts.violations()+mp4.violations()+low.violations())
		}
	}
	if most := 1 + times/100; ends["postponed"] > most {
		t.Errorf("at %d kills the log lacked an entry that viewers had seen, want %d at most", ends["postponed"], most)
	}
	// What came back is looked at; and the encoder, which noticed nothing, is published again.
	hi := map[*audience]uint64{ts: ts.at("hi"), mp4: mp4.at("hi")}
	lo := map[*audience]uint64{ts: ts.at("lo"), mp4: mp4.at("lo")}
	opened := low.openedAt()
	goesOn := func(a *audience) bool { return a.at("hi") >= hi[a]+3 && a.at("lo") >= lo[a]+3 }
	lowGoesOn := func() bool {
		for rendition, was := range opened {
			if low.openedAt()[rendition] < was+3 {
				return false
			}
		}
		return true
	}
	if disk {
		eventually(func() bool { return goesOn(ts) && goesOn(mp4) && lowGoesOn() })
	}
	wentOn = n.age()
	time.Sleep(backBar + 2*time.Second - wentOn)
	for _, a := range whole {
		if !goesOn(a) {
			a.say("stalls: %v after the last start hi went from %d to %d, lo from %d to %d", n.age(), hi[a], a.at("hi"), lo[a], a.at("lo"))
		}
	}
	if !lowGoesOn() {
		low.say("stalls: %v after the last start parts went from %v to %v", n.age(), opened, low.openedAt())
	}
	stop()
	crew.Wait()
	t.Logf("%d ends in %v: %v\nMPEG-TS: %s\nfMP4: %s\nby parts: %s", times, time.Since(began).Round(time.Millisecond), ends, ts.report(), mp4.report(), low.report())
	return whole, low, wentOn
}

// The origin is killed at any moment, again and again, with SIGKILL and with
// SIGTERM, and encoders restart in between. For those who watch nothing is
// ever taken back: no number or name means another thing, nothing listed is
// missing, and what was lost is a gap under its own number. [freezeWhenLogged]
// names the one moment that kills leave out.
func TestViewersSurviveCrashesOfTheOrigin(t *testing.T) {
	tier.In(t, tier.Timing)
	story(t)
	whole, low, wentOn := crash(t, true, *kills)
	tier.AtMost(t, "slowest start until ready", low.n.slowestStart, readyBar)
	waits := slices.Collect(maps.Values(low.waits))
	for _, a := range whole {
		waits = slices.AppendSeq(waits, maps.Values(a.waits))
		if a.violations() > 0 || a.files < *kills/2 || len(a.waits) < *kills/2 {
			t.Errorf("%s: %s", a.channel, a.report())
		}
	}
	tier.AtMost(t, "slowest first playlist after a start", slices.Max(waits), backBar)
	tier.AtMost(t, "three new segments after the last start", wentOn, backBar+2*time.Second)
	if low.violations() > 0 || len(low.parts) < *kills || len(low.opened) < 2 {
		t.Errorf("by parts: %s", low.report())
	}
}

// Without a directory an origin forgets everything when it dies, and its
// numbers go on somewhere above. The audience must see that, or it would see
// nothing at all.
func TestTheAudienceSeesWhatIsLost(t *testing.T) {
	story(t)
	whole, low, _ := crash(t, false, 6)
	if !low.sawNumbersBreak() {
		t.Error("an origin without a memory broke no rule of the numbers of parts")
	}
	for _, a := range whole {
		if !a.sawNumbersBreak() {
			t.Errorf("%s: an origin without a memory broke no rule of numbers", a.channel)
		}
		if a.files < 20 {
			t.Errorf("%s: only %d files were fetched", a.channel, a.files)
		}
	}
}
