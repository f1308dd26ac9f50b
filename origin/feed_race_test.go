package origin

import (
	"bytes"
	"encoding/binary"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
)

// Whoever ends a channel while a chunk that is whole waits for its lock ends the segment before
// that chunk: what is not listed must not be readable either.
func TestAChannelEndsWhileAChunkWaitsForItsLock(t *testing.T) {
	tier.Long(t)
	r := newRig(t, Options{Defaults: Channel{TargetDuration: 2 * time.Second}})
	defer r.close()
	src, clock, w, end := r.low(t)
	defer end()
	c := r.o.channel("c")
	_, _ = w.Write(src.MP4(clock, 1))
	_, _ = w.Write(nil)
	time.Sleep(50 * time.Millisecond)
	clock += bench.Unit
	func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		v := c.pub.Renditions().Named("v")
		u := v.Status().Open.Upload
		next := src.MP4(clock, 1)
		for _, b := range [][]byte{next[:len(next)-1], next[len(next)-1:]} { // its moof is seen before the lock is taken
			c.mu.Unlock()
			if len(b) > 1 {
				_, _ = w.Write(b)
				_, _ = w.Write(nil)
			}
			c.mu.Lock()
			if len(b) == 1 {
				_, _ = w.Write(b)
			}
		}
		time.Sleep(50 * time.Millisecond)
		if _, err := c.setState(StateEnded, time.Now()); err != nil {
			t.Error(err)
		}
		if last := v.Status().Log[len(v.Status().Log)-1]; last.Upload != u || v.Status().Open != nil || u.Buffer.Size() != last.Parts[len(last.Parts)-1].To {
			t.Errorf("the segment has %d bytes, its parts are %v", u.Buffer.Size(), last.Parts)
		}
	}()
	if m := r.media("v"); !m.EndList || len(m.Segments) != 2 {
		t.Errorf("%d segments, ended %v", len(m.Segments), m.EndList)
	}
}

// An upload that sends its first byte when a later one is being published has lost its place:
// nothing of it gets into that one's parts.
func TestAnUploadThatBeginsLateIsNotMixedIn(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		late := e.open()
		lost := e.unit()
		f := e.open()
		e.chunk(f)
		e.chunk(f)
		late.send(lost)
		e.chunk(f)
		r.partsHold("v")
		if s := r.snap("v"); s.Open == nil || lasting(s.Parts) != "0.4 0.4 0.4" {
			t.Errorf("open %+v: %s", s.Open, lasting(s.Parts))
		}
		if err := late.end(); err != nil {
			t.Error(err)
		}
		e.chunk(f)
		e.chunk(f)
		e.close(f, 5)
		e.segment(5)
		r.partsHold("v")
		m := r.media("v")
		for i, s := range m.Segments {
			if s.Discontinuity {
				t.Errorf("discontinuity before %d", i)
			}
		}
		if last := m.Segments[len(m.Segments)-1]; len(last.Parts) != 5 {
			t.Errorf("the last segment has parts %+v", last.Parts)
		}
	})
}

// An upload whose bytes drip, so that no chunk of it becomes whole, holds up nobody for longer
// than a target duration.
func TestAnUploadThatDripsHoldsNobodyUp(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		f := e.open()
		e.chunk(f)
		p := e.unit()
		var drips sync.WaitGroup
		drips.Go(func() {
			for i := range p[:len(p)-1] {
				if _, err := f.w.Write(p[i : i+1]); err != nil {
					return
				}
				time.Sleep(50 * time.Millisecond)
			}
		})
		next := e.open()
		for range 5 {
			e.chunk(next)
		}
		e.close(next, 5)
		e.segment(5)
		time.Sleep(3 * time.Second)
		s := r.snap("v")
		if n := len(s.Window); n < 4 || lasting(s.Window[n-1].Parts) != "0.4 0.4 0.4 0.4 0.4" {
			t.Errorf("%d listed, open %v", n, s.Open)
		}
		r.partsHold("v")
		_ = f.cut()
		drips.Wait()
	})
}

// A playlist that was there stays while the first segment of a new window comes.
func TestAPlaylistStaysWhileItsWindowBeginsAnew(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		e.segment(5)
		if err := r.o.End("c"); err != nil {
			t.Fatal(err)
		}
		if err := r.o.Resume("c"); err != nil {
			t.Fatal(err)
		}
		f := e.open()
		for range 5 {
			e.chunk(f)
			if a := r.get("/live/c/v/index.m3u8"); a.status != 200 || !strings.Contains(a.body, "#EXTINF") {
				t.Fatalf("%d: %s", a.status, a.body)
			}
		}
		e.close(f, 5)
		if m := r.media("v"); m.EndList || len(m.Segments) != 1 || len(m.Segments[0].Parts) != 5 {
			t.Errorf("%+v", m)
		}
		e.segment(5)
		r.partsHold("v")
	})
}

// An upload that cannot be told apart any more, and whose init segment then turns out to be
// another track's, is let go of once.
func TestAnUploadOfAnotherTrackThatGoesOnBlind(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "mute")
		e.init()
		e.segment(5)
		r.put("v-init.mp4", "\x00\x00\x00\x08free, and no init segment at all")
		f := e.open()
		e.chunk(f)
		f.send(box("moof", 1<<20+1))
		other := bytes.Clone(e.src.Init())
		for _, at := range []int{bytes.Index(other, []byte("tkhd")) + 16, bytes.Index(other, []byte("trex")) + 8} {
			binary.BigEndian.PutUint32(other[at:], 77)
		}
		r.put("v-init.mp4", string(other))
		time.Sleep(time.Second)
		f.send([]byte("more"))
		if err := f.end(); err != nil {
			t.Error(err)
		}
		time.Sleep(2 * time.Minute)
	})
}

// A network holds up three uploads, and then delivers the newest first. The others come too late, and viewers see no
// older pictures. A restart of the encoder is still published.
func TestAnUploadThatIsOvertakenIsLeftOut(t *testing.T) {
	for _, order := range [][]int{{2, 0, 1}, {1, 2, 0}, {2, 1, 0}} {
		underClock(t, Options{}, func(r *rig) {
			e := r.chunker("v", "hi")
			e.init()
			e.segment(5)
			e.segment(5)
			var held [3][]byte
			for i := range 15 {
				held[i/5] = append(held[i/5], e.unit()...)
			}
			for _, i := range order {
				r.put(e.path(e.n+i), string(held[i]))
			}
			e.n, e.names = e.n+3, nil
			e.segment(5)
			var end time.Duration
			for _, s := range r.snap("v").Window {
				if s.Upload == nil {
					continue
				}
				if s.Start < end {
					t.Errorf("order %v: segment %d begins at %v, after one that ends at %v", order, s.Number, s.Start, end)
				}
				end = s.Start + s.Duration
			}
			if end != e.clock {
				t.Errorf("order %v: the playlist ends at %v, want %v", order, end, e.clock)
			}
			next := r.snap("v").Next
			e.n, e.clock, e.names = 1, 40*time.Millisecond, nil
			e.init()
			for range 5 {
				e.segment(5)
			}
			if n := r.snap("v").Next - next; n != 5 {
				t.Errorf("order %v: %d of 5 segments after a restart", order, n)
			}
		})
	}
}

// An upload is lost, and the encoder later restarts with the next number. Those uploads are not late ones.
func TestARestartIsNotOvertaken(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		for range 3 {
			e.segment(5)
		}
		for range 5 {
			e.unit()
		}
		e.n, e.names = e.n+1, nil
		for range 12 {
			e.segment(5)
		}
		time.Sleep(8 * time.Second)
		next := r.snap("v").Next
		e.n, e.clock, e.names = 5, time.Hour, nil
		e.init()
		for range 12 {
			e.segment(5)
		}
		if n := r.snap("v").Next - next; n != 12 {
			t.Errorf("%d of 12 segments after the restart", n)
		}
	})
}

// An overtaken upload waits behind the open segment, whose next chunk is a little late. That segment stays whole.
func TestAnOvertakenUploadCutsNoSegment(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		e.segment(5)
		e.segment(5)
		var held []byte
		for range 5 {
			held = append(held, e.unit()...)
		}
		late := e.path(e.n)
		e.n, e.names = e.n+1, nil
		f := e.open()
		e.chunk(f)
		r.put(late, string(held))
		time.Sleep(150 * time.Millisecond)
		for range 4 {
			e.chunk(f)
		}
		e.close(f, 5)
		if w := r.snap("v").Window; w[len(w)-1].Duration != 5*bench.Unit || !strings.Contains(r.log.String(), "came after a later segment") {
			t.Errorf("the last segment lasts %v\n%s", w[len(w)-1].Duration, r.log.String())
		}
	})
}
