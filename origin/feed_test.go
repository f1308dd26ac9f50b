package origin

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
)

// From its second segment on a rendition that is pushed in chunks is published while its uploads
// are still open, part by part, and ahead of any playlist.
func TestPartsArePublishedOutOfAnOpenUpload(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		s := r.snap("v")
		if s.PartTarget != bench.Unit {
			t.Fatalf("PART-TARGET is %v\n%s", s.PartTarget, r.log.String())
		}
		r.is("parts of the first", lasting(s.Window[0].Parts), "0.4 0.4 0.4 0.4 0.4")
		f := e.open()
		for i := range 5 {
			before := time.Now()
			e.chunk(f)
			s := r.snap("v")
			if s.Open == nil || len(s.Parts) != i+1 {
				t.Fatalf("%d parts after %d chunks\n%s", len(s.Parts), i+1, r.log.String())
			}
			if took := time.Since(before) - bench.Unit; took != 0 {
				t.Errorf("part %d took %v", i, took)
			}
			r.partsHold("v")
		}
		first := r.snap("v").Open
		e.close(f, 5)
		s = r.snap("v")
		if s.Open != nil || len(s.Window) != 2 {
			t.Fatalf("open %v, %d listed\n%s", s.Open, len(s.Window), r.log.String())
		}
		if last := s.Window[1]; last.Number != first.Number || last.Name != first.Name || !last.Date.Equal(first.Date) || last.Duration != 2*time.Second {
			t.Errorf("segment %+v is not what was open, %+v", last, first)
		}
		for range 10 {
			e.segment(5)
		}
		r.partsHold("v")
		r.media("v")
		if n := r.metric("weir_origin_segments_total"); n != 12 {
			t.Errorf("%v segments", n)
		}
		if n := r.metric("weir_origin_parts_total"); n != 60 {
			t.Errorf("%v parts", n)
		}
		if n := r.metric("weir_origin_discontinuities_total") + r.metric("weir_origin_gaps_total"); n != 0 {
			t.Errorf("%v discontinuities and gaps\n%s", n, r.log.String())
		}
	})
}

// Whatever the chunk boundaries on the way, one byte at a time too, a part is published when its
// last byte is there, and not before.
func TestByteByByte(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		for i := range 3 {
			p := e.unit()
			f.drip(p[:len(p)-1], 1)
			if n := len(r.snap("v").Parts); n != i {
				t.Fatalf("%d parts of %d chunks and almost one more", n, i)
			}
			f.send(p[len(p)-1:])
			if n := len(r.snap("v").Parts); n != i+1 {
				t.Fatalf("%d parts of %d chunks\n%s", n, i+1, r.log.String())
			}
		}
		e.close(f, 3)
		r.partsHold("v")
		r.media("v")
	})
}

// An encoder that dies in the middle of a part leaves what was whole: its segment ends with that,
// and nobody ever reads half a chunk.
func TestDeathInAPart(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		e.chunk(f)
		e.chunk(f)
		p := e.unit()
		f.send(p[:len(p)/2])
		number := r.snap("v").Next
		if err := f.cut(); err == nil {
			t.Error("the cut upload was taken")
		}
		synctest.Wait()
		s := r.snap("v")
		if s.Open != nil || s.Next != number+1 {
			t.Fatalf("open %v, next %d after %d", s.Open, s.Next, number)
		}
		r.is("parts", lasting(s.Window[1].Parts), "0.4 0.4")
		r.partsHold("v")
		// What was lost is a gap when it goes on.
		e.clock += 2 * bench.Unit
		time.Sleep(2 * bench.Unit)
		e.tell(5)
		e.segment(5)
		time.Sleep(5 * time.Second)
		s = r.snap("v")
		if len(s.Window) != 4 || s.Window[2].Upload != nil || (s.Window[2].Duration-3*bench.Unit).Abs() > time.Millisecond {
			t.Errorf("%d segments, %v\n%s", len(s.Window), s.Window[2].Duration, r.log.String())
		}
		r.media("v")
		r.partsHold("v")
	})
}
