package origin

import (
	"testing"
	"time"

	"weir/bench"
	"weir/origin/internal/channel/live"
)

// Rows of the standards as far as ingest decides them: what of them viewers see is held elsewhere.

// LL-03: the parts of a segment, one behind the other, are its bytes; and those are what came.
func TestLL03Ingest(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.size = 777
		e.init()
		for range 4 {
			e.segment(5)
		}
		r.partsHold("v")
		for i, seg := range r.snap("v").Window {
			var want []byte
			for _, p := range e.sent[i : i+1] {
				want = append(want, p...)
			}
			if got := r.get("/live/c/v/" + seg.Name).body; got != string(want) || len(seg.Parts) != 5 {
				t.Errorf("segment %d has %d bytes and %d parts, %d bytes came", i, len(got), len(seg.Parts), len(want))
			}
		}
	})
}

// LL-06: while its encoder runs a part follows the one before within PART-TARGET, over the ends of
// segments too.
func TestLL06Ingest(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		chain := r.o.channel("c").pub.Renditions().Named("v").View.Live
		done := make(chan struct{})
		go func() {
			defer close(done)
			last, total := time.Now(), 0
			for total < 40 {
				was := chain.Latest()
				s, err := chain.Await(r.Context(), live.Goal{MSN: was.Next, Part: len(was.Parts)}, time.Now(), time.Second)
				if err != nil {
					return
				}
				n := len(s.Parts)
				for _, seg := range s.Window[1:] {
					n += len(seg.Parts)
				}
				if n == total {
					continue
				}
				if took := time.Since(last); took > s.PartTarget {
					t.Errorf("part %d came %v after the one before", n, took)
				}
				last, total = time.Now(), n
			}
		}()
		for range 8 {
			e.segment(5)
		}
		<-done
	})
}

// IN-09: the first part is published when its last byte has come, within PART-TARGET and 100 ms of
// the beginning of its upload, which is still open.
func TestIN09Ingest(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		begun := time.Now()
		f := e.open()
		e.chunk(f)
		s := r.snap("v")
		if took := time.Since(begun); len(s.Parts) != 1 || took > s.PartTarget+100*time.Millisecond {
			t.Errorf("%d parts after %v", len(s.Parts), took)
		}
		if n := r.metric("weir_origin_part_delay_seconds"); n != 1 {
			t.Errorf("the delay of %v parts was measured", n)
		}
		e.chunk(f)
		e.close(f, 2)
		if d := r.snap("v").Window[1].Duration; d != 2*bench.Unit {
			t.Errorf("it lasts %v", d)
		}
	})
}
