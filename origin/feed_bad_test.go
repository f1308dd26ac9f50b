package origin

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// box is an MP4 box of so many bytes.
func box(kind string, size int) []byte {
	p := make([]byte, size)
	binary.BigEndian.PutUint32(p, uint32(size))
	copy(p[4:], kind)
	return p
}

// A first chunk that never became whole is as if it had never come.
func TestAFirstChunkThatIsCutIsNothing(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		before := r.snap("v")
		f := e.open()
		p := e.unit()
		f.send(p[:len(p)-1])
		_ = f.cut()
		if r.snap("v") != before {
			t.Error("something was published")
		}
		e.clock -= bench.Unit
		e.n--
		e.segment(5)
		e.segment(5)
		if s := r.snap("v"); len(s.Window) != 3 || s.Window[2].Number != before.Next+1 {
			t.Errorf("%d listed\n%s", len(s.Window), r.log.String())
		}
		r.partsHold("v")
		r.media("v")
	})
}

// A moof beyond all bounds ends the parts of its segment, at the last whole chunk; the upload is
// taken all the same, and the next one has parts again.
func TestAMoofTooLargeEndsTheSegment(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		e.chunk(f)
		e.chunk(f)
		f.send(box("moof", 1<<20+1))
		s := r.snap("v")
		if s.Open != nil || len(s.Window) != 2 {
			t.Fatalf("open %v, %d listed", s.Open, len(s.Window))
		}
		e.chunk(f)
		if r.snap("v") != s {
			t.Error("something was published behind it")
		}
		e.clock += 2 * bench.Unit
		time.Sleep(2 * bench.Unit)
		e.close(f, 5)
		e.segment(5)
		s = r.snap("v")
		var got []string
		for _, seg := range s.Window {
			got = append(got, lasting(seg.Parts))
		}
		r.is("parts", strings.Join(got, ", "), "0.4 0.4 0.4 0.4 0.4, 0.4 0.4, , 0.4 0.4 0.4 0.4 0.4")
		if gap := s.Window[2]; gap.Upload != nil || (gap.Duration-3*bench.Unit).Abs() > time.Millisecond {
			t.Errorf("what was lost is %+v", gap)
		}
		r.partsHold("v")
		r.media("v")
		if n := r.metric("weir_origin_uploads_total", "stored"); n != 4 { // and the init
			t.Errorf("%v uploads were stored", n)
		}
	})
}

// The first moof of an upload may be too large, too: it is left to the playlist then.
func TestAFirstMoofTooLargeIsLeftToThePlaylist(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		f.send(append(e.unit(), box("moof", 1<<20+1)...)[0:0])
		f.send(box("free", 3<<20))
		e.chunk(f)
		e.close(f, 5)
		if s := r.snap("v"); len(s.Window) != 2 || s.Window[1].Upload == nil || len(s.Window[1].Parts) != 0 {
			t.Errorf("%d listed\n%s", len(s.Window), r.log.String())
		}
		e.segment(5)
		r.partsHold("v")
		r.media("v")
	})
}

// Times that go back inside an upload begin another segment, behind a discontinuity.
func TestTimesThatGoBack(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.clock = time.Minute
		e.init()
		e.segment(5)
		f := e.open()
		e.chunk(f)
		e.chunk(f)
		e.clock = 0
		e.chunk(f)
		e.chunk(f)
		s := r.snap("v")
		if len(s.Window) != 2 || s.Open == nil || s.Open.Timeline != s.Window[1].Timeline+1 || len(s.Parts) != 2 {
			t.Fatalf("%d listed, open %+v\n%s", len(s.Window), s.Open, r.log.String())
		}
		e.close(f, 5)
		e.segment(5)
		r.partsHold("v")
		m := r.media("v")
		if len(m.Segments) != 4 || !m.Segments[2].Discontinuity || m.Segments[3].Discontinuity {
			t.Errorf("%+v", m.Segments)
		}
		if n := r.metric("weir_origin_gaps_total"); n != 0 {
			t.Errorf("%v gaps", n)
		}
	})
}

// Times that jump forward inside an upload, by as much as has passed, are a gap.
func TestTimesThatJump(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		e.chunk(f)
		e.clock += 2 * bench.Unit
		time.Sleep(2 * bench.Unit)
		e.chunk(f)
		e.chunk(f)
		e.close(f, 5)
		m := r.media("v")
		if len(m.Segments) != 4 || !m.Segments[2].Gap || m.Segments[2].Duration != 2*bench.Unit || m.Segments[3].Discontinuity {
			t.Errorf("%+v\n%s", m.Segments, r.log.String())
		}
		r.partsHold("v")
	})
}

// An encoder that stalls in the middle of a part and goes on with the next segment is not waited
// for longer than a part; what comes late of the old one is dropped.
func TestAStalledUploadIsLeftBehind(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		e.chunk(f)
		p := e.unit()
		f.send(p[:len(p)/2])
		time.Sleep(4 * bench.Unit)
		if s := r.snap("v"); s.Open == nil || len(s.Parts) != 1 {
			t.Fatalf("%+v", s.Open)
		}
		e.clock += 3 * bench.Unit
		g := e.open()
		e.chunk(g) // the old one has been silent for longer than a part
		s := r.snap("v")
		if s.Open == nil || len(s.Parts) != 1 || len(s.Window) != 3 || len(s.Window[1].Parts) != 1 || s.Window[2].Upload != nil {
			t.Fatalf("%d listed, %d parts\n%s", len(s.Window), len(s.Parts), r.log.String())
		}
		f.send(p[len(p)/2:])
		if r.snap("v") != s {
			t.Error("what came late was published")
		}
		e.chunk(g)
		_ = f.end()
		e.close(g, 5)
		r.partsHold("v")
		r.media("v")
	})
}

// An encoder pauses within an upload, and continues it. The stall ends with the next part, which may be the first of
// the next segment.
func TestAStallWithinASegmentEnds(t *testing.T) {
	f := func(chunks int) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			e := r.chunker("v", "hi")
			e.init()
			e.segment(5)
			upload := e.open()
			for range chunks {
				e.chunk(upload)
			}
			time.Sleep(9 * time.Second)
			r.logged("level=WARN", "has stalled")
			if chunks == 5 {
				e.close(upload, 5)
				upload = e.open()
			}
			e.chunk(upload)
			time.Sleep(time.Second)
			r.logged("level=INFO", "channel publishes again")
			if err := upload.end(); err != nil {
				t.Error(err)
			}
		})
	}
	f(2)
	f(5)
}

// The next segment may begin while the one before is not at its end: it waits for that.
func TestUploadsThatOverlapAreInOrder(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		for range 4 {
			e.chunk(f)
		}
		last := e.src.MP4(e.clock, 1)
		e.clock += bench.Unit
		g := e.open()
		next := e.unit()
		f.send(last[:len(last)/2])
		g.send(next)
		time.Sleep(50 * time.Millisecond)
		f.send(last[len(last)/2:])
		s := r.snap("v")
		if s.Open == nil || len(s.Parts) != 5 || len(s.Window) != 1 {
			t.Fatalf("%d listed, %d parts of what is open", len(s.Window), len(s.Parts))
		}
		if err := f.end(); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		s = r.snap("v")
		if s.Open == nil || len(s.Parts) != 1 || len(s.Window) != 2 {
			t.Fatalf("%d listed, %d parts of what is open\n%s", len(s.Window), len(s.Parts), r.log.String())
		}
		e.chunk(g)
		e.close(g, 2)
		if n := r.metric("weir_origin_gaps_total") + r.metric("weir_origin_discontinuities_total"); n != 0 {
			t.Errorf("%v gaps and discontinuities", n)
		}
		r.partsHold("v")
		r.media("v")
	})
}

// IN-12: what is sent again is there once: a chunk, and a whole segment, after a connection was
// lost or just so.
func TestIN12(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		e.segment(5)
		was := r.snap("v")
		again := bytes.Join(e.sent[1:], nil)
		r.put(e.path(2), string(again)) // the whole of it, at once
		synctest.Wait()
		if s := r.snap("v"); s.Next != was.Next || s.Open != nil {
			t.Fatalf("a segment that came again is published: %d and %v after %d\n%s", s.Next, s.Open, was.Next, r.log.String())
		}
		f := e.open() // cut in its third chunk, and sent again from its beginning
		e.chunk(f)
		e.chunk(f)
		p := e.unit()
		f.send(p[:100])
		_ = f.cut()
		g := r.begin(e.path(3))
		g.send(e.sent[2])
		g.send(p)
		e.chunk(g)
		g.send(p) // and one more time in the middle
		e.chunk(g)
		e.close(g, 5)
		e.segment(5)
		var got []string
		for _, seg := range r.snap("v").Window {
			got = append(got, lasting(seg.Parts))
		}
		r.is("parts", strings.Join(got, ", "), "0.4 0.4 0.4 0.4 0.4, 0.4 0.4 0.4 0.4 0.4, 0.4 0.4, 0.4 0.4, 0.4, 0.4 0.4 0.4 0.4 0.4")
		if n := r.metric("weir_origin_chunks_repeated_total"); n != 8 {
			t.Errorf("%v chunks were repeated", n)
		}
		if n := r.metric("weir_origin_gaps_total") + r.metric("weir_origin_discontinuities_total"); n != 0 {
			t.Errorf("%v gaps and discontinuities\n%s", n, r.log.String())
		}
		r.partsHold("v")
		r.media("v")
	})
}

// An encoder that is started again makes the very same bytes under the same names, in real time:
// that is no repetition.
func TestARestartIsNoRepetition(t *testing.T) {
	f := func(before int, shift time.Duration, lost int) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			e := r.chunker("v", "hi")
			e.init()
			for range before {
				e.segment(5)
			}
			time.Sleep(3 * time.Second)
			was := r.snap("v")
			e.n, e.clock, e.names, e.sent = 1, shift, nil, nil
			e.init()
			for range 4 {
				e.segment(5)
			}
			s := r.snap("v")
			units := 0
			for _, seg := range s.Window {
				if seg.Number >= was.Next {
					units += len(seg.Parts)
					if seg.Timeline != was.Window[0].Timeline+1 {
						t.Errorf("segment %d is on timeline %d", seg.Number, seg.Timeline)
					}
				}
			}
			if units != 20-lost {
				t.Errorf("%d of 20 chunks are published\n%s", units, r.log.String())
			}
			r.partsHold("v")
			r.media("v")
			if n := r.metric("weir_origin_discontinuities_total"); n != 1 {
				t.Errorf("%v discontinuities", n)
			}
		})
	}
	f(2, 0, 5)                   // the same bytes of a segment that might come again: it takes a target duration to tell
	f(4, 0, 0)                   // of one that is long over: at once
	f(2, time.Millisecond*40, 0) // others: likewise
}

// Chunks whose times overlap last longer than what lies between the ends of their segment: it is
// still never listed as longer than the target duration, at which players end for good.
func TestChunksThatOverlapKeepTheTargetDuration(t *testing.T) {
	f := func(path string) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			e := r.chunker("v", "hi")
			if path == "" {
				e.init()
				e.segment(5)
				e.segment(5)
				path = e.path(3)
			}
			f := r.begin(path)
			if paths.IsStream(path) {
				f.send(e.src.Init())
				for range 15 {
					e.chunk(f)
				}
			}
			for range 15 {
				e.chunk(f)
				e.clock -= pushed.Continuity - 10*time.Millisecond
			}
			_ = f.end()
			s := r.snap("v")
			if len(s.Window) < 4 {
				t.Errorf("%s: %d segments", path, len(s.Window))
			}
			for _, seg := range s.Window {
				if sequence.Seconds(seg.Duration) > s.Target {
					t.Errorf("%s: segment %d lasts %v: %s", path, seg.Number, seg.Duration, lasting(seg.Parts))
				}
			}
		})
	}
	f("")
	f("Streams(v.cmfv)")
}
