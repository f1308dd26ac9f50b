package lines

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
)

//go:embed sleep.js
var sleepScript string

const (
	patience = 90 * time.Second // for a player to start or continue; it only catches a hang
	outage   = 30 * time.Second
	nearLive = 3.0 // seconds: far less than the buffer of a weak line, with room for a busy machine
)

// On a weak line the player keeps a buffer from the start, so its viewer notices nothing of a tunnel.
func TestThePlayerPlaysThroughADip(t *testing.T) {
	b := watchChannel(t, dipTrace(), defaultWindow)
	b.watchUntil(dipStart + dipLength + 15*time.Second)
	if s := b.check(); s.Stalls > 0 || s.Skipped > 0 {
		t.Errorf("%d stalls of %.1f s, and %.1f s skipped; want none", s.Stalls, s.Stalled, s.Skipped)
	}
}

// The line carries a first visit's media right behind the engine, and nothing twice. Otherwise it would idle for
// several round trips, and the viewer would wait for that.
func TestAFirstVisitRequestsItsMediaWhileTheEngineLoads(t *testing.T) {
	slowStart := &trace{name: "slow start"}
	slowStart.add(6*time.Second, 200, 100*time.Millisecond) // so that a busy machine still runs main.js in time
	slowStart.add(time.Hour, 2000, 100*time.Millisecond)
	b := watchChannel(t, slowStart, defaultWindow)
	b.playOn(6)
	var requests []request
	must(t, json.Unmarshal([]byte(evaluate[string](b, "JSON.stringify(observer.requests())")), &requests))
	of := func(suffix string) []request {
		return slices.DeleteFunc(slices.Clone(requests), func(r request) bool { return !strings.HasSuffix(r.Path, suffix) })
	}
	engine := of("/hls.js")[0]
	pieces := slices.DeleteFunc(of(".m4s"), func(r request) bool { return r.Sent > engine.Last })
	if len(pieces) != 2 {
		t.Fatalf("want audio and video to be requested before the engine has come: %+v", requests)
	}
	// The page may ask the edge later why its start takes so long.
	if top := of("/tv/index.m3u8"); top[0].Sent > of("/main.js")[0].Last || len(top) > 1 && top[1].Sent < pieces[0].Sent {
		t.Errorf("want the multivariant playlist to be requested once, before main.js has come: %+v", top)
	}
	loaded := 0.0
	for _, piece := range pieces {
		loaded += sum(of(piece.Path), func(r request) float64 { return float64(r.Bytes) })
	}
	if whole := 2 * 1000 * float64(paddedVariants[0].bandwidth) / 8; math.Abs(loaded/whole-1) > 0.05 {
		t.Errorf("%.0f bytes of the first segments were loaded, want about %.0f: %+v", loaded, whole, requests)
	}
}

// The buffer for weak lines costs a viewer on a good one nothing.
func TestThePlayerStaysNearLiveOnASteadyLine(t *testing.T) {
	tier.In(t, tier.Timing)
	b := watchChannel(t, steadyTrace(), defaultWindow)
	b.playOn(15)
	s := b.check()
	if distance := median(s.distancesSince(0)); distance > nearLive {
		t.Errorf("the player is %.1f s behind, want at most %v", distance, nearLive)
	}
	tier.AtMost(t, "seconds behind the playlist's end", s.Behind/s.Played, 1.5)
}

// The playlist still has all that the viewer has missed, so they see it.
func TestThePlayerContinuesWhereItStoodAfterADeadLine(t *testing.T) {
	b := watchChannel(t, steadyTrace(), 3*time.Minute)
	b.playOn(6)
	before := b.seen()
	b.loseLine(outage)
	b.playOn(0.5)
	resumed := b.seen()
	b.playOn(5)
	s := b.check()
	// A player that loads the stream anew counts its position anew, so only its distance shows what it left out then.
	const tolerance = 1.5 // seconds by which the playlist that it has may be old
	want := median(before.distancesSince(before.Now-1)) + resumed.Stalled - before.Stalled
	if distance := slices.Max(s.distancesSince(resumed.Now)); distance < want-tolerance {
		t.Errorf("the player continues %.1f s behind, but stood %.1f s behind", distance, want)
	}
	if skipped := s.Skipped - resumed.Skipped; skipped > 0 {
		t.Errorf("%.1f s skipped after it had continued, want none", skipped)
	}
}

// The viewer's position has left the playlist while the line was dead. They miss only what it has lost.
func TestThePlayerContinuesAfterADeadLineThatOutlastsTheWindow(t *testing.T) {
	b := watchChannel(t, steadyTrace(), defaultWindow)
	b.playOn(6)
	b.loseLine(outage)
	b.playOn(0.5)
	resumed := b.seen()
	b.playOn(5)
	s := b.check()
	const margin = 6 // seconds: the three oldest segments may leave before the player has them
	if distance := slices.Max(s.distancesSince(resumed.Now)); distance < defaultWindow.Seconds()-margin {
		t.Errorf("the player continues %.1f s behind, though the playlist has %v", distance, defaultWindow)
	}
}

// A phone leaves its Wi-Fi, and all its connections are lost.
func TestThePlayerContinuesAtANewAddress(t *testing.T) {
	b := watchChannel(t, steadyTrace(), defaultWindow)
	b.playOn(6)
	before := b.seen()
	b.line.changeAddress()
	b.playOn(b.buffer() + 5)
	s := b.check()
	if s.Skipped > 0 {
		t.Errorf("%.1f s skipped, want none", s.Skipped)
	}
	// A player that loaded the stream anew at live would have lost the time for which it stood.
	const caughtUp = 1.5 // seconds that it may have gained since
	if stood, distance := s.Stalled-before.Stalled, slices.Max(s.distancesSince(before.Now)); distance < stood-caughtUp {
		t.Errorf("the player stood for %.1f s, but is at most %.1f s behind", stood, distance)
	}
}

// A viewer who opens their laptop again wants what is on now.
func TestThePlayerContinuesNearLiveAfterAnHoursSleep(t *testing.T) {
	b := watchChannel(t, steadyTrace(), defaultWindow, sleepScript)
	b.playOn(3)
	b.sleep(defaultRetention + 15*time.Second) // as after an hour, weir has no segment left that the tab knows
	if evaluate[float64](b, "performance.now()") < float64(time.Hour.Milliseconds()) {
		t.Fatal("the page's clock has not moved on")
	}
	b.playOn(8)
	s := b.check()
	if distance := median(s.distancesSince(s.Now - 3)); distance > nearLive {
		t.Errorf("the player is %.1f s behind, want at most %v", distance, nearLive)
	}
}

// A viewer who seeks on a weak line would rather see a coarse picture for a moment than wait for a fine one.
func TestASeekOnAWeakLineLoadsLittle(t *testing.T) {
	tier.In(t, tier.Timing)
	s := beginStory(t, defaultWindow)
	s.addVideo("movie", 4*time.Minute)
	weak := &trace{name: "weak"}
	weak.add(time.Minute, 2500, 100*time.Millisecond)
	b := s.watch(t, weak, "vod/movie")
	lowest := paddedVariants[0]
	b.awaitRateAbove(lowest.rate)

	b.seek(18 * time.Second)
	if !b.await("observer.seen.seek > 0", patience) {
		t.Fatalf("the player does not continue; the page shows %q", b.text())
	}
	after := b.check()
	t.Logf("the seek took %.1f s, %d requests and %d bytes", after.Seek, after.SeekRequests, after.SeekBytes)
	// That is a segment of the lowest variant, and three of audio. One of the next variant alone has 475 kB.
	const most = 460_000
	if after.SeekBytes == 0 || after.SeekBytes > most {
		t.Errorf("the seek has loaded %d bytes, want at most %d", after.SeekBytes, most)
	}
	tier.AtMost(t, "seconds for a seek", after.Seek, 2)
	b.awaitRateAbove(lowest.rate)
}

// beginStory starts weir for a test that runs beside the others.
func beginStory(t *testing.T, window time.Duration) *service {
	t.Helper()
	tier.Long(t)
	needTools(t)
	if errNoNetwork != nil {
		tier.Unsupported(t, errNoNetwork)
	}
	t.Parallel()
	return startService(t, window)
}

// watchChannel begins a story, and returns once weir's player shows a channel.
func watchChannel(t *testing.T, tr *trace, window time.Duration, scripts ...string) *browser {
	t.Helper()
	s := beginStory(t, window)
	s.broadcast(paddedLadder(t), s.pushOutput("tv"))
	s.awaitPast("tv", 10*time.Second)
	return s.watch(t, tr, "live/tv", scripts...)
}

// watch returns once weir's player shows a title. Its page runs the scripts first.
func (s *service) watch(t *testing.T, tr *trace, title string, scripts ...string) *browser {
	t.Helper()
	b := newBrowser(t, tr, s.certificate)
	for _, script := range scripts {
		b.addScript(script)
	}
	before := readProcessorTimes(t)
	t.Cleanup(func() { t.Log("the machine:", strainSince(t, before, b.line)) })
	b.open(s.embedded(title))
	if !b.awaitFirstFrame(patience) {
		t.Fatalf("no first frame; the page shows %q", b.text())
	}
	return b
}

// playOn waits until the video has played for so many seconds more. A pause of the browser counts as one look.
func (b *browser) playOn(seconds float64) {
	b.t.Helper()
	const looks = "observer.seen.samples.filter(sample => sample.playing).length"
	goal := evaluate[float64](b, looks) + 10*seconds
	if !b.await(fmt.Sprint(looks, " >= ", goal), patience) {
		b.t.Fatalf("the player does not continue; the page shows %q", b.text())
	}
}

// awaitRateAbove waits until the video on the screen has more than so many kbit/s.
func (b *browser) awaitRateAbove(rate int) {
	b.t.Helper()
	if !b.await(fmt.Sprint("observer.seen.samples.at(-1).rate > ", rate), patience) {
		b.t.Fatalf("the player stays at %d kbit/s", rate)
	}
}

// watchUntil waits until a time of the trace.
func (b *browser) watchUntil(elapsed time.Duration) {
	time.Sleep(time.Until(b.line.start().Add(elapsed)))
}

func (b *browser) loseLine(d time.Duration) {
	b.line.dead.Store(true)
	time.Sleep(d)
	b.line.dead.Store(false)
}

// sleep stops all processes of the browser for a time.
func (b *browser) sleep(d time.Duration) {
	b.t.Helper()
	group := -b.process.Process.Pid
	must(b.t, syscall.Kill(group, syscall.SIGSTOP))
	time.Sleep(d)
	must(b.t, syscall.Kill(group, syscall.SIGCONT))
}

// buffer returns the seconds that the player has loaded ahead.
func (b *browser) buffer() float64 {
	return evaluate[float64](b, "observer.seen.samples.at(-1).buffer")
}

func (b *browser) text() string { return evaluate[string](b, "document.body.innerText") }

// check returns what the viewer has seen, and fails the test if the page has blamed the channel.
func (b *browser) check() seen {
	b.t.Helper()
	s := b.seen()
	b.t.Logf("first frame %.1f s, %d stalls of %.1f s, %.1f s skipped, at last %.1f s behind",
		s.First, s.Stalls, s.Stalled, s.Skipped, s.Samples[len(s.Samples)-1].Behind)
	if s.OffAir {
		b.t.Error("the page said that the channel is not on air")
	}
	return s
}

// distancesSince returns how far the video was behind at each look at which it played.
func (s seen) distancesSince(at float64) (distances []float64) {
	for _, sample := range s.Samples {
		if sample.Playing && sample.At >= at {
			distances = append(distances, sample.Behind)
		}
	}
	return distances
}
