package origin

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/packager"
	"weir/playlist"
)

// twoOrigins runs f with two origins under one fake clock. The first has generation 1 of channel c, and one viewer
// watches both.
func twoOrigins(t *testing.T, f func(a, b *rig)) {
	t.Helper()
	underClock(t, Options{}, func(a *rig) {
		b := newRig(a.T, Options{})
		b.books = a.books
		ran := make(chan struct{})
		go func() { defer close(ran); _ = b.o.Run(a.Context()) }()
		a.Cleanup(func() { <-ran; b.close() })
		a.place(1, nil)
		f(a, b)
	})
}

func (r *rig) place(generation uint64, from []byte) {
	r.Helper()
	if err := r.o.Moves().Continue("c", generation, from); err != nil {
		r.Fatal(err)
	}
}

// drained yields channel c, and returns its final checkpoint.
func (r *rig) drained() []byte {
	r.o.Moves().Yield("c")
	return r.o.Moves().Checkpoint("c")
}

// deliver has a new encoder push n segments of rendition v, whose names and bytes begin with prefix.
func (r *rig) deliver(prefix string, n int) {
	for i := range n {
		time.Sleep(2 * time.Second)
		r.put(fmt.Sprintf("v/%s%d.ts", prefix, i), fmt.Sprint(prefix, i))
		r.put("v/index.m3u8", window(prefix, i+1))
	}
	time.Sleep(time.Second)
}

// A fleet may place thousands of channels that nobody watches. They cost little until their encoders deliver.
func TestAPlacedChannelRestsUntilItsEncoderDelivers(t *testing.T) {
	twoOrigins(t, func(a, _ *rig) {
		f := func(rests bool) {
			t.Helper()
			described, empty := a.o.Outline()
			if empty["c"] != rests || len(described)+len(empty) != 1 {
				t.Errorf("the outline has %v and %v", described, empty)
			}
			if a.o.channel("c").needsTick(time.Unix(0, 0)) == rests { // nothing is due that early
				t.Errorf("it needs each tick: %v", rests)
			}
		}
		f(true)
		a.deliver("a", 3)
		f(false)
	})
}

// A channel on demand exists only while it is used. Its viewers get numbers above those of the origin that has died.
func TestADeferredChannelStartsInItsGenerationAndGoesWhenUnused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC))) // numbers come from the clock
		a, b := newRig(t, Options{}), newRig(t, Options{})
		for _, r := range []*rig{a, b} {
			ran := make(chan struct{})
			go func() { defer close(ran); _ = r.o.Run(t.Context()) }()
			t.Cleanup(func() { <-ran; r.close() })
		}
		a.place(1, nil)
		a.deliver("a", 3)
		was := a.media("v")
		b.o.Moves().Defer("c", 2)
		for _, prefix := range []string{"b", "c"} {
			if n := b.o.StreamCount(); n != 0 {
				t.Fatalf("the origin has %d channels", n)
			}
			b.deliver(prefix, 3)
			is, list := b.media("v"), b.get("/live/c/v/index.m3u8")
			if got := list.header.Get(directory.GenerationField); got != "2" || is.MediaSequence < was.Next() {
				t.Errorf("generation %q begins at %d, after %d", got, is.MediaSequence, was.Next())
			}
			if starts := b.o.Moves().Starts(); len(starts) != 1 || <-starts != "c" {
				t.Error("the fleet does not learn of its start")
			}
			was = is
			b.o.Moves().Defer("c", 2) // as each sweep does
			b.o.Rest("c", "")
			time.Sleep(packager.IdleFor - time.Minute)
			if b.o.Moves().Checkpoint("c") == nil {
				t.Error("it is gone while players may know its numbers")
			}
			time.Sleep(2 * time.Minute)
		}

		if err := b.o.End("c"); err != nil {
			t.Fatal(err)
		}
		b.o.Moves().Defer("c", 2)
		time.Sleep(packager.IdleFor + time.Minute)
		if b.o.Moves().Checkpoint("c") == nil {
			t.Error("its next origin would not know that it has ended")
		}

		b.o.Moves().Defer("other", 2)
		b.o.Moves().Yield("other")
		if err := b.o.End("other"); !errors.Is(err, ErrNoChannel) {
			t.Errorf("a yielded channel starts: %v", err)
		}
	})
}

// An operator may end a channel on demand that nobody has watched.
func TestAChannelThatHasPublishedNothingStaysEndedAfterAMove(t *testing.T) {
	twoOrigins(t, func(a, b *rig) {
		time.Sleep(time.Second)
		if err := a.o.End("c"); err != nil {
			t.Fatal(err)
		}
		b.place(2, a.drained())
		if s, err := b.o.Stream("c"); err != nil || s.State != StateEnded {
			t.Errorf("at its next origin it is %v: %v", s.State, err)
		}
	})
}

// moved fails unless a is the refusal of a channel that moves.
func (r *rig) moved(a answer, generation string) {
	r.Helper()
	if a.status != 503 || a.header.Get("Retry-After") != "1" || a.header.Get(directory.GenerationField) != generation || !strings.Contains(a.body, reasonMoved) {
		r.Errorf("%d %v %s", a.status, a.header, a.body)
	}
}

// later returns the response to a request that begins now.
func (r *rig) later(path string) <-chan answer {
	got := make(chan answer, 1)
	go func() { got <- r.get(path) }()
	synctest.Wait()
	return got
}

func TestADrainedChannelGoesOnWithTheNextNumbers(t *testing.T) {
	tier.LongIfRaced(t)
	twoOrigins(t, func(a, b *rig) {
		a.deliver("a", 3)
		was := a.media("v")
		blocked := a.later(fmt.Sprint("/live/c/v/index.m3u8?_HLS_msn=", was.Next()))
		b.place(2, a.drained())
		a.moved(<-blocked, "1")
		a.moved(a.get("/live/c/index.m3u8"), "1")
		a.refused("/ingest/c/v/a3.ts", "a3", 503)
		for _, file := range []string{"index.m3u8", "v/index.m3u8", "v/iframes.m3u8"} {
			b.moved(b.get("/live/c/"+file), "2")
		}
		waiting := b.later("/live/c/v/index.m3u8")
		b.deliver("b", 2)
		if got := <-waiting; got.status != 200 || got.header.Get(directory.GenerationField) != "2" {
			t.Errorf("%+v", got)
		}
		b.place(2, nil)
		b.is("the window", b.shown("v"), "b0 b1")
		if is := b.media("v"); is.MediaSequence != was.Next() || is.DiscontinuitySequence != was.DiscontinuitySequence+1 {
			t.Errorf("%d and %d follow %d and %d", is.MediaSequence, is.DiscontinuitySequence, was.Next(), was.DiscontinuitySequence)
		}
		if err := b.o.Moves().Continue("c", 1, nil); err == nil || errors.Is(err, ErrCheckpoint) {
			t.Errorf("an earlier generation: %v", err)
		}

		time.Sleep(20 * time.Second)
		a.is("a segment of the former origin", a.get("/live/c/v/"+was.Segments[2].URI).body, "a2")
		if log := a.log.String(); strings.Contains(log, "stalled") || a.metric("weir_origin_last_publish_timestamp_seconds", "c") != 0 || b.metric("weir_origin_last_publish_timestamp_seconds", "c") == 0 {
			t.Errorf("the former origin raises an alarm:\n%s", log)
		}
		time.Sleep(packager.IdleFor + time.Minute)
		if a.o.StreamCount() != 0 || b.o.Moves().Checkpoint("c") == nil {
			t.Error("a yielded channel has to expire, and a placed one to stay")
		}
	})
}

func TestAChannelFromBeforeTheFleetGoesOnAndCanMove(t *testing.T) {
	twoOrigins(t, func(b, a *rig) { // the second has no channel yet
		b.drained()
		a.deliver("a", 3)
		a.place(1, nil)
		a.is("the window", a.shown("v"), "a0 a1 a2")
		was := a.media("v")
		if a.o.Moves().Checkpoint("c") == nil {
			t.Error("the channel has no checkpoint")
		}
		b.place(2, a.drained())
		b.deliver("b", 1)
		if is := b.media("v"); is.MediaSequence != was.Next() {
			t.Errorf("%d follows %d", is.MediaSequence, was.Next())
		}
	})
}

func TestAChannelStartsWithoutAGoodCheckpoint(t *testing.T) {
	for name, spoil := range map[string]func([]byte) []byte{
		"none": func([]byte) []byte { return nil },
		"cut":  func(p []byte) []byte { return p[:len(p)-3] },
		"text": func([]byte) []byte { return []byte("{}") },
	} {
		t.Run(name, func(t *testing.T) {
			twoOrigins(t, func(a, b *rig) {
				a.deliver("a", 3)
				was := a.media("v")
				if err := b.o.Moves().Continue("c", 2, spoil(a.drained())); errors.Is(err, ErrCheckpoint) != (name != "none") {
					t.Errorf("the error is %v", err)
				}
				b.deliver("b", 1)
				if is := b.media("v"); is.MediaSequence < was.Next() || is.DiscontinuitySequence != was.DiscontinuitySequence+1 {
					t.Errorf("%d and %d follow %d and %d", is.MediaSequence, is.DiscontinuitySequence, was.Next(), was.DiscontinuitySequence)
				}
			})
		})
	}
}

// The second origin publishes before it has stored a checkpoint of its own.
func TestAChannelMovesTwiceByOneCheckpoint(t *testing.T) {
	twoOrigins(t, func(a, b *rig) {
		a.deliver("a", 3)
		b.place(2, a.drained())
		passed := b.o.Moves().Checkpoint("c")
		b.deliver("b", 3)
		was := b.media("v")
		a.place(3, passed)
		a.deliver("c", 1)
		if is := a.media("v"); is.MediaSequence < was.Next() || is.DiscontinuitySequence != was.DiscontinuitySequence+1 || a.shown("v") != "c0" {
			t.Errorf("%d and %d follow %d and %d", is.MediaSequence, is.DiscontinuitySequence, was.Next(), was.DiscontinuitySequence)
		}
	})
}

func TestWhatOperatorsHaveSetMovesWithTheChannel(t *testing.T) {
	twoOrigins(t, func(a, b *rig) {
		a.put("v/long.ts", "long")
		a.put("v/index.m3u8", strings.Replace(list(0, "long.ts:4"), "DURATION:2", "DURATION:4", 1))
		time.Sleep(2 * time.Second)
		if _, _, err := a.o.AddDateRange("c", playlist.DateRange{ID: "news", Start: time.Now().Add(time.Hour)}); err != nil {
			t.Fatal(err)
		}
		if err := a.o.End("c"); err != nil {
			t.Fatal(err)
		}
		b.place(2, a.drained())
		if err := a.o.BeforeBody(&web.Request{Method: "PUT", Path: "/ingest/c/v/b0.ts"}); err != nil {
			t.Errorf("the former origin refuses what the fleet would pass on: %v", err)
		}
		b.refused("/ingest/c/v/b0.ts", "b0", 409)
		if err := b.o.Resume("c"); err != nil {
			t.Fatal(err)
		}
		b.deliver("b", 1)
		if m := b.media("v"); m.TargetDuration != 4 || !strings.Contains(b.get("/live/c/v/index.m3u8").body, `ID="news"`) {
			t.Errorf("the playlist is\n%s", b.get("/live/c/v/index.m3u8").body)
		}
		if err := b.o.Remove("c"); err != nil {
			t.Fatal(err)
		}
		if b.get("/live/c/v/index.m3u8").status != 410 || b.o.Moves().Checkpoint("c") != nil || !errors.Is(b.o.Moves().Continue("c", 3, nil), ErrRemoved) {
			t.Error("a removed channel goes on")
		}
	})
}

// FFmpeg pushes an init segment once. Its renditions come one after the other.
func TestALowLatencyEncoderPushesOnThroughAMove(t *testing.T) {
	twoOrigins(t, func(a, b *rig) {
		hi, lo := a.chunker("hi", "hi"), a.chunker("lo", "lo")
		hi.init()
		lo.init()
		both := func() {
			x, y := hi.open(), lo.open()
			for range 5 {
				hi.chunk(x)
				y.send(lo.src.MP4(lo.clock, 1))
				lo.clock += bench.Unit
			}
			hi.close(x, 5)
			lo.close(y, 5)
		}
		for range 4 {
			both()
		}
		was := a.media("hi")
		hinted := a.later("/live/c/hi/" + was.Hints[0].URI)
		from := a.drained()
		a.moved(<-hinted, "1")
		if len(from) > 2000 {
			t.Errorf("the checkpoint has %d bytes", len(from))
		}
		b.place(2, from)
		hi.r, lo.r = b, b
		for range 4 {
			both()
		}
		is, other := b.media("hi"), b.media("lo")
		if is.PartTarget != was.PartTarget || is.MediaSequence != was.Next()+19 || other.MediaSequence != is.MediaSequence || len(is.Segments) != 5 || len(is.Segments[4].Parts) != 5 ||
			!is.Segments[0].Gap || is.DiscontinuitySequence != was.DiscontinuitySequence || !is.Segments[1].Discontinuity || !strings.HasSuffix(is.Segments[0].URI, ".m4s") {
			t.Errorf("%s\nfollows segment %d", b.get("/live/c/hi/index.m3u8").body, was.Next())
		}
	})
}

func TestAYieldEndsAnEndlessUpload(t *testing.T) {
	twoOrigins(t, func(a, _ *rig) {
		e := a.caster("Streams(v.cmfv)", "lo")
		f := e.open()
		e.cast(15, f)
		a.media("v")
		a.o.Moves().Yield("c")
		e.cast(2, f)
		select {
		case err := <-f.done:
			if web.StatusOf(err) != 503 {
				t.Errorf("it ends with %v", err)
			}
		default:
			t.Error("it goes on")
		}
	})
}

func TestThePreferredEncoderStaysAfterAMove(t *testing.T) {
	twoOrigins(t, func(a, b *rig) {
		push := func(r *rig, from, to int) {
			for i := from; i < to; i++ {
				time.Sleep(2 * time.Second)
				for _, encoder := range []string{"x", "y"} {
					for _, file := range [][2]string{{fmt.Sprint("s", i, ".ts"), fmt.Sprint(encoder, i)}, {"index.m3u8", window("s", i+1)}} {
						if _, err := r.send("PUT", "/ingest/c@"+encoder+"/v/"+file[0], bytes.NewBufferString(file[1])); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
		}
		push(a, 0, 4)
		if err := a.o.Switch("c", "y"); err != nil {
			t.Fatal(err)
		}
		push(a, 4, 7)
		a.media("v")
		b.place(2, a.drained())
		push(b, 7, 14)
		if got := b.shown("v"); strings.ContainsAny(got, "x|-") || !strings.HasSuffix(got, "y13") {
			t.Errorf("the window is %q", got)
		}
	})
}

func TestAnOnDemandChannelMovesWhileItRests(t *testing.T) {
	twoOrigins(t, func(a, b *rig) {
		a.deliver("a", 3)
		a.media("v")
		a.o.Rest("c", "")
		time.Sleep(time.Minute)
		b.place(2, a.o.Moves().Checkpoint("c"))
		for _, prefix := range []string{"b", "c"} {
			b.o.Rest("c", "")
			time.Sleep(2 * time.Minute)
			opened := time.Now()
			b.deliver(prefix, 2)
			if !b.o.PublishedSince("c", opened) {
				t.Error("viewers still wait")
			}
			b.is("the window", b.shown("v"), prefix+"0 "+prefix+"1")
		}
		if log := b.log.String(); strings.Contains(log, "stalled") {
			t.Error(log)
		}
	})
}

// FFmpeg stops for good at a 204, and skips a 404. So around a move, edges are told to take a slot to the new origin.
func TestASlotFollowsAMove(t *testing.T) {
	twoOrigins(t, func(a, b *rig) {
		hi := a.chunker("hi", "hi")
		hi.init()
		for range 4 {
			x := hi.open()
			for range 5 {
				hi.chunk(x)
			}
			hi.close(x, 5)
		}
		text := a.get("/live/c/simple.mpd").body
		m := regexp.MustCompile(`media="([^"]*slot-\d+-(\d+)-)`).FindStringSubmatch(text)
		if m == nil {
			t.Fatal(text)
		}
		each, _ := strconv.ParseInt(m[2], 10, 64)
		slot := fmt.Sprintf("/live/c/%s%d.m4s", m[1], time.Now().Unix()/each+2)
		held := a.later(slot)
		b.place(2, a.drained())
		a.moved(<-held, "1")
		a.moved(a.get(slot), "1")
		b.moved(b.get(slot), "2")
	})
}
