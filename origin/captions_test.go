package origin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/origin/internal/input/pushed"
)

// muxDelay is by how much FFmpeg's transport streams are later than its captions.
const muxDelay = 1400 * time.Millisecond

const srt = `1
00:00:01,000 --> 00:00:03,000
one

2
00:00:04,500 --> 00:00:06,500
two
`

// shownAt reads at which media time the first cue of a WebVTT segment is shown.
func shownAt(t testing.TB, text string) (time.Duration, bool) {
	t.Helper()
	var h, m, s, ms int
	var ticks int64
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "X-TIMESTAMP-MAP="); ok {
			if _, err := fmt.Sscanf(rest, "LOCAL:%d:%d:%d.%d,MPEGTS:%d", &h, &m, &s, &ms, &ticks); err != nil {
				t.Fatal(err)
			}
		}
		if before, _, ok := strings.Cut(line, " --> "); ok {
			at, ok := pushed.CueTime(before)
			local := time.Duration(h)*time.Hour + time.Duration(m)*time.Minute + time.Duration(s)*time.Second + time.Duration(ms)*time.Millisecond
			return at - local + time.Duration(ticks)*time.Second/90000, ok
		}
	}
	return 0, false
}

// FFmpeg's -f hls with a subtitle stream: its captions come out in time with the pictures,
// though it says nothing of how their times belong together, in MPEG-TS and in fragmented
// MP4; with the language that it was told, and with a name that people can read.
func TestFFmpegsCaptionsAreInTime(t *testing.T) {
	tier.Long(t)
	f := func(kind string, args ...string) {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newStation(t, Options{})
			subs := filepath.Join(t.TempDir(), "subs.srt")
			if err := os.WriteFile(subs, []byte(srt), 0o600); err != nil {
				t.Fatal(err)
			}
			ffmpeg(t, append([]string{"-re", "-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25", "-f", "lavfi", "-i", "sine=440:sample_rate=48000", "-i", subs,
				"-t", "7", "-map", "0:v", "-map", "1:a", "-map", "2:s", "-c:v", "libx264", "-preset", "ultrafast", "-g", "50", "-b:v", "300k", "-c:a", "aac", "-c:s", "webvtt",
				"-f", "hls", "-hls_time", "2", "-method", "PUT", "-master_pl_name", "master.m3u8", "-var_stream_map", "v:0,a:0,s:0,sgroup:subs,language:ger,name:hi"},
				append(args, s.base+"/ingest/c/%v/index.m3u8")...)...)
			s.settle()
			m := s.multi()
			if len(m.Renditions) != 1 || len(m.Variants) != 1 || m.Variants[0].Subtitles != m.Renditions[0].GroupID {
				t.Fatal(s.get("/live/c/index.m3u8").body)
			}
			if x := m.Renditions[0]; x.Type != "SUBTITLES" || x.Language != "de" || x.Name != "Deutsch" || !x.Autoselect {
				t.Errorf("%+v", x)
			}
			name := strings.TrimSuffix(m.Renditions[0].URI, "/index.m3u8")
			// The first picture's media time is that of the programme's beginning, and the
			// captions' times are counted from there.
			var first time.Duration
			pictures, words := s.media("hi"), s.media(name)
			if off := words.Segments[0].ProgramDateTime.Sub(pictures.Segments[0].ProgramDateTime); off != 0 {
				t.Errorf("the captions are dated %v off", off)
			}
			if kind == "TS" {
				info, err := mpegts.Inspect([]byte(s.get("/live/c/hi/" + pictures.Segments[0].URI).body))
				if err != nil {
					t.Fatal(err)
				}
				first = info.FirstPTS
			}
			want := []time.Duration{time.Second, 4500 * time.Millisecond}
			for _, seg := range words.Segments {
				text := s.get("/live/c/" + name + "/" + seg.URI)
				if !strings.HasPrefix(text.body, "WEBVTT\n") || text.header.Get("Content-Type") != "text/vtt" {
					t.Error(text)
				}
				at, ok := shownAt(t, text.body)
				if !ok {
					continue
				}
				if off := at - first - want[0]; off.Abs() > 50*time.Millisecond {
					t.Errorf("a caption is shown %v off:\n%s", off, text.body)
				}
				want = want[1:]
			}
			if len(want) > 0 {
				t.Errorf("captions at %v are missing", want)
			}
			if len(words.Segments) != len(pictures.Segments) || discontinuities(words) != 0 {
				t.Error(s.get("/live/c/" + name + "/index.m3u8").body)
			}
		})
	}
	f("TS")
	f("fMP4", "-hls_segment_type", "fmp4")
	f("dated", "-hls_segment_type", "fmp4", "-hls_flags", "program_date_time")
}

// Captions that say when they are to be shown are nobody's to change; those of an encoder
// that we do not know are published as they are, and so are those for which nothing tells:
// but only when there was time for something to.
func TestCaptionsOfOthersStayAsTheyAre(t *testing.T) {
	tier.Long(t)
	dir := ffmpeg(t, append(lavfi(4), "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	media := read(t, dir, "x0.ts")
	unmapped := "WEBVTT\r\n\r\n01:00:01.250 --> 01:00:03.000\r\none\r\n"
	mapped := "WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:900000,LOCAL:00:00:00.000\n\n00:01.000 --> 00:03.000\none\n"
	f := func(what, media, captions, want string, waits bool) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			r.put("v/x0.vtt", captions)
			r.put("v/index.m3u8", list(0, "x0.vtt"))
			if media != "" {
				r.put("x0.ts", media)
				r.put("index.m3u8", list(0, "x0.ts"))
			}
			if a := r.get("/live/c/v/index.m3u8"); (a.status == 404) != waits {
				t.Errorf("%s: %d", what, a.status)
			}
			time.Sleep(4 * time.Second)
			r.is(what, r.shown("v"), want)
		})
	}
	f("mapped", media, mapped, mapped, false)
	f("unmapped", media, unmapped, "WEBVTT\nX-TIMESTAMP-MAP=LOCAL:01:00:01.250,MPEGTS:324238500\n\r\n01:00:01.250 --> 01:00:03.000\r\none\r\n", false)
	f("no cue", media, "WEBVTT", "WEBVTT\nX-TIMESTAMP-MAP=LOCAL:00:00:00.000,MPEGTS:126000\n", false)
	f("another encoder's", strings.ReplaceAll(media, "FFmpeg", "Others"), unmapped, unmapped, false)
	f("no media", "", unmapped, unmapped, true)
	f("no captions", media, "WEBVTT\n\nnonsense --> nonsense\n", "WEBVTT\n\nnonsense --> nonsense\n", false)
}

// Captions have no media times, so DASH places their segments by date. They get the dates of the video, at the
// encoder's start and after its restart, whichever of the two arrives first.
func TestCaptionsHaveTheDatesOfTheirVideo(t *testing.T) {
	f := func(t *testing.T, order ...string) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			feed, err := bench.NewFeed(bench.FeedOptions{Ingest: r.o.Ingest(), Channel: "c", Undated: true, Rungs: []bench.Rung{{Path: "hi", Source: "hi"}}})
			if err != nil {
				r.Fatal(err)
			}
			const apart = 70 * time.Millisecond
			for run := range 2 {
				files := []string{"0.vtt", "1.vtt", "2.vtt"}
				for i, file := range files {
					for _, name := range order {
						if name == "text" {
							r.put("text/"+file, fmt.Sprintf("WEBVTT\nX-TIMESTAMP-MAP=MPEGTS:0,LOCAL:00:00:00.000\n\nNOTE %d %d\n", run, i))
							r.put("text/index.m3u8", list(0, files[:i+1]...))
						} else if err := feed.Step(r.Context()); err != nil {
							r.Fatal(err)
						}
						time.Sleep(apart)
					}
					time.Sleep(2*time.Second - 2*apart)
				}
				time.Sleep(3 * time.Second)
				feed.Restart(0)
			}
			video, text := r.media("hi").Segments, r.media("text").Segments
			if len(video) != 6 || len(text) != 6 {
				r.Fatalf("%v: %d segments of video and %d of captions, want 6", order, len(video), len(text))
			}
			for i := range video {
				if off := text[i].ProgramDateTime.Sub(video[i].ProgramDateTime); off != 0 {
					r.Errorf("%v: segment %d of the captions is %v off", order, i, off)
				}
			}
		})
	}
	t.Run("video first", func(t *testing.T) { f(t, "hi", "text") })
	t.Run("captions first", func(t *testing.T) { f(t, "text", "hi") })
}

// FFmpeg's program_date_time dates only the video, and by a clock that may be far from the time of the upload. The
// video keeps those dates, and the captions get them without delay, also after a restart of the encoder.
func TestUndatedCaptionsHaveTheDatesOfADatedVideo(t *testing.T) {
	f := func(t *testing.T, lag time.Duration, captionsFirst bool) {
		underClock(t, Options{}, func(r *rig) {
			var want []time.Time
			for run := range 2 {
				date := time.Now().Add(-2*time.Second - lag)
				feed, err := bench.NewFeed(bench.FeedOptions{Ingest: r.o.Ingest(), Channel: "c", Date: date, Start: time.Duration(run) * time.Hour,
					Rungs: []bench.Rung{{Path: "hi", Source: "hi"}}})
				if err != nil {
					r.Fatal(err)
				}
				files := []string{"0.vtt", "1.vtt", "2.vtt"}
				for i, file := range files {
					for _, captions := range []bool{captionsFirst, !captionsFirst} {
						if captions {
							r.put("text/"+file, fmt.Sprintf("WEBVTT\n\nNOTE %d %d\n", run, i))
							r.put("text/index.m3u8", list(0, files[:i+1]...))
						} else if err := feed.Step(r.Context()); err != nil {
							r.Fatal(err)
						}
					}
					want = append(want, date.Add(time.Duration(i)*2*time.Second))
					for _, name := range []string{"hi", "text"} {
						got := r.media(name).Segments
						if len(got) != len(want) {
							r.Fatalf("%s has %d segments, want %d", name, len(got), len(want))
						}
						if off := got[len(got)-1].ProgramDateTime.Sub(want[len(want)-1]); off != 0 {
							r.Fatalf("segment %d of %s is %v off", len(got), name, off)
						}
					}
					time.Sleep(2 * time.Second)
				}
				time.Sleep(3 * time.Second)
			}
			if broken := bench.Together(r.media("hi"), r.media("text")); broken != nil {
				r.Error(broken)
			}
		})
	}
	for _, lag := range []time.Duration{300 * time.Millisecond, 1500 * time.Millisecond, time.Minute} {
		t.Run(fmt.Sprint("video first, ", lag), func(t *testing.T) { f(t, lag, false) })
		t.Run(fmt.Sprint("captions first, ", lag), func(t *testing.T) { f(t, lag, true) })
	}
}
