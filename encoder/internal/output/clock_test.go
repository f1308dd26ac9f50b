package output

import (
	"bytes"
	"context"
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// lead returns by how much the newest segment of a rendition ends after the present.
func (s *station) lead(name string) time.Duration {
	s.t.Helper()
	m, err := playlist.ParseMedia(s.get(name + "/steady.m3u8"))
	if err != nil {
		s.t.Fatal(err)
	}
	last := m.Segments[len(m.Segments)-1]
	return time.Until(last.ProgramDateTime.Add(last.Duration))
}

func spanOf(from, to time.Time) string {
	return playlist.Span{Start: from.Truncate(time.Second), End: to.Truncate(time.Second)}.String()
}

// recorded returns how much catch-up has of a rendition between two times.
func (s *station) recorded(name string, from, to time.Time) (total time.Duration) {
	s.t.Helper()
	m, err := playlist.ParseMedia(s.get(spanOf(from, to) + "/" + name + "/index.m3u8"))
	if err != nil {
		s.t.Fatal(err)
	}
	for _, x := range m.Segments {
		total += x.Duration
	}
	return total
}

// timestamps is the [mpegts.Sink] of a viewer, who notes the longest and the shortest step from frame to frame of video.
type timestamps struct {
	frames, last, longest, shortest int64
}

func (*timestamps) Streams([]mpegts.Stream) {}

func (x *timestamps) Unit(u *mpegts.Unit) {
	if u.PID != mpegts.FirstPID {
		return
	}
	step := mpegts.Since(u.DTS, x.last)
	switch x.frames {
	case 0:
	case 1:
		x.longest, x.shortest = step, step
	default:
		x.longest, x.shortest = max(x.longest, step), min(x.shortest, step)
	}
	x.frames, x.last = x.frames+1, u.DTS
}

// watch reads a path of MPEG-TS until it ends, or for so long.
func (s *station) watch(path string, lasts time.Duration) (x timestamps) {
	ctx, cancel := context.WithTimeout(s.t.Context(), lasts)
	defer cancel()
	resp, err := new(progressive.Group).Viewers(s.origin.Load().Viewers()).Serve(ctx, &web.Request{Method: "GET", Path: "/live/c/" + path})
	if err != nil || resp.Status != 200 {
		s.t.Error(path, resp, err)
		return x
	}
	defer resp.Close()
	d, from := mpegts.NewDemuxer(&x, mpegts.DemuxerOptions{}), web.NewReader(ctx, resp.Body, 0)
	for buf := make([]byte, 64<<10); err == nil; {
		var n int
		n, err = from.Read(buf)
		d.Write(buf[:n], time.Time{})
	}
	return x
}

func (x timestamps) check(t *testing.T, what string, frames int64) {
	t.Helper()
	if x.frames < frames || x.shortest < 3599 || x.longest > 3601 {
		t.Errorf("%s has %d frames of %d, which are %d to %d ticks apart", what, x.frames, frames, x.shortest, x.longest)
	}
}

func withDVR(t *testing.T) origin.Options {
	o := withStore(t)
	o.Defaults.DVR = time.Hour
	return o
}

// The drift is exaggerated. The dates stay near the clock, catch-up has all that was aired, and the steps reach neither the
// timestamps of MPEG-TS nor the periods of DASH. An encoder with a name is spliced, and one without a clock is like FFmpeg.
func TestDatesFollowTheClockAndNothingElseNotices(t *testing.T) {
	f := func(name, encoder string, p publisher) {
		t.Run(name, func(t *testing.T) {
			opts := withDVR(t)
			synctest.Test(t, func(t *testing.T) {
				s := newStation(t, opts)
				s.step, p.name = 900*time.Millisecond, 'a'
				out, _ := s.encoder(encoder)
				watched := make(chan timestamps, 1)
				time.AfterFunc(8*time.Second, func() { watched <- s.watch("index.ts", 150*time.Second) })
				began := p.send(t, out, 300*time.Second)
				time.Sleep(100 * time.Millisecond)
				for _, name := range []string{"video", "audio", "text"} {
					if lead := s.lead(name); lead.Abs() > 6*time.Second {
						t.Errorf("%s is dated %v from the clock", name, lead)
					}
				}
				s.judge(1, "a")
				s.checkPeriods(1)
				s.checkRenditionsAgree(15 * time.Millisecond)
				s.checkTimeSource(300*time.Second - time.Since(began))
				(<-watched).check(t, "the live stream", 100*25)

				time.Sleep(3 * time.Minute)
				end := time.Now()
				publisher{name: 'b'}.send(t, out, 10*time.Second)
				if got := s.recorded("video", began, end); got != 300*time.Second {
					t.Errorf("catch-up has %v", got)
				}
				s.watch(spanOf(began, end.Add(-time.Second))+"/index.ts", time.Minute).check(t, "catch-up", 300*25-1)
				s.watch(spanOf(began.Add(20*time.Second), time.Time{})+"/index.ts", time.Second).checkStart(t)
			})
		})
	}
	const fast, slow = -60 * time.Millisecond, 40 * time.Millisecond
	f("fast", "", publisher{slow: fast, clocked: true})
	f("slow", "", publisher{slow: slow, clocked: true})
	f("fast and spliced", "x", publisher{slow: fast, clocked: true})
	f("fast by its arrivals", "", publisher{slow: fast})
	f("slow by its arrivals", "x", publisher{slow: slow / 2})
}

// checkStart checks a start-over, which begins where the dates and the media dates were still close.
func (x timestamps) checkStart(t *testing.T) {
	t.Helper()
	if x.frames < 260*25 || x.frames > 296*25 || x.shortest <= 0 {
		t.Errorf("a start-over has %d frames, which are at least %d ticks apart", x.frames, x.shortest)
	}
}

// checkRenditionsAgree checks that players find the same moment under one date in all renditions. The largest step
// depends on the duration of a segment, so audio may take a few milliseconds of it later. Subtitles decide on no step,
// so a segment of theirs that arrives before the others takes it with the next one.
func (s *station) checkRenditionsAgree(within time.Duration) {
	s.t.Helper()
	video, audio, text := s.segments("video"), s.segments("audio"), s.segments("text")
	for i := range min(len(video), len(audio), len(text)) {
		date := video[i].ProgramDateTime
		heard := audio[i].ProgramDateTime.Add(video[i].start - audio[i].start)
		isSubtitled := func(at time.Time) bool { return text[i].ProgramDateTime.Sub(at).Abs() <= 3*time.Millisecond }
		agree := i == 0 || isSubtitled(date) || isSubtitled(video[i-1].ProgramDateTime.Add(video[i].start-video[i-1].start))
		if heard.Sub(date).Abs() > within || !agree {
			s.t.Fatalf("segment %d is dated %v, its audio %v and its subtitles %v", i, date, heard, text[i].ProgramDateTime)
		}
	}
}

var timeSource = regexp.MustCompile(`weir-time\?lead=(-?\d+)`)

// checkTimeSource checks by how much the clock of DASH players is ahead: they go by the media.
func (s *station) checkTimeSource(want time.Duration) {
	s.t.Helper()
	mpd := s.get("steady.mpd")
	found := timeSource.FindSubmatch(mpd)
	if found == nil {
		s.t.Fatalf("the time source is the clock:\n%s", mpd)
	}
	if lead, _ := strconv.Atoi(string(found[1])); (time.Duration(lead)*time.Second-want).Abs() > 5*time.Second || bytes.Count(mpd, []byte("<Period ")) != 1 {
		s.t.Errorf("want one period and a lead of %v:\n%s", want, mpd)
	}
}

// After a drift, the next origin has to go on with the same media dates, or viewers of MPEG-TS and DASH would jump.
func TestASlewOutlastsARestartAndAMove(t *testing.T) {
	f := func(name string, slow time.Duration, next publisher, change func(s *station, first, second origin.Options)) {
		t.Run(name, func(t *testing.T) {
			first, second := withStore(t), withStore(t)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
				s := newStation(t, first)
				if err := s.origin.Load().Moves().Continue("c", 1, nil); err != nil {
					t.Fatal(err)
				}
				out, end := s.encoder("")
				publisher{name: 'a', slow: slow, clocked: true}.send(t, out, 100*time.Second)
				end()
				time.Sleep(3 * time.Second)
				change(s, first, second)
				out, _ = s.encoder("")
				next.name, next.clocked = 'b', true
				next.send(t, out, 40*time.Second)
				s.checkTimeSource(-500 * slow)
				if lead := s.lead("video"); lead > time.Second || lead < -3*time.Second {
					t.Errorf("the video is dated %v from the clock", lead)
				}
			})
		})
	}
	restart := func(s *station, first, _ origin.Options) {
		s.stop()
		if err := s.start(first).Moves().Continue("c", 1, nil); err != nil {
			s.t.Fatal(err)
		}
	}
	death := func(s *station, _, second origin.Options) {
		checkpoint := s.origin.Load().Moves().Checkpoint("c")
		s.stop()
		if err := s.start(second).Moves().Continue("c", 2, checkpoint); err != nil {
			s.t.Fatal(err)
		}
	}
	move := func(s *station, first, second origin.Options) {
		s.origin.Load().Moves().Yield("c")
		death(s, first, second)
	}
	const fast, slow = -40 * time.Millisecond, 40 * time.Millisecond
	f("restart", fast, publisher{}, restart)
	f("restart with another format", slow, publisher{rate: 44100}, restart)
	f("move", fast, publisher{}, move)
	f("death", fast, publisher{}, death)
}

// The first viewer of a channel on demand stays on its tap, whose clock references must keep their distance from the frames.
func TestATapTakesNoSteps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		out, _ := s.encoder("")
		var lasts time.Duration
		time.AfterFunc(time.Second, func() {
			first := out.Tap().First()
			for b := first; b != nil; b = out.Tap().Await(t.Context(), b.Number+1) {
				lasts = b.End.Sub(first.Start)
			}
		})
		publisher{name: 'a', slow: 20 * time.Millisecond, clocked: true, tapped: true}.send(t, out, 40*time.Second)
		synctest.Wait()
		if lasts < 38*time.Second || lasts > 40*time.Second {
			t.Errorf("40 s of media last %v in the tap", lasts)
		}
	})
}

// quietStation returns a station without a viewer, for runs that are too long to keep all segments. Its origin does not
// run, since a month of its ticks would take minutes.
func quietStation(t *testing.T) *station {
	s := &station{t: t, seen: map[string][]seen{}}
	o, err := origin.New(origin.Options{Defaults: origin.Channel{NoParts: true, Window: 30 * time.Second, Retention: time.Minute}})
	if err != nil {
		t.Fatal(err)
	}
	s.origin.Store(o)
	t.Cleanup(func() { _ = o.Close() })
	return s
}

// A clock that is 50 ppm off gains 130 s in that time.
func TestDatesAreWithinASecondAfterThirtyDays(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		s := quietStation(t)
		out, _ := s.encoder("")
		out.opts.Segment, out.opts.PartTarget = time.Minute, time.Hour
		p := publisher{name: 'a', slow: -10 * time.Microsecond, clocked: true, chunk: time.Minute, frame: 108000, rate: 11025}
		p.send(t, out, 30*24*time.Hour)
		time.Sleep(100 * time.Millisecond)
		s.look()
		s.checkRenditionsAgree(3 * time.Millisecond)
		if lead := s.lead("video"); lead.Abs() > time.Second {
			t.Errorf("the video is dated %v from the clock", lead)
		}
		s.checkTimeSource(130 * time.Second)
	})
}

// A browser plays the frames of audio back to back, whatever their timestamps say. So their sum has to keep up with the
// video, although no stream ends on a frame of both. Every tenth has a new encoder.
func TestAudioAndDatesHoldThroughTwoThousandReconnects(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		s, random := quietStation(t), rand.New(rand.NewPCG(9, 2))
		out, end := s.encoder("")
		var zero, heard time.Duration // where the audio began, and how long its frames have played
		for n := range 2000 {
			p := publisher{name: 'a', rate: 44100, frame: 3003, clocked: true, lacks: random.Int64N(3), outlasts: random.IntN(2) == 0, follows: time.Now()}
			if n%10 == 9 {
				end()
				time.Sleep(time.Second)
				out, end = s.encoder("")
			}
			time.Sleep(time.Duration(random.IntN(3)*random.IntN(1500)) * time.Millisecond)
			began := p.send(t, out, time.Duration(15+random.IntN(10))*200*time.Millisecond)
			time.Sleep(time.Millisecond)
			if lead := s.lead("video"); lead.Abs() > time.Second {
				t.Fatalf("after stream %d, which began at %v, the video is dated %v from the clock", n, began, lead)
			}
			counted := len(s.segments("audio"))
			s.read("audio", s.get("audio/steady.m3u8"))
			all := s.segments("audio")
			for _, x := range all[counted:] {
				if zero == 0 {
					zero = x.start
				}
				if off := zero + heard - x.start; off.Abs() > 40*time.Millisecond || x.Gap {
					t.Fatalf("after stream %d the audio is heard %v late; a gap: %v", n, off, x.Gap)
				}
				heard += time.Duration(x.samples) * 1024 * time.Second / 44100
			}
			s.seen["audio"] = all[len(all)-1:]
		}
		if s.tags > 0 || heard < 2000*3*time.Second {
			t.Errorf("%d discontinuities, and %v of audio", s.tags, heard)
		}
	})
}
