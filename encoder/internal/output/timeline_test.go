package output

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/subtitle"
	"weir/internal/format/cmaf"
	"weir/internal/format/timedtext"
	"weir/internal/media"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// A publisher is H.264 at 25 frames a second with a key frame each 2 s, AAC and subtitles. All its samples end with its name.
type publisher struct {
	name     byte
	level    byte          // in its parameter set; 0: the usual one
	rate     int           // of its audio; 0: 48 kHz
	tracks   int           // of audio, beyond the first
	early    time.Duration // by how much its first frame is dated before it arrives
	slow     time.Duration // by how much its clock falls behind in each chunk of 200 ms
	outlasts bool          // its last frame of audio ends after the video, as an encoder's does
	lacks    int64         // so many frames of audio at its end
	follows  time.Time     // as in [Stream.Follows]
	tapped   bool          // it also writes to a tap
	clocked  bool          // the stream follows its clock, as those of an encoder do
	chunk    time.Duration // 0: 200 ms
	frame    int64         // ticks of a frame of video; 0: 3600
}

func (p publisher) header(t *testing.T) (*fragment.Header, []Rendition) {
	t.Helper()
	sps := []byte{0x67, 0x42, 0xc0, cmp.Or(p.level, 0x0c), 0xda, 0x05, 0x07, 0xe8, 0x40, 0, 0, 3, 0, 0x40, 0, 0, 0x0c, 0x83, 0xc5, 0x0a, 0xa8}
	entries := []cmaf.Entry{{Name: "avc1", Timescale: 90000, SPS: [][]byte{sps}, PPS: [][]byte{{0x68, 0xce, 0x3c, 0x80}}, Parameters: cmaf.Parameters{Width: 320, Height: 240}}}
	list := []Rendition{{Name: "video", Kind: cmaf.Video, Rate: 1e6}}
	for i := range 1 + p.tracks {
		config := map[int][]byte{0: {0x11, 0x90}, 44100: {0x12, 0x10}, 11025: {0x15, 0x10}}[p.rate]
		entries = append(entries, cmaf.Entry{Name: "mp4a", Timescale: uint32(cmp.Or(p.rate, 48000)), Channels: 2, Object: 0x40, Config: config})
		list = append(list, Rendition{Name: "audio" + "2"[:i], Track: 1 + i, Kind: cmaf.Audio, Group: "aac", Rate: 1e5})
	}
	init, err := cmaf.WriteInit(entries)
	if err != nil {
		t.Fatal(err)
	}
	tracks, err := cmaf.Split(init, 0)
	if err != nil {
		t.Fatal(err)
	}
	text := &subtitle.Track{}
	text.Add(subtitle.Cue{Start: fragment.Zero + 4*time.Second, End: fragment.Zero + 5*time.Second, Text: string(p.name)})
	return &fragment.Header{Init: init, Tracks: tracks}, append(list, Rendition{Name: "text", Kind: cmaf.Text, Text: subtitle.View{Track: text}})
}

// send has the publisher on air for so long, and returns the date of its first frame.
func (p publisher) send(t *testing.T, out *Output, lasts time.Duration) time.Time {
	t.Helper()
	h, list := p.header(t)
	out.AwaitEdge()
	began := time.Now().Add(-p.early)
	s, sent := out.Begin(h, list, began, false), make([]int64, len(h.Tracks)) // frames, by track
	defer s.End()
	s.Follows(p.follows)
	zero, chunk := began, cmp.Or(p.chunk, 200*time.Millisecond)
	if p.tapped {
		s.OpenTap()
	}
	if p.clocked {
		s.FollowClock(func() time.Time { return zero })
	}
	for until := chunk; until <= lasts; until += chunk {
		zero = began.Add(until / (200 * time.Millisecond) * p.slow)
		time.Sleep(time.Until(zero.Add(until)))
		for i, track := range h.Tracks {
			each, data := int64(1024), []byte(nil)
			if track.Kind == cmaf.Video {
				each = cmp.Or(p.frame, 3600)
			}
			var over int64
			if p.outlasts && track.Kind == cmaf.Audio {
				over = each - 1
			}
			if until == lasts && track.Kind == cmaf.Audio {
				over -= p.lacks * each
			}
			base, frames := media.TicksOf(fragment.Zero, track.Timescale)+sent[i]*each, []cmaf.Frame(nil)
			for ; (sent[i]+1)*each <= over+media.TicksOf(until, track.Timescale); sent[i]++ {
				unit := append([]byte{0x65, 1, 2, 3, 4}[:4+sent[i]%2], p.name)
				sample := append([]byte{0, 0, 0, byte(len(unit))}, unit...)
				data, frames = append(data, sample...), append(frames, cmaf.Frame{Duration: uint32(each), Size: uint32(len(sample)), Key: i > 0 || sent[i]%50 == 0})
			}
			chunk, err := cmaf.WriteFragment(track.ID, uint64(base), frames, data)
			if err != nil {
				t.Error(err)
			}
			s.Write(fragment.Chunk{Track: i, Start: media.DurationOf(base, track.Timescale), Duration: media.DurationOf(int64(len(frames))*each, track.Timescale),
				Samples: len(frames), Key: frames[0].Key, Bytes: chunk})
		}
	}
	return began
}

// A station is the origin that has the channel c at the moment, and a viewer who fetches all that it lists.
type station struct {
	t      *testing.T
	origin atomic.Pointer[origin.Origin] // nil: there is none
	stop   func()

	mu      sync.Mutex
	seen    map[string][]seen
	tags    int           // the most discontinuities in one playlist
	periods [][]string    // of each MPD that differs in them from the one before
	step    time.Duration // the largest that the dates may take
}

// seen is a segment as the viewer has received it.
type seen struct {
	playlist.Segment
	number, timeline uint64
	start, end       time.Duration // by its bytes
	samples          int
	body             []byte
}

// by returns the publisher of its last sample.
func (s *seen) by() byte { return s.body[len(s.body)-1] }

func newStation(t *testing.T, o origin.Options) *station {
	s := &station{t: t, seen: map[string][]seen{}}
	s.start(o)
	var viewer sync.WaitGroup
	viewer.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(730 * time.Millisecond) {
			s.look()
		}
	})
	t.Cleanup(func() { viewer.Wait(); s.stop() })
	return s
}

// start starts an origin, which viewers and encoders then reach.
func (s *station) start(opts origin.Options) *origin.Origin {
	opts.Defaults.Window, opts.Defaults.Retention = 30*time.Second, time.Minute
	o, err := origin.New(opts)
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = o.Run(ctx) })
	s.stop = sync.OnceFunc(func() { s.origin.CompareAndSwap(o, nil); cancel(); running.Wait(); _ = o.Close() })
	s.origin.Store(o)
	return o
}

// Serve passes an encoder's request to the origin.
func (s *station) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if o := s.origin.Load(); o != nil {
		return o.EncoderIngest().Serve(ctx, req)
	}
	return nil, errors.New("connection refused")
}

// encoder starts an encoder of that name. The function ends it.
func (s *station) encoder(name string) (*Output, func()) {
	out, err := New(Options{Channel: "c", Encoder: name, Ingest: []web.Handler{s}, Segment: 2 * time.Second, Report: func(err error) { s.t.Error(err) }})
	if err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(s.t.Context())
	var running sync.WaitGroup
	running.Go(func() { out.Run(ctx) })
	s.t.Cleanup(running.Wait)
	synctest.Wait()
	return out, func() { out.Flush(); cancel(); running.Wait() }
}

// get returns a file of the channel; nil: there is none.
func (s *station) get(file string) []byte {
	o := s.origin.Load()
	if o == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Millisecond) // a channel that moves holds requests
	defer cancel()
	resp, err := o.Viewers().Serve(ctx, &web.Request{Method: "GET", Path: "/live/c/" + file})
	if err != nil {
		return nil
	}
	defer resp.Close()
	body, err := web.ReadAll(ctx, resp.Body, 8<<20)
	if err != nil || resp.Status != 200 {
		return nil
	}
	return body
}

var periodID = regexp.MustCompile(`<Period id="(\d+)"`)

func (s *station) look() {
	for _, name := range []string{"video", "audio", "text"} {
		if text := s.get(name + "/index.m3u8"); text != nil {
			s.read(name, text)
		}
	}
	var ids []string
	for _, m := range periodID.FindAllSubmatch(s.get("index.mpd"), -1) {
		ids = append(ids, string(m[1]))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.periods); ids != nil && (n == 0 || !slices.Equal(ids, s.periods[n-1])) {
		s.periods = append(s.periods, ids)
	}
}

// read fetches the new segments of a playlist.
func (s *station) read(name string, text []byte) {
	m, err := playlist.ParseMedia(text)
	if err != nil {
		s.t.Error(err)
		return
	}
	all, timeline := s.segments(name), m.DiscontinuitySequence
	for i, x := range m.Segments {
		if x.Discontinuity {
			timeline++
		}
		if number := m.MediaSequence + uint64(i); len(all) == 0 || number > all[len(all)-1].number {
			all = append(all, s.fetch(name, seen{Segment: x, number: number, timeline: timeline}))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen[name], s.tags = all, max(s.tags, bytes.Count(text, []byte("#EXT-X-DISCONTINUITY\n")))
}

func (s *station) fetch(name string, x seen) seen {
	if x.Gap {
		return x
	}
	x.body = s.get(name + "/" + x.URI)
	if x.body == nil {
		s.t.Errorf("%s/%s is listed and missing", name, x.URI)
	}
	if x.Map == nil {
		return x
	}
	init, err := cmaf.ParseInit(s.get(name + "/" + x.Map.URI))
	if err != nil {
		s.t.Error(err)
		return x
	}
	info, err := cmaf.InspectSegment(x.body, init)
	if err != nil {
		s.t.Error(err)
		return x
	}
	track, scale := info.Tracks[0], init.Tracks[0].Timescale
	x.start, x.end, x.samples = media.DurationOf(int64(track.BaseTime), scale), media.DurationOf(int64(track.BaseTime+track.Duration), scale), track.Samples
	return x
}

func (s *station) segments(name string) []seen {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.seen[name])
}

// judge waits for the last segments, and checks what holds at every seam: media times never go back, and on one timeline
// numbers, media times and dates all go on without a hole. It checks how many timelines there were, and whose video.
func (s *station) judge(timelines int, publishers string) {
	s.t.Helper()
	time.Sleep(2 * time.Second)
	var video []byte
	for _, name := range []string{"video", "audio", "text"} {
		all, lines := s.segments(name), 1
		for i, x := range all {
			if name == "video" && !x.Gap {
				video = append(video, x.by())
			}
			if i == 0 {
				continue
			}
			before := &all[i-1]
			hole, late := x.start-before.end, x.ProgramDateTime.Sub(before.ProgramDateTime.Add(before.Duration))
			if x.timeline != before.timeline {
				lines++
			} else if x.Gap || x.number != before.number+1 || hole.Abs() > 50*time.Microsecond || late.Abs() > s.step+2*time.Millisecond {
				s.t.Errorf("%s: segment %d follows %d after %v of media time and %v of dates; a gap: %v", name, x.number, before.number, hole, late, x.Gap)
			}
			if hole < -50*time.Microsecond || name != "text" && (x.end-x.start-x.Duration).Abs() > time.Millisecond {
				s.t.Errorf("%s: segment %d of %v lasts from %v to %v, and the one before it until %v", name, x.number, x.Duration, x.start, x.end, before.end)
			}
		}
		if lines != timelines {
			s.t.Errorf("%s has had %d timelines, want %d", name, lines, timelines)
		}
	}
	if got := string(slices.Compact(video)); got != publishers {
		s.t.Errorf("the video was by %q, want %q", got, publishers)
	}
	s.mu.Lock()
	if timelines == 1 && s.tags > 0 {
		s.t.Errorf("a playlist had %d discontinuities", s.tags)
	}
	s.mu.Unlock()
}

// checkDates checks that a publisher's first whole segment and its cue are dated at most so much later than they were made,
// and that the cue is shown with its frame, 4 s after that segment begins.
func (s *station) checkDates(name byte, began time.Time, late time.Duration) {
	s.t.Helper()
	video := s.segments("video")
	first := video[slices.IndexFunc(video, func(x seen) bool { return x.samples > 1 && x.by() == name })]
	if off := first.ProgramDateTime.Sub(began); off < -2*time.Millisecond || off > late+2*time.Millisecond {
		s.t.Errorf("%c is dated %v later than it began, want at most %v", name, off, late)
	}
	s.checkCue(name, first.start+4*time.Second)
}

func (s *station) checkCue(name byte, at time.Duration) {
	s.t.Helper()
	for _, x := range s.segments("text") {
		for _, c := range timedtext.ReadSegment(string(x.body), at-time.Minute, at+time.Minute).Cues {
			if c.Text == string(name) && (c.Start-at).Abs() <= time.Millisecond && bytes.Contains(x.body, []byte(timedtext.Stamp(c.Start.Round(time.Millisecond))+" -->")) {
				return
			}
		}
	}
	s.t.Errorf("no cue of %c is shown at %v", name, at)
}

// checkPeriods checks how many periods the MPDs have had, and that none has vanished before its successor was there.
func (s *station) checkPeriods(want int) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := 1; i < len(s.periods); i++ {
		if before := s.periods[i-1]; !slices.Contains(s.periods[i], before[len(before)-1]) {
			s.t.Errorf("the periods %v follow %v", s.periods[i], before)
		}
	}
	if all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.periods...)))); len(all) != want {
		s.t.Errorf("the MPDs have had the periods %v, want %d", s.periods, want)
	}
}

func withStore(t *testing.T) origin.Options {
	return origin.Options{Store: &origin.Store{Dir: t.TempDir()}}
}

// VLC quits at a discontinuity and at a new period, and mpv freezes when media times go back.
func TestPublisherThatReconnectsContinuesTheTimeline(t *testing.T) {
	for _, whole := range []bool{false, true} {
		for _, away := range []time.Duration{0, 700 * time.Millisecond, 3210 * time.Millisecond, 45 * time.Second} {
			t.Run(fmt.Sprint(away, " without parts ", whole), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStation(t, origin.Options{Defaults: origin.Channel{NoParts: whole}})
					out, _ := s.encoder("")
					publisher{name: 'a'}.send(t, out, 9*time.Second)
					time.Sleep(away)
					b := publisher{name: 'b'}.send(t, out, 8*time.Second)
					time.Sleep(2 * time.Second)
					c := publisher{name: 'c'}.send(t, out, 8*time.Second)
					s.judge(1, "abc")
					s.checkDates('b', b, 0)
					s.checkDates('c', c, 0)
					s.checkPeriods(1)
				})
			})
		}
	}
}

// A standby input repeats up to a second. That makes the dates late, until the next hole takes it back.
func TestChangeOfInputContinuesTheTimeline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		s.step = 150 * time.Millisecond
		out, _ := s.encoder("")
		publisher{name: 'a', clocked: true}.send(t, out, 9*time.Second)
		b := publisher{name: 'b', early: time.Second, clocked: true}.send(t, out, 8*time.Second)
		time.Sleep(3 * time.Second)
		c := publisher{name: 'c', clocked: true}.send(t, out, 8*time.Second)
		s.judge(1, "abc")
		s.checkDates('b', b, time.Second)
		s.checkDates('c', c.Add(-s.step), s.step) // steps have taken some of it back already
		s.checkPeriods(1)
	})
}

// A ladder is restarted at each ad break.
func TestStreamsThatAbutKeepTheDatesTrue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		out, _ := s.encoder("")
		for range 15 {
			publisher{name: 'a', outlasts: true}.send(t, out, 2*time.Second)
			publisher{name: 'b', outlasts: true}.send(t, out, 2*time.Second)
		}
		c := publisher{name: 'c'}.send(t, out, 8*time.Second)
		s.judge(1, strings.Repeat("ab", 15)+"c")
		s.checkDates('c', c, 0)
		if video, audio := s.segments("video"), s.segments("audio"); len(audio) != len(video) {
			t.Errorf("%d segments of video, and %d of audio", len(video), len(audio))
		}
	})
}

// At an ad break no frame is missing, so viewers get no still picture, although the dates lag a little. The audio of the
// encoder that ends there falls short, and needs no segment for that.
func TestAnAdBreakGetsNoFill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		out, _ := s.encoder("")
		publisher{name: 'a', slow: 40 * time.Millisecond, lacks: 4}.send(t, out, 9*time.Second)
		publisher{name: 'b', follows: time.Now()}.send(t, out, 6*time.Second)
		s.judge(1, "ab")
		if video, audio := s.segments("video"), s.segments("audio"); len(video) != 8 || len(audio) != 8 {
			t.Errorf("%d segments of video and %d of audio, want 8 of each", len(video), len(audio))
		}
	})
}

// The clock of a source is slow, so its dates lag. Viewers miss nothing when the standby takes over, and must not get a
// still picture for that lag.
func TestDriftIsNoHole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		out, _ := s.encoder("")
		s.step = time.Second
		publisher{name: 'a', slow: 40 * time.Millisecond}.send(t, out, 40*time.Second)
		publisher{name: 'b', follows: time.Now()}.send(t, out, 4*time.Second)
		s.judge(1, "ab")
		var still time.Duration
		for _, x := range s.segments("video") {
			if x.samples == 1 {
				still += x.Duration
			}
		}
		if still != catchUp {
			t.Errorf("the fill lasts %v, want %v", still, catchUp)
		}
	})
}

// A source sends a file five times as fast as it plays, which no steps make up for. Its dates are set back at the next
// change, and are true from there on.
func TestDatesFarAheadAreSetBackAtADiscontinuity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		out, _ := s.encoder("")
		s.step = time.Second
		publisher{name: 'a', slow: -160 * time.Millisecond, clocked: true}.send(t, out, 200*time.Second)
		time.Sleep(time.Second)
		b := publisher{name: 'b'}.send(t, out, 8*time.Second)
		s.judge(2, "ab")
		s.checkDates('b', b, 0)
	})
}

// A viewer who has waited through an outage longer than the window loads the playlist only now and then.
func TestLongFillStaysListedForSomeReloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		out, _ := s.encoder("")
		publisher{name: 'a'}.send(t, out, 8*time.Second)
		time.Sleep(45 * time.Second)
		last := s.segments("video")[3].number
		publisher{name: 'b'}.send(t, out, 5*time.Second)
		if m, err := playlist.ParseMedia(s.get("video/index.m3u8")); err != nil || m.MediaSequence > last+1 {
			t.Errorf("the viewer needs segment %d, and gets %+v, %v", last+1, m, err)
		}
	})
}

// A slate has the size of the channel and other parameter sets. VLC and FFmpeg keep their first init segment.
func TestOtherParameterSetsComeWithTheFirstFrame(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, origin.Options{})
		out, _ := s.encoder("")
		publisher{name: 'a'}.send(t, out, 9*time.Second)
		publisher{name: 'b', level: 0x15}.send(t, out, 8*time.Second)
		s.judge(1, "ab")
		video := s.segments("video")
		first := video[slices.IndexFunc(video, func(x seen) bool { return x.by() == 'b' })]
		if !bytes.Contains(first.body, []byte{0x67, 0x42, 0xc0, 0x15}) || first.Map.URI == video[0].Map.URI {
			t.Errorf("the first segment of the slate has the init segment %s and the bytes %x", first.Map.URI, first.body)
		}
	})
}

func TestOtherFormatOrLongOutageIsADiscontinuityAndTimesGoOn(t *testing.T) {
	f := func(name string, away time.Duration, next publisher) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newStation(t, origin.Options{})
				out, _ := s.encoder("")
				publisher{name: 'a'}.send(t, out, 9*time.Second)
				time.Sleep(away)
				next.name = 'b'
				began := next.send(t, out, 8*time.Second)
				s.judge(2, "ab")
				s.checkDates('b', began, 0)
				s.checkPeriods(2)
				for _, name := range []string{"video", "audio"} { // also the rendition that could go on begins it with b
					all := s.segments(name)
					if i := slices.IndexFunc(all, func(x seen) bool { return x.by() == 'b' }); !all[i].Discontinuity {
						t.Errorf("%s has no discontinuity before segment %d", name, all[i].number)
					}
				}
			})
		})
	}
	f("sample rate", 0, publisher{rate: 44100})
	f("tracks", time.Second, publisher{tracks: 1})
	f("outage", 70*time.Second, publisher{})
}

func TestRestartContinuesTheTimeline(t *testing.T) {
	f := func(name, encoder string, origins bool) {
		t.Run(name, func(t *testing.T) {
			opts := withStore(t)
			synctest.Test(t, func(t *testing.T) {
				s := newStation(t, opts)
				out, end := s.encoder(encoder)
				publisher{name: 'a'}.send(t, out, 15*time.Second)
				end()
				time.Sleep(3 * time.Second)
				if origins {
					s.stop()
					s.start(opts)
				}
				out, _ = s.encoder(encoder)
				began := publisher{name: 'b'}.send(t, out, 12*time.Second)
				s.judge(1, "ab")
				s.checkDates('b', began, 0)
				s.checkPeriods(1)
			})
		})
	}
	f("of the encoder", "", false)
	f("of weir", "", true)
	f("of an encoder with a name", "x", false)
	f("of weir and an encoder with a name", "x", true)
}

// A machine reboots, and the encoder has media before the origin listens.
func TestEncoderWaitsForAnOriginThatStartsLater(t *testing.T) {
	opts := withStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newStation(t, opts)
		out, end := s.encoder("")
		publisher{name: 'a'}.send(t, out, 15*time.Second)
		end()
		time.Sleep(time.Second)
		s.stop()
		out, _ = s.encoder("")
		var sending sync.WaitGroup
		sending.Go(func() { publisher{name: 'b'}.send(t, out, 8*time.Second) })
		time.Sleep(2 * time.Second)
		s.start(opts)
		sending.Wait()
		s.judge(1, "ab")
	})
}

// linkTo returns the link to the other origin of a pair, which refuses requests while it is cut.
func linkTo(to *station, cut *atomic.Bool) *origin.Peer {
	return &origin.Peer{Client: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		o := to.origin.Load()
		if o == nil || cut.Load() {
			return nil, errors.New("connection refused")
		}
		if req.Body != nil {
			all, _ := io.ReadAll(req.Body)
			req.Body = bytes.NewReader(all)
		}
		return o.PeerHandler().Serve(ctx, req)
	})}
}

// Each origin of a pair has an encoder of its own. The viewer is at the follower, whose leader falls silent.
// If that happens while it completes its segments, the follower may lack one, and DASH has a further period for that.
func TestFailoverOfAPairContinuesTheTimeline(t *testing.T) {
	f := func(offset time.Duration, betweenChunks bool) {
		synctest.Test(t, func(t *testing.T) {
			var cut atomic.Bool
			leader := &station{t: t}
			s := newStation(t, origin.Options{Peer: linkTo(leader, &cut)})
			s.step = 500 * time.Millisecond // the backup repeats media, and steps take that back
			leader.start(origin.Options{Peer: linkTo(s, &cut)})
			time.Sleep(5 * time.Second)
			var sending sync.WaitGroup
			main, end := leader.encoder("main")
			sending.Go(func() {
				if betweenChunks {
					time.AfterFunc(20900*time.Millisecond, func() { cut.Store(true) })
				}
				publisher{name: 'a'}.send(t, main, 21*time.Second)
				cut.Store(true)
				end()
				leader.stop()
			})
			time.Sleep(6*time.Second + offset)
			backup, _ := s.encoder("backup")
			publisher{name: 'b'}.send(t, backup, 30*time.Second)
			sending.Wait()
			s.judge(1, "ab")
			if betweenChunks {
				s.checkPeriods(2)
			}
		})
	}
	for offset := time.Duration(0); offset < 2*time.Second; offset += 700 * time.Millisecond {
		f(offset, true)
	}
	f(0, false)
}

// Each of two encoders has media times of its own.
func TestFailoverToAnotherEncoderContinuesTheTimeline(t *testing.T) {
	tier.Long(t)
	f := func(name string, offset time.Duration, standby publisher, timelines int) {
		t.Run(name, func(t *testing.T) {
			opts := withStore(t)
			synctest.Test(t, func(t *testing.T) {
				s := newStation(t, opts)
				s.step = 500 * time.Millisecond // the backup repeats media, and steps take that back
				main, _ := s.encoder("main")
				var sending sync.WaitGroup
				sending.Go(func() { publisher{name: 'a'}.send(t, main, 21*time.Second) })
				time.Sleep(6*time.Second + offset)
				backup, _ := s.encoder("backup")
				standby.name = 'b'
				began := standby.send(t, backup, 30*time.Second)
				sending.Wait()
				s.judge(timelines, "ab")
				s.checkPeriods(timelines)
				video := s.segments("video")
				if late := video[len(video)-1].ProgramDateTime.Sub(began.Add(28 * time.Second)); late < -2*time.Millisecond || late > 2200*time.Millisecond {
					t.Errorf("the last segment is dated %v late", late)
				}
			})
		})
	}
	for offset := time.Duration(0); offset < 2*time.Second; offset += 450 * time.Millisecond {
		f(offset.String(), offset, publisher{}, 1)
	}
	f("another format", 0, publisher{rate: 44100}, 2)
}

// dash.js stops for good if the period that it plays vanishes.
func TestMoveKeepsMediaTimesAndTheFormerPeriod(t *testing.T) {
	tier.Long(t)
	f := func(name string, planned bool, next publisher, timelines int) {
		t.Run(name, func(t *testing.T) {
			first, second := withStore(t), withStore(t)
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
				s := newStation(t, first)
				former := s.origin.Load().Moves()
				if err := former.Continue("c", 1, nil); err != nil {
					t.Fatal(err)
				}
				out, end := s.encoder("")
				publisher{name: 'a'}.send(t, out, 41*time.Second)
				end()
				time.Sleep(time.Second)
				if planned {
					former.Yield("c")
				}
				checkpoint := former.Checkpoint("c")
				s.stop()
				if err := s.start(second).Moves().Continue("c", 2, checkpoint); err != nil {
					t.Fatal(err)
				}
				time.Sleep(2 * time.Second)
				out, _ = s.encoder("")
				next.name = 'b'
				time.AfterFunc(5*time.Second, func() { s.checkSteadyWindow(timelines == 1) })
				began := next.send(t, out, 40*time.Second)
				s.judgeMove(timelines)
				s.checkDates('b', began, 0)
				s.checkPeriods(2)
				if last := s.periods[len(s.periods)-1]; len(last) != 1 {
					t.Errorf("after a window the MPD still has the periods %v", last)
				}
			})
		})
	}
	f("planned", true, publisher{}, 1)
	f("another format", true, publisher{rate: 44100}, 2)
	f("after a death", false, publisher{}, 2)
}

// checkSteadyWindow checks whether the steady playlist still has a whole window, just after a move.
func (s *station) checkSteadyWindow(whole bool) {
	req := &web.Request{Method: http.MethodGet, Path: "/live/c/video/steady.m3u8"}
	text, _, err := web.Fetch(s.t.Context(), s.origin.Load().Viewers(), req, 1<<20)
	if err != nil || (strings.Count(string(text), "#EXTINF") > 8) != whole {
		s.t.Errorf("a whole window is expected: %v; got %v\n%s", whole, err, text)
	}
}

// judgeMove is judge without the gap that stands before the new timeline after a move, for hls.js.
func (s *station) judgeMove(timelines int) {
	s.t.Helper()
	s.mu.Lock()
	for name, all := range s.seen {
		s.seen[name] = slices.DeleteFunc(all, func(x seen) bool { return timelines > 1 && x.Gap && x.Duration == time.Millisecond })
	}
	s.mu.Unlock()
	s.judge(timelines, "ab")
}
