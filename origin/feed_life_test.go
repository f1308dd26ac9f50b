package origin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/origin/internal/channel/live"
)

// story is what a rendition lists: the number of parts of each segment, 0 for one that has none, -
// for a gap, | for a discontinuity, and what is open behind a +.
func (r *rig) story(name string) string {
	r.Helper()
	s := r.snap(name)
	var out []string
	was := uint64(0)
	for i, seg := range append(s.Window[:len(s.Window):len(s.Window)], s.Open) {
		if seg == nil {
			break
		}
		word := fmt.Sprint(len(seg.Parts))
		if seg.Upload == nil {
			word = "-"
		}
		if i > 0 && seg.Timeline != was {
			word = "|" + word
		}
		if seg == s.Open {
			word = strings.Replace("+"+word, "0", fmt.Sprint(len(s.Parts)), 1)
		}
		was = seg.Timeline
		out = append(out, word)
	}
	return strings.Join(out, " ")
}

// An origin that is stopped in order closes the segment that is open first: it is there when the
// origin is back, which goes on by parts at once, with the next upload and no playlist.
func TestAStoppedOriginKeepsWhatWasOpen(t *testing.T) {
	onDisk(t, 31, Options{}, func(m *machine) {
		e := m.chunker("v", "hi")
		e.init()
		for range 3 {
			e.segment(5)
		}
		f := e.open()
		e.chunk(f)
		e.chunk(f)
		next := m.snap("v").Next
		m.halt()
		_ = f.cut()
		m.again()
		e.r = m.rig
		s := m.snap("v")
		if s.Next != next+1 || s.Window[3].Number != next || s.Window[3].Duration != 2*bench.Unit {
			t.Fatalf("next is %d after %d was open\n%s", s.Next, next, m.log)
		}
		if s.PartTarget != bench.Unit {
			t.Errorf("PART-TARGET is %v", s.PartTarget)
		}
		e.mute = true
		f = e.open()
		e.chunk(f)
		e.chunk(f)
		m.is("story", m.story("v"), "0 0 0 0 +2")
		e.close(f, 2)
		m.partsHold("v")
		m.media("v")
	})
}

// An origin that is killed while a segment is open gives its number to a gap: whoever has a part
// of it, or knows its name, is never told another thing by it.
func TestTheNumberOfWhatWasOpenIsAGap(t *testing.T) {
	onDisk(t, 32, Options{}, func(m *machine) {
		e := m.chunker("v", "hi")
		e.init()
		for range 4 {
			e.segment(5)
		}
		time.Sleep(bench.Unit / 2)
		f := e.open()
		e.chunk(f)
		e.chunk(f)
		open := m.snap("v").Open
		m.disk.Kill(m.rng)
		m.halt()
		_ = f.cut()
		m.again()
		e.r = m.rig
		e.clock += 3 * bench.Unit
		time.Sleep(3 * bench.Unit)
		f = e.open()
		e.chunk(f)
		e.chunk(f)
		s := m.snap("v")
		gap := false
		for _, seg := range s.Window {
			gap = gap || seg.Number == open.Number && seg.Upload == nil
		}
		if !gap || s.Open == nil || s.Open.Number <= open.Number || s.Open.Timeline != open.Timeline {
			t.Errorf("%s: %d was open, and %+v is\n%s", m.story("v"), open.Number, s.Open, m.log)
		}
		e.close(f, 2)
		m.watch("v")
		m.partsHold("v")
	})
}

// Several renditions and sound go on together: their edges are never further apart than a part,
// on one timeline, with one PART-TARGET that fits them all. LL-31.
func TestLL31Origin(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		var all []*chunker
		for _, name := range []string{"big", "hi", "lo", "sound"} {
			all = append(all, r.chunker(name, name))
		}
		for _, e := range all {
			e.init()
		}
		for n := range 8 {
			var open []*flow
			for _, e := range all {
				open = append(open, e.open())
			}
			for range 5 {
				time.Sleep(bench.Unit)
				for i, e := range all {
					open[i].send(e.src.MP4(e.clock, 1))
					e.clock += bench.Unit
					if n == 0 {
						continue
					}
					first, s := r.snap("big"), r.snap(e.name)
					if off := s.Edge.Add(live.Total(s.Parts)).Sub(first.Edge.Add(live.Total(first.Parts))); off.Abs() > s.PartTarget || s.PartTarget == 0 {
						t.Fatalf("%s is %v behind", e.name, off)
					}
				}
			}
			for i, e := range all {
				e.close(open[i], 5)
			}
		}
		target := r.snap("big").PartTarget
		for _, e := range all {
			if x := r.snap(e.name); x.PartTarget != target {
				t.Errorf("%s has PART-TARGET %v, others %v", e.name, x.PartTarget, target)
			}
			r.partsHold(e.name)
			r.media(e.name)
		}
		if n := r.metric("weir_origin_gaps_total") + r.metric("weir_origin_discontinuities_total"); n != 0 {
			t.Errorf("%v gaps and discontinuities\n%s", n, r.log.String())
		}
	})
}

// Captions that are pushed whole stand beside what is published by parts.
func TestWholeSegmentsBesideParts(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		for i := range 5 {
			e.segment(5)
			r.put(fmt.Sprintf("s%d.vtt", i), "WEBVTT\n\n00:01.000 --> 00:02.000\nx\n")
			r.put("s.m3u8", strings.ReplaceAll(window("s", i+1), ".ts", ".vtt"))
		}
		time.Sleep(3 * time.Second)
		r.is("video", r.story("v"), "5 5 5 5 5")
		r.is("captions", r.story("s"), "0 0 0 0 0")
		if a, b := r.snap("v").PartTarget, r.snap("s").PartTarget; a == 0 || a != b {
			t.Errorf("PART-TARGET is %v and %v", a, b)
		}
	})
}

// An encoder may change from chunks to whole segments and back.
func TestFromChunksToWholeSegmentsAndBack(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		e.segment(5)
		for range 3 {
			time.Sleep(5 * bench.Unit)
			f := e.open()
			f.send(r.joined(e, 5))
			e.close(f, 5)
		}
		e.segment(5)
		e.segment(5)
		r.is("story", r.story("v"), "5 5 0 0 0 5 5")
		r.partsHold("v")
		r.media("v")
		if n := r.metric("weir_origin_gaps_total") + r.metric("weir_origin_discontinuities_total"); n != 0 {
			t.Errorf("%v gaps and discontinuities\n%s", n, r.log.String())
		}
		// And to another name.
		e.name2 = "w"
		for range 3 {
			e.segment(5)
		}
		r.is("story", r.story("v"), "5 5 0 0 0 5 5 5 5 5")
	})
}

// An encoder may push its init segment under another name from some moment on. It is needed for as long as
// segments are, also where those are published before a playlist names it.
func TestAnotherInitSegmentStaysAsLongAsItsSegmentsCome(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		e.segment(5)
		first := r.media("v").Segments[0].Map.URI
		e.map2, e.src = "v-again.mp4", r.chunker("v", "lo").src
		e.init()
		for range 150 { // longer than an upload waits for a playlist
			e.segment(5)
		}
		if m := r.media("v"); m.Segments[0].Map.URI == first || strings.Contains(r.log.String(), "gap") {
			t.Errorf("%+v\n%s", m, r.log.String())
		}
		if r.o.channel("c").pub.Store.Complete(e.map2) == nil {
			t.Error("the init segment is gone")
		}
	})
}

// joined makes so many units as one fragment's worth of bytes: the source has no longer one, so
// that the first says that it lasts as long as all.
func (r *rig) joined(e *chunker, units int) []byte {
	p := stretched(e.src.MP4(e.clock, 1), units)
	e.clock += time.Duration(units) * bench.Unit
	return p
}

// A segment that is open is closed before its channel ends, by its operator or its encoder, and
// before it is removed.
func TestTheEndClosesWhatIsOpen(t *testing.T) {
	f := func(o Options, end func(r *rig, e *chunker), want string) {
		t.Helper()
		underClock(t, o, func(r *rig) {
			e := r.chunker("v", "hi")
			e.init()
			e.segment(5)
			e.segment(5)
			f := e.open()
			e.chunk(f)
			e.chunk(f)
			end(r, e)
			r.is("story", r.story("v"), want)
			s := r.snap("v")
			e.chunk(f)
			_ = f.end()
			synctest.Wait()
			if r.snap("v") != s {
				t.Error("something came behind the end")
			}
			if o.Defaults.EndWithEncoder != s.Ended && s.Gone == false && !s.Ended {
				t.Error("it has not ended")
			}
		})
	}
	f(Options{}, func(r *rig, _ *chunker) {
		if err := r.o.End("c"); err != nil {
			t.Error(err)
		}
	}, "5 5 2")
	f(Options{}, func(r *rig, _ *chunker) {
		if err := r.o.Remove("c"); err != nil {
			t.Error(err)
		}
	}, "")
	f(Options{Defaults: Channel{EndWithEncoder: true}}, func(r *rig, e *chunker) {
		r.put("v.m3u8", list(1, "map=v-init.mp4", e.path(2), "END"))
		if r.snap("v").Ended {
			t.Error("it ended while its last segment is on its way")
		}
		time.Sleep(3 * time.Second)
	}, "5 5 2")
}

// With no_parts nothing is published before it is whole; and PART-TARGET may be said.
func TestPartsByConfiguration(t *testing.T) {
	underClock(t, Options{Defaults: Channel{NoParts: true}}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		for range 3 {
			e.segment(5)
		}
		r.is("story", r.story("v"), "0 0 0")
		if s := r.snap("v"); s.PartTarget != 0 {
			t.Errorf("PART-TARGET is %v", s.PartTarget)
		}
	})
	underClock(t, Options{Defaults: Channel{PartTarget: 850 * time.Millisecond}}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		for range 2 {
			e.segment(5)
		}
		if s := r.snap("v"); s.PartTarget != 850*time.Millisecond || lasting(s.Window[1].Parts) != "0.8 0.8 0.4" {
			t.Errorf("PART-TARGET is %v, parts %s", s.PartTarget, lasting(s.Window[1].Parts))
		}
	})
}

// Parts are whole chunks: what players are told of their length is true, whatever the operator wrote.
func TestAPartTargetBelowTheChunkIsNotPromised(t *testing.T) {
	underClock(t, Options{Defaults: Channel{PartTarget: 399 * time.Millisecond}}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		for range 3 {
			e.segment(5)
		}
		if s := r.snap("v"); s.PartTarget != 400*time.Millisecond || lasting(s.Window[2].Parts) != "0.4 0.4 0.4 0.4 0.4" {
			t.Errorf("PART-TARGET is %v, parts %s", s.PartTarget, lasting(s.Window[2].Parts))
		}
		r.logged("part_target is shorter")
		if n := r.metric("weir_origin_parts_too_long_total"); n != 0 {
			t.Errorf("%v parts too long", n)
		}
	})
}

// Chunks that a busy machine sent all at once say how long chunks are, too: PART-TARGET, which never
// changes, is not learned of the sound alone.
func TestPartTargetIsLearnedOfAll(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		sound, video := r.chunker("a", "hi"), r.chunker("v", "hi")
		sound.init()
		video.init()
		short := func(f *flow) { // half as long as a unit
			time.Sleep(bench.Unit / 2)
			f.send(scaled(sound.src.MP4(sound.clock, 1), 1, 2))
			sound.clock += bench.Unit / 2
		}
		for i := range 3 {
			f, late := sound.open(), []byte{}
			g := video.open()
			for range 5 {
				short(f)
				short(f)
				if p := video.src.MP4(video.clock, 1); i == 0 {
					late = append(late, p...)
				} else {
					g.send(p)
				}
				video.clock += bench.Unit
			}
			g.send(late)
			_ = g.end()
			sound.close(f, 5)
			video.tell(5)
		}
		if s := r.snap("v"); s.PartTarget != bench.Unit || lasting(s.Window[2].Parts) != "0.4 0.4 0.4 0.4 0.4" {
			t.Errorf("PART-TARGET is %v, parts %s", s.PartTarget, lasting(s.Window[2].Parts))
		}
		if n := r.metric("weir_origin_parts_too_long_total"); n != 0 {
			t.Errorf("%v parts too long", n)
		}
		r.partsHold("a")
	})
}

// A chunk longer than PART-TARGET is published as it is, and its encoder's operator is told.
func TestAChunkThatFitsNoPart(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		e.chunk(f)
		time.Sleep(600 * time.Millisecond)
		f.send(scaled(e.src.MP4(e.clock, 1), 3, 2))
		e.clock += 600 * time.Millisecond
		e.chunk(f)
		r.is("parts", lasting(r.snap("v").Parts), "0.4 0.6 0.4")
		e.close(f, 3)
		r.partsHold("v")
		if n := r.metric("weir_origin_parts_too_long_total"); n != 1 {
			t.Errorf("%v parts too long", n)
		}
		time.Sleep(6 * time.Second)
		r.logged("part_too_long", "frag_duration")
	})
}

// Parts can be fetched for three target durations after their tags went, also where all that is
// durable leaves memory as soon as it leaves the playlist, and where memory is short.
func TestPartsOutliveTheirTags(t *testing.T) {
	onDisk(t, 33, Options{Defaults: Channel{Window: 6 * time.Second, Retention: time.Second}, Memory: 4 << 20}, func(m *machine) {
		e := m.chunker("v", "hi")
		e.init()
		e.segment(5)
		e.segment(5)
		seg := m.snap("v").Window[1]
		part := string(bytesOf(seg, seg.Parts[0]))
		gone := time.Time{}
		for range 20 {
			e.segment(5)
			s := m.snap("v")
			if s.Window[0].Number > seg.Number && gone.IsZero() {
				gone = time.Now()
			}
			has := m.get("/live/c/v/"+live.PartName(seg.Name, 0)).body == part
			if since := time.Since(gone); !gone.IsZero() && since < 6*time.Second != has && since < 6*time.Second {
				t.Fatalf("%v after it left the playlist it is there: %v", since, has)
			} else if !gone.IsZero() && since > 12*time.Second && has {
				t.Errorf("it is still served %v after it left the playlist", since)
			}
		}
	})
}

// What in-flight bytes are charged for is given back, whatever becomes of them.
func TestChunksAreChargedOnce(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		for range 20 {
			e.segment(5)
		}
		f := e.open()
		e.chunk(f)
		e.clock += time.Hour // turns to another piece
		e.chunk(f)
		p := e.unit()
		f.send(p[:20])
		_ = f.cut()
		r.put(e.path(e.n-2), "\x00\x00\x00\x08free")
		e.segment(5)
		time.Sleep(90 * time.Second)
		e.segment(5)
		c := r.o.channel("c")
		c.mu.Lock()
		defer c.mu.Unlock()
		if held, want := c.pub.Store.Held(), c.pub.Store.Bytes+c.pub.Renditions().Bytes()+r.o.env.Texts.Load(); held != want {
			t.Errorf("%d bytes are charged, %d are held\n%s", held, want, r.log.String())
		}
	})
}

// A target duration that the operator lowered over a restart holds,
// also where all that is pushed is published by parts.
func TestATargetDurationFallsWhereThereAreParts(t *testing.T) {
	onDisk(t, 34, Options{Defaults: Channel{TargetDuration: 6 * time.Second}}, func(m *machine) {
		all := []*chunker{m.chunker("v", "hi"), m.chunker("w", "lo")}
		run := func(n int) {
			for range n {
				open := []*flow{all[0].open(), all[1].open()}
				for range 5 {
					time.Sleep(bench.Unit)
					for i, e := range all {
						open[i].send(e.src.MP4(e.clock, 1))
						e.clock += bench.Unit
					}
				}
				for i, e := range all {
					e.close(open[i], 5)
				}
			}
		}
		all[0].init()
		all[1].init()
		run(5)
		m.halt()
		m.opts.Defaults.TargetDuration = 2 * time.Second
		m.again()
		m.retargets = true
		all[0].r, all[1].r = m.rig, m.rig
		run(30)
		if a, b := m.target("v"), m.target("w"); a != 2 || b != 2 || m.snap("v").PartTarget == 0 {
			t.Errorf("the target durations are %d and %d\n%s", a, b, m.log)
		}
	})
}
