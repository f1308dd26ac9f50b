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

// crash kills an origin n times at random moments while an encoder pushes two
// renditions, another pushes two by chunks, and an audience watches each. It returns both, and
// how long after the last start each rendition had three new segments.
//
// An origin without a disk loses the init segments, which encoders send only when they start. They
// are then restarted for each life but the last, and the audience sees each.
func crash(t *testing.T, disk bool, times int) (a, low *audience, wentOn time.Duration) {
	t.Helper()
	n := newNode(t, disk, crashConfig)
	dice := rand.New(rand.NewPCG(chosenSeed(t), 1))
	a, low = newAudience(n, "c"), newAudience(n, "low")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var crew sync.WaitGroup
	defer crew.Wait()
	defer stop()

	n.start()
	n.ready()
	feed := n.feed(bench.FeedOptions{Channel: "c", TS: dice.IntN(2) == 0, Units: 1})
	var again atomic.Bool // the encoder is to be restarted
	crew.Go(func() {
		tick := time.NewTicker(bench.Unit)
		defer tick.Stop()
		clock := time.Duration(0)
		for {
			if again.CompareAndSwap(true, false) {
				clock += time.Hour
				feed.Restart(clock)
			}
			_ = feed.Step(ctx) // a push that fails is lost, as FFmpeg loses it
			select {
			case <-tick.C:
			case <-ctx.Done():
				return
			}
		}
	})
	var again2 atomic.Bool
	crew.Go(func() { chunks(ctx, n, "low", func() bool { return again2.CompareAndSwap(true, false) }) })
	for _, rendition := range []string{"media_0", "media_1"} {
		crew.Go(func() { low.watchLow(ctx, rendition) })
	}
	for _, rendition := range []string{"hi", "lo"} {
		crew.Go(func() { a.watch(ctx, rendition) })
	}
	time.Sleep(3 * time.Second) // a window
	n.until("parts of both renditions", func() bool { return len(low.openedAt()) == 2 })
	ends := map[string]int{}
	began := time.Now()
	for i := range times {
		time.Sleep(time.Duration(100+dice.IntN(900)) * time.Millisecond)
		if i%2 == 0 || !disk { // the other lives may end before anybody has seen them
			n.until("a playlist after a start", func() bool { return a.met(0) && low.met(i+2) })
		}
		sig, how := syscall.SIGKILL, "SIGKILL"
		if dice.IntN(5) == 0 {
			sig, how = syscall.SIGTERM, "SIGTERM"
		}
		ends[how]++
		if dice.IntN(6) == 0 && disk {
			again.Store(true)
			again2.Store(true)
			ends["encoder"]++
		}
		n.end(sig)
		n.start()
		n.ready()
		if !disk && i < times-1 {
			again.Store(true)
			again2.Store(true)
		}
		if i%50 == 49 {
			fmt.Printf("%3d kills in %v, %d violations\n", i+1, time.Since(began).Round(time.Second), a.violations()+low.violations())
		}
	}
	// What came back is looked at; and the encoder, which noticed nothing, is published again.
	hi, lo := a.at("hi"), a.at("lo")
	opened := low.openedAt()
	goesOn := func() bool { return a.at("hi") >= hi+3 && a.at("lo") >= lo+3 }
	lowGoesOn := func() bool {
		for rendition, was := range opened {
			if low.openedAt()[rendition] < was+3 {
				return false
			}
		}
		return true
	}
	if disk {
		eventually(func() bool { return goesOn() && lowGoesOn() })
	}
	wentOn = n.age()
	time.Sleep(backBar + 2*time.Second - wentOn)
	if !goesOn() {
		a.say("stalls: %v after the last start hi went from %d to %d, lo from %d to %d", n.age(), hi, a.at("hi"), lo, a.at("lo"))
	}
	if !lowGoesOn() {
		low.say("stalls: %v after the last start parts went from %v to %v", n.age(), opened, low.openedAt())
	}
	stop()
	crew.Wait()
	t.Logf("%d ends in %v: %v\n%s\nby parts: %s", times, time.Since(began).Round(time.Millisecond), ends, a.report(), low.report())
	return a, low, wentOn
}

// The origin is killed at any moment, again and again, with SIGKILL and with
// SIGTERM, and encoders restart in between. For those who watch nothing is
// ever taken back: no number or name means another thing, nothing listed is
// missing, and what was lost is a gap under its own number.
func TestViewersSurviveCrashesOfTheOrigin(t *testing.T) {
	tier.In(t, tier.Timing)
	story(t)
	a, low, wentOn := crash(t, true, *kills)
	tier.AtMost(t, "slowest start until ready", a.n.slowestStart, readyBar)
	tier.AtMost(t, "slowest first playlist after a start", slices.Max(slices.AppendSeq(slices.Collect(maps.Values(a.waits)), maps.Values(low.waits))), backBar)
	tier.AtMost(t, "three new segments after the last start", wentOn, backBar+2*time.Second)
	if a.violations() > 0 || a.files < *kills/2 || len(a.waits) < *kills/2 {
		t.Errorf("%s", a.report())
	}
	if low.violations() > 0 || len(low.parts) < *kills || len(low.opened) < 2 {
		t.Errorf("by parts: %s", low.report())
	}
}

// Without a directory an origin forgets everything when it dies, and its
// numbers go on somewhere above. The audience must see that, or it would see
// nothing at all.
func TestTheAudienceSeesWhatIsLost(t *testing.T) {
	story(t)
	a, low, _ := crash(t, false, 6)
	if low.violations() == 0 {
		t.Error("an origin without a memory broke no rule of parts")
	}
	if a.violations() == 0 {
		t.Error("an origin without a memory broke no rule")
	}
	if a.files < 20 {
		t.Errorf("only %d files were fetched", a.files)
	}
}
