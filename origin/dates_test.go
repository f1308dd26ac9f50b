package origin

import (
	"fmt"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/playlist"
)

// ahead is by how much the end of what a rendition lists is dated after now.
func (r *rig) aheadBy(name string) time.Duration {
	r.Helper()
	s := r.media(name).Segments
	last := s[len(s)-1]
	return time.Until(last.ProgramDateTime.Add(last.Duration))
}

// A film is pushed without -re by mistake, five minutes in a moment, and then the channel as it
// should be. Ad breaks, start-over and recordings go by dates: they are right again at once.
func TestDatesAreRightAgainAfterAPushFasterThanTime(t *testing.T) {
	tier.LongIfRaced(t)
	inBoth(t, Options{}, func(s *show, e *encoder) {
		for range 150 {
			c := e.Cut(5)
			e.push(c)
			e.tell(c)
		}
		if off := s.aheadBy("hi"); off < 4*time.Minute {
			t.Fatalf("the push was not faster than time: %v", off)
		}
		s.elapse(10 * time.Second)
		s.logged("level=WARN", "reason=dates_ahead", "-re")
		e.restart(0)
		e.step(8)
		for _, name := range []string{"hi", "lo"} {
			if off := s.aheadBy(name); off.Abs() > 3*time.Second {
				t.Errorf("%s: what is pushed now is dated %v from now", name, off)
			}
		}
		start := time.Now().Add(time.Second)
		if _, _, err := s.o.AddDateRange("c", playlist.DateRange{ID: "break", Start: start, Duration: new(10 * time.Second)}); err != nil {
			t.Errorf("an ad break that begins now: %v", err)
		}
		s.counted(nil, 0)
	})
}

// An encoder's date counts, but for one that says that a segment was made after it came.
func TestADateFromAFastClockIsNotBelieved(t *testing.T) {
	f := func(off time.Duration, want time.Duration) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			begins := time.Now()
			time.Sleep(2 * time.Second)
			r.put("x0.ts", "0")
			r.put("index.m3u8", "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-PROGRAM-DATE-TIME:"+begins.Add(off).UTC().Format(time.RFC3339Nano)+"\n#EXTINF:2,\nx0.ts\n")
			if got := r.media("main").Segments[0].ProgramDateTime.Sub(begins); got != want {
				t.Errorf("a clock that is %v off: dated %v off, want %v", off, got, want)
			}
		})
	}
	f(0, 0)
	f(-3*time.Hour, -3*time.Hour) // what was recorded then
	f(time.Second, time.Second)
	f(50*time.Minute, 0)
	f(20*time.Second, 0)
}

// What was dated ahead of the clock does not stand in the way of what has these dates in truth.
func TestARecordingHoldsEachDateOnce(t *testing.T) {
	tier.LongIfRaced(t)
	onDisk(t, 82, Options{Defaults: Channel{Window: 12 * time.Second, DVR: time.Hour}}, func(m *machine) {
		e := m.encoder(bench.EncoderOptions{Continuous: true})
		began := time.Now()
		for range 60 { // two minutes of media at once
			_ = e.Step(m.Context())
		}
		time.Sleep(5 * time.Second)
		e.Restart()
		m.run(e, 4)
		first := m.watch("180p").MediaSequence
		m.halt()
		m.again()
		if got := m.watch("180p").MediaSequence; got != first {
			t.Errorf("after a restart the playlist begins with %d, and began with %d", got, first)
		}
		m.run(e, 86) // three minutes in real time
		p := m.past(at(began.Add(10*time.Second), time.Now().Add(-20*time.Second)))
		if p == nil {
			t.Fatal("nothing is kept")
		}
		var end time.Time
		var total time.Duration
		for i, s := range p.Segments {
			if off := s.ProgramDateTime.Sub(end); i > 0 && off.Abs() > time.Second {
				t.Errorf("segment %d begins %v after the one before it ends", i, off)
			}
			end = s.ProgramDateTime.Add(s.Duration)
			total += s.Duration
		}
		if total < 140*time.Second || total > 165*time.Second {
			t.Errorf("%v of some 155 s are there: %s", total, sketch(p))
		}
	})
}

// An encoder whose clock is slow dates its programme in the past: nobody sees an ad break that is
// to begin now, and the log says why.
func TestDatesBehindTheClockAreWarnedOf(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		for i := range 5 {
			r.put(fmt.Sprintf("x%d.ts", i), "media")
			time.Sleep(2 * time.Second)
			date := time.Now().Add(-50*time.Minute - 2*time.Second).UTC().Format(time.RFC3339Nano)
			r.put("index.m3u8", fmt.Sprintf("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:%d\n#EXT-X-PROGRAM-DATE-TIME:%s\n#EXTINF:2,\nx%d.ts\n", i, date, i))
		}
		r.logged("level=WARN", "reason=dates_behind", "50m")
	})
}

// An encoder that begins with seconds that it has kept sends them faster than they were taken, and says when that was:
// else its viewers' players would take themselves to be ahead of live.
func TestMediaHaveTheDateThatTheirUploadSays(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		e := r.chunker("v", "hi")
		e.init()
		taken := time.Now().Add(-10 * time.Second)
		for range 3 {
			f := r.begin(e.path(e.n), web.MediaDate, taken.Add(e.clock).Format(time.RFC3339Nano))
			e.n++
			for range 5 {
				e.chunk(f)
			}
			e.close(f, 5)
		}
		for i, s := range r.media("v").Segments {
			if off := s.ProgramDateTime.Sub(taken) - time.Duration(i)*5*bench.Unit; off.Abs() > time.Millisecond {
				t.Errorf("segment %d is dated %v too late", i, off)
			}
		}
	})
}
