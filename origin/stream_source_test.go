package origin

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/live"
)

// IN-11: of two sources that push the same, one is taken. The other goes on without a gap and
// without a repetition when that dies, also where it was ahead or behind.
func TestIN11TwoSourcesMakeOneStream(t *testing.T) {
	for _, ahead := range []bool{false, true} {
		for after := range 7 {
			underClock(t, long, func(r *rig) {
				e := r.caster("Streams(v.cmfv)", "hi")
				one, two := e.open(), e.open()
				send := func() {
					time.Sleep(bench.Unit)
					p := e.chunk()
					one.send(p)
					two.send(p)
				}
				for range 12 + after {
					send()
				}
				last := e.chunk() // one dies with it, two has it or gets it
				time.Sleep(bench.Unit)
				if ahead {
					two.send(last)
				}
				_ = one.cut()
				if !ahead {
					two.send(last)
				}
				for range 12 {
					e.cast(1, two)
				}
				_ = two.end()
				synctest.Wait()
				s := r.snap("v")
				var total time.Duration
				at := s.Window[0].Start
				for _, seg := range s.Window {
					if seg.Upload == nil || (seg.Start-at).Abs() > time.Millisecond || seg.Timeline != s.Window[0].Timeline {
						t.Errorf("ahead %v, after %d: segment %d begins at %v, want %v", ahead, after, seg.Number, seg.Start, at)
					}
					at += seg.Duration
					total += seg.Duration
				}
				if want := time.Duration(25+after) * bench.Unit; total != want {
					t.Errorf("ahead %v, after %d: %v are published, want %v\n%s", ahead, after, total, want, r.log.String())
				}
				r.partsHold("v")
				r.media("v")
			})
		}
	}
}

// The same for sources that make a request a segment: killing one in the middle leaves no gap.
func TestIN11TwoSourcesOfSegments(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		r.put(e.path, string(e.src.Init()))
		r.put(e.path, string(e.src.Init()))
		var one, two *flow
		for n := range 6 {
			one, two = r.begin(e.path), r.begin(e.path)
			if n == 5 {
				e.cast(3, one, two)
				_ = one.cut()
				e.cast(2, two)
				_ = two.end()
				break
			}
			e.cast(5, one, two)
			_, _ = two.end(), one.end()
			synctest.Wait()
		}
		for range 3 {
			e.segment(5)
		}
		s := r.snap("v")
		var total time.Duration
		for _, seg := range s.Window {
			total += seg.Duration
		}
		if total != 45*bench.Unit || len(s.Window) != 10 || s.Window[5].Duration != 3*bench.Unit || s.Window[6].Duration != 2*bench.Unit {
			t.Errorf("%v in %d segments\n%s", total, len(s.Window), r.log.String())
		}
		r.counts("weir_origin_gaps_total", 0)
		r.counts("weir_origin_discontinuities_total", 0)
		r.partsHold("v")
		r.media("v")
	})
}

// IN-12: a source that connects again sends its header and what it is not sure of again, and goes
// on.
func TestIN12WhatIsSentAgainIsIgnored(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(13, f)
		last := [][]byte{e.src.MP4(e.clock-2*bench.Unit, 1), e.src.MP4(e.clock-bench.Unit, 1)}
		half := e.chunk()
		f.send(half[:len(half)/2])
		_ = f.cut()
		time.Sleep(100 * time.Millisecond)
		f = e.open()
		for _, p := range append(last, half) {
			f.send(p)
		}
		e.cast(6, f)
		s := r.snap("v")
		var total time.Duration
		for _, seg := range s.Window {
			total += seg.Duration
		}
		for _, p := range s.Parts {
			total += p.Duration
		}
		if total != 20*bench.Unit {
			t.Errorf("%v are published\n%s", total, r.log.String())
		}
		r.counts("weir_origin_chunks_repeated_total", 2)
		r.counts("weir_origin_discontinuities_total", 0)
		r.counts("weir_origin_gaps_total", 0)
		r.media("v")
		_ = f.end()
	})
}

// A moov in the middle of a body is another encoder's: a discontinuity, and another EXT-X-MAP. The
// same again changes nothing.
func TestAnotherInitInABody(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e, x := r.caster("Streams(v.cmfv)", "hi"), r.caster("Streams(v.cmfv)", "hevc")
		f := e.open()
		e.cast(12, f)
		f.send(e.src.Init())
		e.cast(3, f)
		r.counts("weir_origin_discontinuities_total", 0)
		x.clock = e.clock
		f.send(x.src.Init())
		x.cast(10, f)
		_ = f.end()
		synctest.Wait()
		s := r.snap("v")
		r.counts("weir_origin_discontinuities_total", 1)
		maps := map[string]bool{}
		for _, seg := range s.Window {
			maps[seg.Init.Name] = true
		}
		if first, last := s.Window[0], s.Window[len(s.Window)-1]; len(maps) != 2 || last.Timeline != first.Timeline+1 || len(s.Window) != 5 {
			t.Errorf("%d maps, timelines %d and %d, %d segments\n%s", len(maps), first.Timeline, last.Timeline, len(s.Window), r.log.String())
		}
		r.partsHold("v")
		r.media("v")
	})
}

// A body that turns to garbage is refused; what was whole of it stays, and of half a chunk nobody
// ever sees anything.
func TestABodyThatTurnsToGarbage(t *testing.T) {
	f := func(name string, warm int, tail []byte, cut bool, segments int) {
		t.Helper()
		underClock(t, long, func(r *rig) {
			e := r.caster("Streams(v.cmfv)", "hi")
			f := e.open()
			e.cast(warm, f)
			f.send(tail)
			var err error
			if cut {
				err = f.cut()
			} else {
				err = f.end()
			}
			if web.StatusOf(err) != 400 {
				t.Errorf("%s: %v", name, err)
			}
			synctest.Wait()
			if segments > 0 {
				s := r.snap("v")
				var total time.Duration
				for _, seg := range s.Window {
					total += seg.Duration
				}
				if len(s.Window) != segments || s.Open != nil || total != time.Duration(warm)*bench.Unit {
					t.Errorf("%s: %d segments, %v\n%s", name, len(s.Window), total, r.log.String())
				}
				r.partsHold("v")
			}
			f = e.open() // and it can begin again
			e.cast(11, f)
			r.media("v")
			_ = f.end()
		})
	}
	src, err := bench.NewSource("hi")
	if err != nil {
		t.Fatal(err)
	}
	half := src.MP4(8*bench.Unit, 1)
	f("garbage after the moov", 0, []byte("GARBAGE\x00\x01\x02\x03\x04garbage"), false, 0)
	f("garbage between chunks", 8, []byte("\x00\x00\x00\x02mdat"), false, 2)
	f("media without a moof", 8, boxOf("mdat", 1, 2, 3), false, 2)
	f("dies in a moof", 8, half[:40], true, 2)
	f("dies in an mdat", 8, half[:len(half)-1], true, 2)
	f("a moof that is too large", 8, []byte("\x00\x20\x00\x00moof"), false, 2)
}

// An encoder that starts over from 0 to the same place is a discontinuity, whatever it makes.
func TestAStreamThatStartsOver(t *testing.T) {
	for _, source := range []string{"hi", "lo"} {
		underClock(t, long, func(r *rig) {
			e := r.caster("Streams(v.cmfv)", "hi")
			f := e.open()
			e.cast(33, f)
			_ = f.cut()
			time.Sleep(3 * time.Second)
			e = r.caster(e.path, source)
			f = e.open()
			e.cast(16, f)
			_ = f.end()
			synctest.Wait()
			s := r.snap("v")
			var total time.Duration
			for _, seg := range s.Window {
				total += seg.Duration
			}
			// The very same bytes are taken for a repetition for a target duration.
			if total < 43*bench.Unit || total > 49*bench.Unit {
				t.Errorf("%s: %v of %v are published\n%s", source, total, 49*bench.Unit, r.log.String())
			}
			r.counts("weir_origin_discontinuities_total", 1)
			r.media("v")
		})
	}
}

// The encoder on air stops when the backup has sent all of a segment. In an endless body that segment ends only with the
// next chunk. Viewers still see less than a segment twice.
func TestABackupsEndlessBodyRepeatsLessThanASegment(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		const path = "Streams(v.cmfv)"
		a, b := r.caster(path, "hi"), r.caster(path, "hi")
		b.clock = time.Hour
		onAir, backup := r.beginAs("@a", path), r.beginAs("@b", path)
		onAir.send(a.src.Init())
		a.cast(7, onAir)
		backup.send(b.src.Init())
		for range 20 {
			a.cast(1, onAir)
			backup.send(b.chunk())
		}
		time.Sleep(50 * time.Millisecond)
		onAir.send(a.chunk())
		onAir.send([]byte("\x00\x00\x00\x08mfra")) // the end of the stream
		_ = onAir.end()
		stopped := b.clock
		b.cast(15, backup)
		w := r.snap("v").Window
		if i := slices.IndexFunc(w, func(s *live.Segment) bool { return s.Start >= time.Hour }); i < 0 || w[i].Start != stopped {
			t.Errorf("the backup does not begin at %v: segment %d of %d\n%s", stopped, i, len(w), r.log.String())
		}
	})
}

// With frag_discont, FFmpeg dates the first chunk of AAC before zero. Sound in an endless body of its own is published
// from the next chunk on.
func TestAnEndlessBodyThatBeginsBeforeZeroIsPublished(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.caster("Streams(a.cmfa)", "sound")
		f, first := e.open(), e.chunk()
		tfdt := first[bytes.Index(first, []byte("tfdt"))+4:]
		if tfdt[0] != 1 {
			t.Fatal("the decode time has 32 bits")
		}
		binary.BigEndian.PutUint64(tfdt[4:], 1<<64-1024)
		f.send(first)
		e.cast(15, f)
		if w := r.snap("a").Window; len(w) != 3 || (w[0].Start-bench.Unit).Abs() > 30*time.Millisecond {
			t.Errorf("%d segments are listed, want 3 from the second chunk on\n%s", len(w), r.log.String())
		}
		r.counts("weir_origin_chunks_repeated_total", 0)
	})
}

// After a restart of the origin, sound comes back at once and pictures with their next key frame. Sound waits for the
// pictures' first cut, and its beginning is left out rather than raise the target duration for good.
func TestSoundThatBeginsLongBeforeThePicturesKeepsTheTarget(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		sound, pictures := r.caster("Streams(a.cmfa)", "sound"), r.caster("Streams(v.cmfv)", "mute")
		a := sound.open()
		sound.cast(4, a)
		pictures.clock = sound.clock
		v := pictures.open()
		for range 26 {
			pictures.cast(1, v)
			a.send(sound.chunk())
		}
		r.steady("v", 5)
		if s := r.snap("a"); s.Target != 2 || len(s.Window) != 5 {
			t.Errorf("the target duration is %d s, and the sound has %d segments\n%s", s.Target, len(s.Window), r.log.String())
		}
	})
}
