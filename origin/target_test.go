package origin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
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
// than the first ones were: viewers see all of them, and one rise has room for the next too.
func TestTheTargetDurationRisesWithTheSegmentThatNeedsIt(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		r.retargets = true
		r.put("x0.ts", "0")
		r.put("lo.m3u8", list(0, "x0.ts"))
		r.put("index.m3u8", list(0, "x0.ts"))
		r.put("x1.ts", "1")
		r.put("index.m3u8", list(0, "x0.ts", "x1.ts:5.2"))
		r.put("x2.ts", "2")
		r.put("index.m3u8", list(0, "x0.ts", "x1.ts:5.2", "x2.ts:7"))
		r.is("shown", r.shown("main"), "0 1 2")
		// "All Media Playlists [...] MUST have the same Target Duration" (HLSbis 6.2.4).
		if a, b := r.target("main"), r.target("lo"); a != 8 || b != 8 {
			t.Errorf("the target durations are %d and %d", a, b)
		}
		r.logged("channel=c", "channels.*.target_duration", "Apple", "file=x1.ts", "level=WARN")
		if n := r.metric("weir_origin_segments_too_long_total", "c", "raised"); n != 1 {
			t.Errorf("%v too long segments were counted", n)
		}
	})
}

// A plainEncoder pushes segments that cannot be split, as one encoder under a name such as "@a", or without one.
type plainEncoder struct {
	r       *rig
	encoder string
	n       int
}

// push pushes so many segments of so many seconds, in real time.
func (p *plainEncoder) push(many, seconds int, header ...string) {
	p.r.Helper()
	for range many {
		name := fmt.Sprintf("x%d.ts", p.n)
		for _, file := range [][2]string{{name, fmt.Sprint(p.encoder, time.Now())}, {"index.m3u8", list(p.n, fmt.Sprintf("%s:%d", name, seconds))}} {
			if _, err := p.r.send("PUT", "/ingest/c"+p.encoder+"/"+file[0], strings.NewReader(file[1]), header...); err != nil {
				p.r.Fatal(err)
			}
		}
		p.n++
		time.Sleep(time.Duration(seconds) * time.Second)
	}
}

func (r *rig) hasTarget(when string, want int) {
	r.Helper()
	if got := r.target("main"); got != want {
		r.Errorf("%s the target duration is %d, want %d\n%s", when, got, want, r.log)
	}
}

// Apple's players stop at a fall as they do at a rise. Only a channel that was ended forgets what it has learned.
func TestTheTargetDurationStaysUntilTheChannelIsEnded(t *testing.T) {
	tier.LongIfRaced(t)
	for _, encoder := range []string{"", "@a"} {
		for _, configured := range []time.Duration{0, 2 * time.Second} {
			underClock(t, Options{Defaults: Channel{TargetDuration: configured}}, func(r *rig) {
				p := &plainEncoder{r: r, encoder: encoder}
				p.push(6, 2)
				p.push(1, 7)
				r.hasTarget("beside a segment of 7 s", 11)
				p.push(330, 2)
				r.hasTarget("eleven minutes later", 11)
				p.n = 0
				p.push(30, 2)
				r.hasTarget("after a restart of the encoder", 11)
				if n := r.metric("weir_origin_segments_too_long_total", "c", "raised"); n != 1 {
					t.Errorf("%v rises were counted", n)
				}
				if err := r.o.End("c"); err != nil {
					t.Fatal(err)
				}
				r.hasTarget("at the end", 11)
				if err := r.o.Resume("c"); err != nil {
					t.Fatal(err)
				}
				clear(r.books)
				p.push(6, 2)
				r.hasTarget("in the next stream", 2)
			})
		}
	}
}

// Viewers play on through a restart of the origin, so what it has learned is kept, also beyond a configured value. A
// value that the operator has configured since holds at once, or with the next segment where longer ones are listed.
func TestTheTargetDurationOutlastsARestart(t *testing.T) {
	f := func(before, after time.Duration, atOnce, later int) {
		t.Helper()
		onDisk(t, 81, Options{Defaults: Channel{TargetDuration: before * time.Second}}, func(m *machine) {
			p := &plainEncoder{r: m.rig}
			p.push(3, 2)
			p.push(1, 7)
			p.push(3, 2)
			for i, want := range []int{atOnce, later} {
				m.halt()
				m.opts.Defaults.TargetDuration = after * time.Second
				m.again()
				p.r, m.retargets = m.rig, true
				m.hasStepped = true // the origin before, since the encoder pushes faster than time
				m.hasTarget(fmt.Sprintf("from %d to %d, after restart %d", before, after, i), want)
				p.push(6, 2)
				m.hasTarget(fmt.Sprintf("from %d to %d, later", before, after), later)
			}
		})
	}
	f(0, 0, 11, 11)
	f(2, 2, 11, 11)
	f(2, 0, 11, 11)
	f(0, 20, 20, 20)
	f(0, 8, 8, 8)
	f(0, 2, 7, 2)
	f(10, 2, 7, 2)
}

// The operator of a channel that weir encodes or copies has no FFmpeg to give options to.
func TestWeirsOwnEncoderGetsNoAdviceForFFmpeg(t *testing.T) {
	for _, encoder := range []string{"", "@a"} {
		for _, header := range [][]string{nil, {web.MediaPartTarget, "343ms"}} {
			underClock(t, Options{}, func(r *rig) {
				p := &plainEncoder{r: r, encoder: encoder}
				p.push(6, 2, header...)
				p.push(3, 12, header...)
				r.logged("the target duration rises", "channels.*.target_duration")
				r.logged("reason=target_duration", "channels.*.target_duration")
				if got, want := strings.Count(r.log.String(), "-hls_time"), 2-len(header); got != want {
					t.Errorf("-hls_time is advised %d times, want %d:\n%s", got, want, r.log)
				}
			})
		}
	}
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
		if got := r.target("main"); got != 12 {
			t.Errorf("the target duration is %d", got)
		}
	})
}

// Chromium's own player reloads once in a target duration and goes on with the last three
// segments that it finds: after segments of ten seconds it must not be given five short ones at
// a time. They come as one, without a picture less.
func TestShortSegmentsAreGatheredBesideLongOnes(t *testing.T) {
	inBoth(t, Options{}, func(s *show, e *encoder) {
		step := func(units int) {
			c := e.Cut(units)
			e.push(c)
			for i, name := range []string{"hi", "lo"} {
				s.long[name] += string(e.Bytes(i, c))
			}
			e.tell(c)
			s.elapse(time.Duration(units) * bench.Unit)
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
			total += x.Duration
			if x.Duration < 5*time.Second || x.Gap || x.Discontinuity {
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

// Audio segments are a few milliseconds shorter than their video's now and then. Both are merged alike, or the same
// number would stand for different times.
func TestAudioIsGatheredLikeItsVideo(t *testing.T) {
	for target, want := range map[int]int{6: 6, 8: 3, 12: 2} {
		underClock(t, Options{}, func(r *rig) {
			for name, lasts := range map[string]string{"video": "2", "audio": "1.984"} {
				src, err := bench.NewSource("hi")
				if err != nil {
					t.Fatal(err)
				}
				r.put(name+".mp4", string(src.Init()))
				words := []string{"map=" + name + ".mp4"}
				for i := range time.Duration(6) {
					file := fmt.Sprintf("%s%d.m4s", name, i)
					r.put(file, string(src.MP4(i*2*time.Second, 5)))
					words = append(words, file+":"+lasts)
					r.put(name+".m3u8", strings.Replace(list(0, words...), "DURATION:2", fmt.Sprint("DURATION:", target), 1))
				}
				if got := len(r.media(name).Segments); got != want {
					t.Errorf("with a target duration of %d s, %s has %d segments, want %d", target, name, got, want)
				}
			}
		})
	}
}

// The video of a source stalls while its audio goes on, which makes one long segment of audio. That is split between
// its chunks, and the target duration stays.
func TestALongSegmentOfAudioIsSplit(t *testing.T) {
	dir := ffmpeg(t, "-f", "lavfi", "-i", "sine=sample_rate=48000:duration=5", "-c:a", "aac", "-frag_duration", "200000", "-movflags", "empty_moov+default_base_moof", "a.mp4")
	init, chunks := fragments(t, read(t, dir, "a.mp4"))
	underClock(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second, NoParts: true}}, func(r *rig) {
		r.put("init.mp4", init)
		r.put("x0.m4s", strings.Join(chunks, ""))
		r.put("index.m3u8", list(0, "map=init.mp4", "x0.m4s:5.02"))
		m, all := r.media("main"), ""
		for _, s := range m.Segments {
			all += r.get("/live/c/main/" + s.URI).body
		}
		if m.TargetDuration != 2 || len(m.Segments) != 3 || discontinuities(m) != 0 || all != strings.Join(chunks, "") {
			t.Error(r.get("/live/c/main/index.m3u8").body)
		}
		if status := r.get("/live/c/main/iframes.m3u8").status; status != 404 {
			t.Errorf("the I-frame playlist of audio is %d", status)
		}
	})
}

// One rendition raises the target duration while another waits for a lost upload, as after an outage. That wait does
// not get longer, or its viewers would stall.
func TestARiseDoesNotProlongTheWaitForALostSegment(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		for _, name := range []string{"hi", "lo"} {
			r.put(name+"0.ts", "0")
			r.put(name+".m3u8", list(0, name+"0.ts"))
		}
		r.put("lo2.ts", "2")
		r.put("lo.m3u8", list(0, "lo0.ts", "lo1.ts", "lo2.ts"))
		r.put("hi1.ts", "1")
		r.put("hi.m3u8", list(0, "hi0.ts", "hi1.ts:6"))
		time.Sleep(3500 * time.Millisecond)
		if m := r.media("lo"); len(m.Segments) != 3 || m.TargetDuration != 9 {
			t.Error(r.get("/live/c/lo/index.m3u8").body)
		}
	})
}

// The last words of an encoder wait for nobody.
func TestWhatIsGatheredIsPublishedAtTheEnd(t *testing.T) {
	inBoth(t, Options{Defaults: Channel{EndWithEncoder: true}}, func(s *show, e *encoder) {
		for _, units := range []int{25, 25, 25, 5} {
			c := e.Cut(units)
			e.push(c)
			e.tell(c)
			s.elapse(time.Duration(units) * bench.Unit)
		}
		if n := len(s.media("hi").Segments); n != 3 {
			t.Errorf("%d segments are listed while more may come", n)
		}
		e.ok(e.End(e.ctx))
		s.elapse(time.Second)
		if m := s.media("hi"); len(m.Segments) != 4 || !m.EndList {
			t.Errorf("%d segments, ended %v", len(m.Segments), m.EndList)
		}
	})
}

// Where the operator lowers the target duration, segments are cut to it after a restart.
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

// An encoder is started again with a longer -hls_time. Its segments have key frames to split them at, so the target
// duration that was learned stays.
func TestALearnedTargetDurationStaysWhereSegmentsCanBeSplit(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		feed, err := bench.NewFeed(bench.FeedOptions{Ingest: r.o.Ingest(), Channel: "c", TS: true, Units: 5, Rungs: []bench.Rung{{Path: "hi", Source: "hi"}}})
		if err != nil {
			t.Fatal(err)
		}
		for _, units := range []int{5, 5, 15, 15, 25, 15} {
			time.Sleep(time.Duration(units) * bench.Unit)
			if err := feed.StepOf(t.Context(), units); err != nil {
				t.Fatal(err)
			}
			if got := r.target("hi"); got != 2 {
				t.Errorf("after a segment of %d units it is %d", units, got)
			}
		}
		if n := r.metric("weir_origin_segments_too_long_total", "c", "split"); n != 4 {
			t.Errorf("%v segments were split", n)
		}
	})
}
