package origin

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/playlist"
)

var long = Options{Defaults: Channel{Window: time.Hour, Retention: time.Hour}}

// boxOf is an ISO 14496-12 box.
func boxOf(kind string, body ...byte) []byte {
	n := len(body) + 8
	return append([]byte{byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n), kind[0], kind[1], kind[2], kind[3]}, body...)
}

// branded is a chunk behind a styp of that brand.
func branded(brand string, chunk []byte) []byte {
	if i := bytes.Index(chunk, []byte("moof")); i > 0 {
		chunk = chunk[i-4:]
	}
	return append(boxOf("styp", []byte("msdh\x00\x00\x00\x00msdh"+brand)...), chunk...)
}

// Sound that is pushed without end is cut where pictures are, and is their group.
func TestSoundIsCutWherePicturesAre(t *testing.T) {
	underClock(t, long, func(r *rig) {
		v, a := r.caster("Streams(v.cmfv)", "mute"), r.caster("Streams(a.cmfa)", "sound")
		fa, fv := a.open(), v.open() // sound first
		for range 40 {
			time.Sleep(bench.Unit)
			fa.send(a.chunk())
			fv.send(v.chunk())
		}
		pictures, sound := r.snap("v"), r.snap("a")
		if len(pictures.Window) != 7 || len(sound.Window) < 6 {
			t.Fatalf("%d and %d segments\n%s", len(pictures.Window), len(sound.Window), r.log.String())
		}
		for i, s := range sound.Window {
			// Where nothing was cut yet, sound that is ahead is cut a chunk late.
			if off := (s.Start - pictures.Window[i].Start).Abs(); off > bench.Unit || off > bench.Unit/2 && i != 1 {
				t.Errorf("segment %d of sound begins %v beside that of pictures", i, off)
			}
		}
		m, err := playlist.ParseMultivariant([]byte(r.get("/live/c/index.m3u8").body))
		if err != nil || len(m.Variants) != 1 || len(m.Renditions) != 1 || m.Renditions[0].Type != "AUDIO" || m.Variants[0].Audio == "" {
			t.Errorf("%+v, %v", m, err)
		}
		r.media("v")
		r.media("a")
		_, _ = fa.end(), fv.end()
	})
}

// Sound without pictures is cut at multiples of the target duration.
func TestSoundAloneIsCutToo(t *testing.T) {
	underClock(t, long, func(r *rig) {
		a := r.caster("Streams(a.cmfa)", "sound")
		f := a.open()
		a.cast(41, f)
		s := r.snap("a")
		if s.Target != 2 || len(s.Window) != 8 {
			t.Fatalf("target %d, %d segments\n%s", s.Target, len(s.Window), r.log.String())
		}
		for _, seg := range s.Window {
			if off := (seg.Duration - 2*time.Second).Abs(); off > bench.Unit/2 {
				t.Errorf("a segment lasts %v", seg.Duration)
			}
		}
		r.media("a")
		_ = f.end()
	})
}

// IN-13: lmsg ends the stream where an encoder may do that, and so does the mfra at the end of a
// file; otherwise it stands open. What comes after the end is a new window.
func TestIN13LastSegment(t *testing.T) {
	f := func(ends bool, tail func(e *caster, f *flow), want bool) {
		t.Helper()
		o := long
		o.Defaults.EndWithEncoder = ends
		underClock(t, o, func(r *rig) {
			e := r.caster("Streams(v.cmfv)", "hi")
			f := e.open()
			e.cast(8, f)
			tail(e, f)
			_ = f.end()
			synctest.Wait()
			if s := r.snap("v"); s.Ended != want || s.Open != nil || len(s.Window) != 2 {
				t.Errorf("ended %v, want %v; %d segments\n%s", s.Ended, want, len(s.Window), r.log.String())
			}
			time.Sleep(5 * time.Second)
			e.clock = 0
			f = e.open()
			e.cast(17, f) // the very same again is taken for a repetition for a target duration
			if s := r.snap("v"); s.Ended || len(s.Window) < 2 {
				t.Errorf("after its return: ended %v, %d segments\n%s", s.Ended, len(s.Window), r.log.String())
			}
			r.media("v")
			_ = f.end()
		})
	}
	lmsg := func(e *caster, f *flow) { f.send(branded("lmsg", e.chunk())) }
	mfra := func(e *caster, f *flow) { f.send(e.chunk()); f.send(boxOf("mfra", make([]byte, 40)...)) }
	f(true, lmsg, true)
	f(false, lmsg, false)
	f(true, mfra, true)
	f(true, func(e *caster, f *flow) { f.send(e.chunk()) }, false)
}

// Filler is published like media, and counted.
func TestFillerIsCounted(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(6, f)
		for range 3 {
			time.Sleep(bench.Unit)
			f.send(branded("slat", e.chunk()))
		}
		if n := len(r.snap("v").Parts); n != 4 {
			t.Errorf("%d parts", n)
		}
		r.counts("weir_origin_filler_chunks_total", 3)
		_ = f.end()
	})
}

// An endless body is bounded by segment, not as a whole, and charged with what is held of it.
func TestAnEndlessBodyIsBoundedBySegment(t *testing.T) {
	src, _ := bench.NewSource("hi")
	one := int64(len(src.MP4(0, 1)))
	o := Options{MaxUpload: 8 * one, Defaults: Channel{Window: 12 * time.Second, Retention: time.Second, TargetDuration: 2 * time.Second}}
	underClock(t, o, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(200, f)
		if s := r.snap("v"); s.Next-s.Window[0].Number != uint64(len(s.Window)) || len(s.Parts) == 0 {
			t.Errorf("%+v", s)
		}
		if held, used := r.o.channel("c").pub.Store.Held(), r.slab.InUse(); held > 2*used || held > 200*one {
			t.Errorf("%d bytes are charged, %d are held", held, used)
		}
		_ = f.end()
		synctest.Wait()
		// and one without a place to be cut is refused
		x := r.caster("Streams(w.cmfv)", "hi")
		f = x.open()
		p := x.chunk()
		f.send(p[:len(p)-1])
		for range 9 {
			f.send(p)
		}
		if err := f.end(); err == nil {
			t.Error("a body without an end to its segment is taken")
		}
		synctest.Wait()
		if held, used := r.o.channel("c").pub.Store.Held(), r.slab.InUse(); held > used {
			t.Errorf("%d bytes are charged, %d are held", held, used)
		}
	})
}

// IN-07: media without an init segment are held for two target durations, then refused with 412
// until it comes.
func TestIN07AStreamWithoutInit(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		e.segment(5)
		e.segment(5) // for up to 2 x 2 s that is no fault
		time.Sleep(2100 * time.Millisecond)
		r.refused("/ingest/c/"+e.path, string(e.chunk()), 412)
		r.put(e.path, string(e.src.Init()))
		for range 3 {
			e.segment(5)
		}
		r.steady("v", 3)
	})
	underClock(t, long, func(r *rig) { // in time
		e := r.caster("Streams(v.cmfv)", "hi")
		e.segment(5)
		r.put(e.path, string(e.src.Init()))
		e.segment(5)
		r.steady("v", 2)
	})
}

// Where nothing is to be published by parts, or nothing comes in chunks, streams are published
// segment by segment.
func TestStreamsWithoutParts(t *testing.T) {
	o := long
	o.Defaults.NoParts = true
	underClock(t, o, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(26, f)
		r.steady("v", 5)
		if s := r.snap("v"); s.PartTarget != 0 || s.Open != nil {
			t.Errorf("%+v", s)
		}
		r.media("v")
		_ = f.end()
	})
	underClock(t, long, func(r *rig) { // bursts
		e := r.caster("Streams(v.cmfv)", "hi")
		r.put(e.path, string(e.src.Init()))
		for range 6 {
			time.Sleep(2 * time.Second)
			r.put(e.path, string(e.src.MP4(e.clock, 5)))
			e.clock += 5 * bench.Unit
		}
		r.steady("v", 6)
		if s := r.snap("v"); s.PartTarget != 0 {
			t.Errorf("PART-TARGET is %v", s.PartTarget)
		}
		r.media("v")
	})
}

// What an operator ended takes nothing more, also of a body that goes on.
func TestAnEndedChannelStopsABody(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(8, f)
		if err := r.o.End("c"); err != nil {
			t.Fatal(err)
		}
		e.cast(1, f)
		_, refusal := r.send("PUT", "/ingest/c/"+e.path, strings.NewReader("x"))
		if err := f.end(); refusal == nil || web.StatusOf(err) != web.StatusOf(refusal) {
			t.Errorf("%v, a new one is refused with %v", err, refusal)
		}
		if s := r.snap("v"); !s.Ended || s.Open != nil {
			t.Errorf("%+v", s)
		}
	})
}

// A body that has no end by itself does not hold up the end of the process.
func TestABodyWithoutEndIsCutWhenTheProcessEnds(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(8, f)
		r.o.Leave()
		e.cast(1, f)
		if err := f.end(); web.StatusOf(err) != 503 {
			t.Errorf("%v", err)
		}
		synctest.Wait()
		if s := r.snap("v"); s.Open != nil || len(s.Window) != 2 || s.Window[1].Duration != 3*bench.Unit {
			t.Errorf("%+v", s)
		}
	})
}

// A source that joins in the middle of a group of pictures makes one odd segment, and those
// after it begin with key frames again; a first one that is short fixes no target duration.
func TestABodyThatBeginsInTheMiddle(t *testing.T) {
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		for i := range 34 {
			time.Sleep(bench.Unit)
			p := e.chunk()
			if (i+3)%5 != 0 { // groups of five, and it joins two before the next
				p = dependent(t, p)
			}
			f.send(p)
		}
		s := r.snap("v")
		if len(s.Window) < 6 || s.Window[0].Duration != 7*bench.Unit || s.Target != 3 {
			t.Fatalf("%d segments, the first of %v\n%s", len(s.Window), s.Window[0].Duration, r.log.String())
		}
		for _, seg := range s.Window[1:] {
			if seg.Duration != 5*bench.Unit || !seg.Parts[0].Independent {
				t.Errorf("segment %d lasts %v, independent %v", seg.Number, seg.Duration, seg.Parts[0].Independent)
			}
		}
		_ = f.cut()
		was := len(s.Window)
		f = e.open() // in the middle again
		for i := range 12 {
			time.Sleep(bench.Unit)
			p := e.chunk()
			if (i+3)%5 != 0 {
				p = dependent(t, p)
			}
			f.send(p)
		}
		s = r.snap("v")
		if n := len(s.Window); n != was+3 || s.Window[n-2].Duration != 2*bench.Unit || s.Window[n-1].Duration != 5*bench.Unit {
			t.Errorf("%d segments after %d, the last of %v and %v\n%s", n, was, s.Window[n-2].Duration, s.Window[n-1].Duration, r.log.String())
		}
		_ = f.end()
	})
	underClock(t, long, func(r *rig) {
		e := r.caster("Streams(v.cmfv)", "hi")
		f := e.open()
		e.cast(2, f)
		_ = f.cut()
		f = e.open()
		e.cast(11, f)
		if s := r.snap("v"); s.Target != 2 {
			t.Errorf("target %d", s.Target)
		}
		_ = f.end()
	})
}

// dependent makes the pictures of a chunk such that none of them can be decoded by itself.
func dependent(t *testing.T, p []byte) []byte {
	p = bytes.Clone(p)
	at := bytes.Index(p, []byte("trun")) // of the first track, pictures
	if at < 0 || p[at+7]&4 == 0 {
		t.Fatal("the source has no first_sample_flags")
	}
	off := at + 12
	if p[at+7]&1 != 0 {
		off += 4
	}
	p[off+1] |= 1 // sample_is_non_sync_sample
	return p
}
