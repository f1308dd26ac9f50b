package origin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/web"
)

// follows lets the target duration change, as it has to where an encoder's segments turn out
// longer than it told.
func (s *show) follows() {
	for _, x := range s.readers {
		x.rules.Follows = true
	}
}

// target is the target duration that a rendition states now, in seconds.
func (r *rig) target(name string) int {
	r.Helper()
	return r.media(name).TargetDuration
}

// A film's key frames lie farther apart than those of its titles, so that segments are longer
// than the first ones were: viewers see all of them.
func TestTheTargetDurationRisesWithTheSegmentThatNeedsIt(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		r.retargets = true
		r.put("x0.ts", "0")
		r.put("lo.m3u8", list(0, "x0.ts"))
		r.put("index.m3u8", list(0, "x0.ts"))
		r.put("x1.ts", "1")
		r.put("index.m3u8", list(0, "x0.ts", "x1.ts:5.2"))
		r.put("x2.ts", "2")
		r.put("index.m3u8", list(0, "x0.ts", "x1.ts:5.2", "x2.ts"))
		r.is("shown", r.shown("main"), "0 1 2")
		// "All Media Playlists [...] MUST have the same Target Duration" (HLSbis 6.2.4).
		if a, b := r.target("main"), r.target("lo"); a != 5 || b != 5 {
			t.Errorf("the target durations are %d and %d", a, b)
		}
		r.logged("channel=c", "target_duration", "file=x1.ts", "level=WARN")
		if n := r.metric("weir_origin_segments_too_long_total", "c", "raised"); n != 1 {
			t.Errorf("%v too long segments were counted", n)
		}
	})
}

// One segment with all that was missed during a pause raises the target duration for as long as
// it is listed; an encoder that makes such segments again and again raises it for good, and one
// that is started again with shorter ones is believed as well.
func TestTheTargetDurationFallsWhenNothingNeedsIt(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		r.retargets = true
		n := 0
		push := func(many int, each string) {
			t.Helper()
			for range many {
				r.put(fmt.Sprintf("x%d.ts", n), fmt.Sprint(n))
				r.put("index.m3u8", list(n, fmt.Sprintf("x%d.ts:%s", n, each)))
				n++
				time.Sleep(2 * time.Second)
			}
		}
		push(3, "2")
		push(1, "7")
		if got := r.target("main"); got != 7 {
			t.Errorf("beside a segment of 7 s it is %d", got)
		}
		push(20, "2")
		if got := r.target("main"); got != 2 {
			t.Errorf("after the only segment of 7 s left it is %d", got)
		}
		push(2, "7")
		push(20, "2")
		if got := r.target("main"); got != 7 {
			t.Errorf("of an encoder that makes such segments again and again it is %d", got)
		}
		push(320, "2")
		if got := r.target("main"); got != 2 {
			t.Errorf("ten minutes after the last of them it is %d", got)
		}
		push(2, "7")
		n = 0
		r.put("x0.ts", "anew")
		r.put("index.m3u8", list(0, "x0.ts"))
		n++
		push(20, "2")
		if got := r.target("main"); got != 2 {
			t.Errorf("after the encoder was started again with short segments it is %d", got)
		}
	})
}

// A rendition that comes back within the window lists what it had before. The target duration does
// not fall below that while it is away.
func TestTheTargetDurationFitsARenditionThatComesBack(t *testing.T) {
	underClock(t, Options{Defaults: Channel{Window: 5 * time.Minute}}, func(r *rig) {
		r.retargets = true
		n := 0
		push := func(many int, each string, names ...string) {
			t.Helper()
			for range many {
				for _, name := range names {
					r.put(fmt.Sprintf("%s%d.ts", name, n), fmt.Sprint(n))
					r.put(name+".m3u8", list(n, fmt.Sprintf("%s%d.ts:%s", name, n, each)))
				}
				n++
				time.Sleep(2 * time.Second)
			}
		}
		push(3, "2", "hi", "lo")
		push(1, "12", "lo")
		push(50, "2", "hi")
		if status := r.get("/live/c/lo/index.m3u8").status; status != 410 {
			t.Errorf("the rendition that went is %d", status)
		}
		push(3, "2", "hi", "lo")
		if a, b := r.target("hi"), r.target("lo"); a != 12 || b != 12 {
			t.Errorf("beside a segment of 12 s the target durations are %d and %d", a, b)
		}
	})
}

// The operator's target duration holds where segments can be cut to it; where they cannot, no
// picture is lost for it.
func TestAConfiguredTargetDurationLosesNoPicture(t *testing.T) {
	underClock(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second}}, func(r *rig) {
		r.retargets = true
		r.put("x0.ts", "0")
		r.put("x1.ts", "1")
		r.put("index.m3u8", list(0, "x0.ts", "x1.ts:8.4"))
		r.is("shown", r.shown("main"), "0 1")
		if got := r.target("main"); got != 8 {
			t.Errorf("the target duration is %d", got)
		}
	})
}

// What the operator configured since holds after a restart, though another target duration was
// published before it: a greater one at once, a lesser one as soon as what is listed allows it.
func TestAConfiguredTargetDurationHoldsAfterARestart(t *testing.T) {
	tier.Long(t)
	f := func(before, after time.Duration, atOnce, later int) {
		t.Helper()
		onDisk(t, 81, Options{Defaults: Channel{TargetDuration: before}}, func(m *machine) {
			e := m.encoder(bench.EncoderOptions{Continuous: true})
			m.run(e, 8)
			m.halt()
			m.opts.Defaults.TargetDuration = after
			m.again()
			m.retargets = true
			if got := m.target("180p"); got != atOnce {
				t.Errorf("from %v to %v: at once it is %d, want %d", before, after, got, atOnce)
			}
			m.run(e, 25)
			if got := m.target("180p"); got != later {
				t.Errorf("from %v to %v: later it is %d, want %d", before, after, got, later)
			}
		})
	}
	f(2*time.Second, 6*time.Second, 6, 6)
	f(6*time.Second, 2*time.Second, 6, 2)
	f(0, 4*time.Second, 4, 4)
}

// Chromium's own player reloads once in a target duration and goes on with the last three
// segments that it finds: after segments of ten seconds it must not be given five short ones at
// a time. They come as one, without a picture less.
func TestShortSegmentsAreGatheredBesideLongOnes(t *testing.T) {
	inBoth(t, Options{}, func(s *show, e *encoder) {
		s.follows()
		step := func(units int) {
			c := e.Cut(units)
			e.push(c)
			for i, name := range []string{"hi", "lo"} {
				s.long[name] += string(e.Bytes(i, c))
			}
			e.tell(c)
			s.pass(time.Duration(units) * bench.Unit)
		}
		for range 3 {
			step(5) // 2 s
		}
		for range 3 {
			step(25) // 10 s
		}
		from := s.media("hi").MediaSequence + uint64(len(s.media("hi").Segments))
		for range 15 {
			step(5)
		}
		m := s.media("hi")
		var total time.Duration
		for i, x := range m.Segments {
			if m.MediaSequence+uint64(i) < from {
				continue
			}
			if total += x.Duration; x.Duration < 5*time.Second || x.Gap || x.Discontinuity {
				t.Errorf("%s lasts %v, gap %v, discontinuity %v", x.URI, x.Duration, x.Gap, x.Discontinuity)
			}
		}
		if total < 20*time.Second {
			t.Errorf("only %v of the short segments are listed", total)
		}
		if n := s.metric("weir_origin_segments_gathered_total", "c"); n != 30 {
			t.Errorf("%v segments were gathered", n)
		}
		s.counted(nil, 0)
		if strings.Contains(s.log.String(), "level=ERROR") {
			t.Error(s.log.String())
		}
	})
}

// The last words of an encoder wait for nobody.
func TestWhatIsGatheredIsPublishedAtTheEnd(t *testing.T) {
	inBoth(t, Options{Defaults: Channel{EndWithEncoder: true}}, func(s *show, e *encoder) {
		s.follows()
		for _, units := range []int{25, 25, 25, 5} {
			c := e.Cut(units)
			e.push(c)
			e.tell(c)
			s.pass(time.Duration(units) * bench.Unit)
		}
		if n := len(s.media("hi").Segments); n != 3 {
			t.Errorf("%d segments are listed while more may come", n)
		}
		e.ok(e.End(e.ctx))
		s.pass(time.Second)
		if m := s.media("hi"); len(m.Segments) != 4 || !m.EndList {
			t.Errorf("%d segments, ended %v", len(m.Segments), m.EndList)
		}
	})
}

// Where the operator lowers the target duration, segments are cut to it after a restart, as soon as
// the longer ones that are listed allow it.
func TestALowerTargetDurationCutsWhatALongerOneLetPass(t *testing.T) {
	tier.Long(t)
	for _, before := range []int{6, 10} {
		onDisk(t, 83, Options{Defaults: Channel{TargetDuration: time.Duration(before) * time.Second}}, func(m *machine) {
			ingest := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				return m.o.Ingest().Serve(ctx, req)
			})
			feed, err := bench.NewFeed(bench.FeedOptions{Ingest: ingest, Channel: "c", TS: true, Units: before * 5 / 2, Rungs: []bench.Rung{{Path: "hi", Source: "hi"}}})
			if err != nil {
				t.Fatal(err)
			}
			run := func(n int) {
				t.Helper()
				for range n {
					if err := feed.Step(t.Context()); err != nil {
						t.Error(err)
					}
					time.Sleep(time.Duration(before) * time.Second)
					m.media("hi")
				}
			}
			run(8)
			m.halt()
			m.opts.Defaults.TargetDuration = 2 * time.Second
			m.again()
			m.retargets = true
			run(20)
			if got := m.target("hi"); got != 2 {
				t.Errorf("from %d s it is %d s", before, got)
			}
		})
	}
}

// One segment without key frames to cut at raises the operator's target duration while it is listed.
// Those behind it, which can be cut, do not keep it up.
func TestAConfiguredTargetDurationHoldsAgainAfterASegmentThatCannotBeCut(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	clip := ffmpeg(t, append(lavfi(72), "-f", "hls", "-hls_time", "4", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	underClock(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second, Window: 12 * time.Second}}, func(r *rig) {
		r.retargets = true
		for i := range 18 {
			body, dur := read(t, clip, fmt.Sprintf("x%d.ts", i)), "4.000000"
			if i == 2 {
				body, dur = "no media", "8.400000"
			}
			r.put(fmt.Sprintf("x%d.ts", i), body)
			r.put("index.m3u8", list(i, fmt.Sprintf("x%d.ts:%s", i, dur)))
			if got, want := r.target("main"), map[int]int{1: 2, 2: 8, 17: 2}[i]; want != 0 && got != want {
				t.Errorf("after segment %d it is %d, want %d", i, got, want)
			}
			time.Sleep(4 * time.Second)
		}
	})
}
