package evening

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
)

var (
	weir     = flag.String("weir", "", "the program; without it there is no evening")
	length   = flag.Duration("for", 3*time.Minute, "how long the evening lasts")
	channels = flag.Int("channels", 60, "how many channels the partner has")
	viewers  = flag.Int("viewers", 120, "how many subscribers watch")
	memory   = flag.String("memory", "", "half, or a size such as 512MiB: weir gets too little, and then less load")
)

// No subscriber of a small service notices anything, and its operator has set nothing.
func TestAnEvening(t *testing.T) {
	if *weir == "" {
		return // it needs an idle machine, so only make evening runs it
	}
	tier.Need(t, "ffmpeg")
	if *length < time.Minute || *channels < 1 {
		t.Fatal("an evening needs a minute and a channel")
	}
	if *memory != "" {
		tightEvening(t)
	} else {
		ordinaryEvening(t)
	}
}

// flaky is the channel whose source drops out. It has viewers of its own, and the others do not zap to it.
const flaky = "flaky"

// An ordinary is an evening on a machine that is large enough.
type ordinary struct {
	*service
	recorded time.Time   // since when all channels with a DVR have media
	outage   atomic.Bool // weir status may name flaky
}

func ordinaryEvening(t *testing.T) {
	e := &ordinary{service: startService(t)}
	apps := make([]*app, *viewers)
	for i := range apps {
		apps[i] = e.subscribe(fmt.Sprint("viewer", i))
	}
	loyal := map[string]*app{"index.m3u8": e.subscribe("loyal-hls"), "index.ts": e.subscribe("loyal-ts")}
	curious, trailer := e.subscribe("curious"), e.makeTrailer()
	e.addEPG()
	e.addMovie()
	e.openRecorded()

	e.say("%d subscribers watch %d channels for %v", *viewers, *channels, *length)
	e.tasks.Go(func() { e.monitor(func(p string) bool { return e.outage.Load() && strings.Contains(p, flaky) }) })
	for i, a := range apps {
		e.tasks.Go(func() { e.zap(a, i) })
	}
	var events sync.WaitGroup
	events.Go(func() { e.dropOut(loyal) })
	events.Go(func() { e.addTrailer(trailer, curious) })
	time.Sleep(*length)
	events.Wait()
	if now := e.status(); now.Viewers < *viewers/2 || now.Videos != 2 {
		e.fail("weir status counts %d viewers and %d videos, of %d and 2", now.Viewers, now.Videos, *viewers)
	}
	e.report()
	for _, r := range resources {
		if *length >= longRun && !r.levelsOff(e.samples) {
			e.fail("%s: the last quarter is more than a tenth above the third", r.name)
		}
	}
}

// openRecorded starts the channels that have a DVR, and waits until they have a past.
func (e *ordinary) openRecorded() {
	names := []string{flaky}
	for i := 0; i < *channels; i += dvrEvery {
		names = append(names, channel(i))
	}
	for _, name := range names {
		e.record(name)
	}
	e.await("the channels with a DVR are on air", time.Minute, func() bool {
		for _, name := range names {
			if c, err := e.API.Channel(e.ctx, name); err != nil || c.State != api.Live {
				return false
			}
		}
		return true
	})
	e.recorded = time.Now()
	time.Sleep(3 * segment)
}

// zap is the evening of the nth subscriber.
func (e *ordinary) zap(a *app, n int) {
	dice := rand.New(rand.NewPCG(1, uint64(n)))
	backoff.Sleep(e.ctx, between(dice, 0, 20*time.Second))
	for i := 0; e.ctx.Err() == nil; i++ {
		if i%20 == 0 {
			last := channel(*channels - 1)
			e.browse(a, "/playlist.m3u", "/live/"+last+"/")
			e.browse(a, "/guide.xml", "Show on "+last)
		}
		v := a.watch(e.ctx, e.choose(dice, n%2 == 0))
		e.count(v)
		if v.err != nil {
			backoff.Sleep(e.ctx, 2*time.Second)
		}
	}
}

// browse loads a document of the catalogue, which must have a text.
func (e *ordinary) browse(a *app, path, want string) {
	ctx, cancel := context.WithTimeout(e.t.Context(), startWithin)
	defer cancel()
	began := time.Now()
	text, _, err := a.read(ctx, a.link+path)
	if err == nil && !bytes.Contains(text, []byte(want)) {
		err = fmt.Errorf("it lacks %q", want)
	}
	p := plan{kind: "lists and EPG", path: path}
	e.count(viewing{plan: p, start: time.Since(began), bytes: int64(len(text)), err: err})
}

func between(dice *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(dice.Float64()*float64(most-least))
}

// choose returns what a subscriber does next. Their app plays HLS, or else MPEG-TS and files.
func (e *ordinary) choose(dice *rand.Rand, hls bool) plan {
	format, file := "MPEG-TS", "index.ts"
	if hls {
		format, file = "HLS", "index.m3u8"
	}
	var p plan
	longestPause := min(*length/4, 90*time.Second)
	switch choice := dice.IntN(10); {
	case choice < 6:
		p.kind, p.path = "live, "+format, "/live/"+channel(dice.IntN(*channels))+"/"+file
		longestPause = 10 * time.Second // it stays within the window
	case choice < 8:
		name := channel(dice.IntN(*channels) / dvrEvery * dvrEvery)
		from := time.Now().Add(-between(dice, 3*segment, min(time.Since(e.recorded), dvr/2)))
		p.kind, p.path = "catch-up, "+format, "/live/"+name+"/@"+from.UTC().Format("20060102T150405Z")+"/"+file
		p.from = from
	case hls:
		p = plan{kind: "video, HLS", path: "/vod/movie/index.m3u8", length: movieLength, seek: 0.8 * dice.Float64()}
	default:
		p = plan{kind: "video, file", path: "/vod/movie/video.mp4", seek: 0.8 * dice.Float64()}
	}
	if dice.IntN(2) == 0 { // they zap or seek on
		p.stay = between(dice, time.Second, 5*time.Second)
		return p
	}
	p.stay = between(dice, 15*time.Second, min(*length/3, 4*time.Minute))
	if dice.IntN(2) == 0 {
		p.pause = between(dice, 3*time.Second, longestPause)
	}
	return p
}

// dropOut takes a source away for a while. weir status must say so for no longer than is true, and the channel's
// viewers, whose apps are by file name, must get it back.
func (e *ordinary) dropOut(loyal map[string]*app) {
	watch := func(stay time.Duration, took func(viewing)) {
		var all sync.WaitGroup
		for file, a := range loyal {
			p := plan{kind: "around the dropout", path: "/live/" + flaky + "/" + file, stay: stay}
			all.Go(func() { took(a.watch(e.ctx, p)) })
		}
		all.Wait()
	}
	watch(*length/6, e.count)
	e.say("the source of %s drops out", flaky)
	e.outage.Store(true)
	e.partner.drop("/" + flaky + ".ts")
	watch(time.Minute, func(v viewing) {
		if v.err == nil {
			e.fail("%s: the viewer has not noticed the dropout", v.path)
		}
	})
	e.await("weir status names the channel", 30*time.Second, func() bool { return e.status().about(flaky) > 0 })
	time.Sleep(10 * time.Second)
	e.partner.drop("")
	e.say("the source is back")
	e.await("the channel plays again", time.Minute, func() bool {
		var failed atomic.Bool
		watch(3*segment, func(v viewing) { failed.CompareAndSwap(false, v.err != nil) })
		return !failed.Load()
	})
	watch(*length/6, e.count)
	e.await("weir status no longer names it", 2*time.Minute, func() bool { return e.status().about(flaky) == 0 })
	time.Sleep(sampleEvery) // the monitor may have an older status
	e.outage.Store(false)
}

// addTrailer has weir encode a video while the others watch, and plays that.
func (e *ordinary) addTrailer(file string, a *app) {
	time.Sleep(*length / 4)
	e.say("a video is added")
	if err := run(e.Command("vod", "add", file, "trailer", "--no-wait")); err != nil {
		e.fail("%v", err)
		return
	}
	ended := e.await("its job has ended", 5*time.Minute, func() bool {
		job, err := e.API.Job(e.ctx, "trailer")
		return err == nil && job.State.Ended()
	})
	if ended {
		p := plan{kind: "the new video", path: "/vod/trailer/index.m3u8", length: trailerLength, stay: time.Minute}
		e.count(a.watch(e.ctx, p))
	}
}
