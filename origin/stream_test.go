package origin

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
)

// A caster is an encoder that pushes a stream: chunks of bench.Unit, and no playlists.
type caster struct {
	r     *rig
	path  string
	src   *bench.Source
	clock time.Duration // media time
}

func (r *rig) caster(path, source string) *caster {
	src, err := bench.NewSource(source)
	if err != nil {
		r.Fatal(err)
	}
	return &caster{r: r, path: path, src: src}
}

// chunk is the next chunk of its media.
func (e *caster) chunk() []byte {
	p := e.src.MP4(e.clock, 1)
	e.clock += bench.Unit
	return p
}

// cast sends n chunks to all of flows, each as it is made.
func (e *caster) cast(n int, flows ...*flow) {
	for range n {
		time.Sleep(bench.Unit)
		p := e.chunk()
		for _, f := range flows {
			f.send(p)
		}
	}
}

// open begins an endless body with its init segment.
func (e *caster) open() *flow {
	f := e.r.begin(e.path)
	f.send(e.src.Init())
	return f
}

// segment makes a request of n chunks.
func (e *caster) segment(n int) {
	f := e.r.begin(e.path)
	e.cast(n, f)
	if err := f.end(); err != nil {
		e.r.Errorf("PUT %s: %v", f.path, err)
	}
	synctest.Wait()
}

// steady demands that a rendition lists n segments of five units each, one behind the other.
func (r *rig) steady(name string, n int) {
	r.Helper()
	s := r.snap(name)
	if len(s.Window) != n {
		r.Errorf("%s: %d segments are listed, want %d\n%s", name, len(s.Window), n, r.log.String())
	}
	for _, seg := range s.Window {
		if seg.Duration != 5*bench.Unit || seg.Upload == nil || seg.Timeline != s.Window[0].Timeline {
			r.Errorf("%s: segment %d lasts %v, timeline %d, gap %v", name, seg.Number, seg.Duration, seg.Timeline, seg.Upload == nil)
		}
	}
	r.partsHold(name)
}

func (r *rig) counts(name string, want float64) {
	r.Helper()
	if got := r.metric(name); got != want {
		r.Errorf("%s is %v, want %v\n%s", name, got, want, r.log.String())
	}
}

// IN-10: "A single endless POST with header and all fragments" is cut where a decoder can start,
// its first segment says how long they are, and from the second on it is published by parts.
func TestIN10AnEndlessPostIsCutIntoSegments(t *testing.T) {
	for _, path := range []string{"Streams(v.cmfv)", "v.mp4", "Switching(1)/Streams(v.cmfv)"} {
		underClock(t, Options{Defaults: Channel{Window: time.Hour, Retention: time.Hour}}, func(r *rig) {
			e := r.caster(path, "hi")
			f := e.open()
			e.cast(5, f)
			if c := r.o.channel("c"); len(c.pub.Renditions()) != 0 {
				t.Fatal("it is published before its first segment is whole")
			}
			e.cast(1, f)
			r.steady("v", 1)
			if s := r.snap("v"); s.Target != 2 || s.PartTarget != bench.Unit || len(s.Parts) != 1 {
				t.Fatalf("target %d, part %v, %d parts\n%s", s.Target, s.PartTarget, len(s.Parts), r.log.String())
			}
			for i := range 60 {
				e.cast(1, f)
				if n := len(r.snap("v").Parts); n != (1+i)%5+1 {
					t.Fatalf("%d parts are open after %d more chunks", n, i+1)
				}
			}
			r.steady("v", 13)
			r.media("v")
			if err := f.end(); err != nil {
				t.Error(err)
			}
			synctest.Wait()
			if s := r.snap("v"); s.Open != nil || s.Ended || len(s.Window) != 14 || s.Window[13].Duration != bench.Unit {
				t.Errorf("after the end: %+v\n%s", s, r.log.String())
			}
			r.counts("weir_origin_discontinuities_total", 0)
			r.counts("weir_origin_gaps_total", 0)
		})
	}
}

// Players ask for the multivariant playlist first. It comes with the first segment of a stream, though
// the request that brings that goes on.
func TestAnEndlessStreamCanBePlayedFromItsFirstSegmentOn(t *testing.T) {
	underClock(t, Options{Defaults: Channel{Renditions: []string{"v"}}}, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(6, f)
		r.steady("v", 1)
		if a := r.get("/live/c/index.m3u8"); a.status != 200 {
			t.Errorf("the first segment is listed, and the multivariant playlist is %d", a.status)
		}
		if err := f.end(); err != nil {
			t.Error(err)
		}
	})
}

// IN-09: the same, one request a segment (interface 1 since 1.1): parts come out of requests that
// are still open.
func TestIN09SegmentsArePostedToOnePlace(t *testing.T) {
	underClock(t, Options{Defaults: Channel{Window: time.Hour, Retention: time.Hour}}, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		r.put(e.path, "") // "POST of the CMAF header (or empty) to the publishing point to test it"
		r.put(e.path, string(e.src.Init()))
		e.segment(5)
		r.steady("v", 1)
		f := r.begin(e.path)
		for i := range 5 {
			e.cast(1, f)
			if s := r.snap("v"); len(s.Parts) != i+1 {
				t.Fatalf("%d parts of %d chunks\n%s", len(s.Parts), i+1, r.log.String())
			}
		}
		_ = f.end()
		for range 10 {
			e.segment(5)
		}
		r.steady("v", 12)
		r.counts("weir_origin_parts_total", 60)
		r.counts("weir_origin_discontinuities_total", 0)
		r.media("v")
	})
}
