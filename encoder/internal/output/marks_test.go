package output

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/fragment"
	"weir/encoder/internal/splice"
	"weir/internal/format/cmaf"
	"weir/internal/format/scte35/scte35test"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// scheduled returns a schedule with a break that returns by itself, so long after fragment.Zero.
func scheduled(t *testing.T, at, length time.Duration) *splice.Schedule {
	s := new(splice.Schedule)
	if _, err := s.Add(scte35test.Insert(1, true, at.Milliseconds()*90, length, true), 0, fragment.Zero); err != nil {
		t.Fatal(err)
	}
	return s
}

// sketchMarks returns each segment's start after a date in even tenths of a second, and what its first mark says.
func sketchMarks(m *playlist.Media, from time.Time) string {
	var list []string
	for _, s := range m.Segments {
		text := fmt.Sprint(int(s.ProgramDateTime.Sub(from).Round(200*time.Millisecond) / (100 * time.Millisecond)))
		if cues := playlist.ReadCues(s.Marks); len(cues) > 0 {
			text += map[playlist.CueKind]string{playlist.CueOut: "out", playlist.CueCont: "cont", playlist.CueIn: "in"}[cues[0].Kind]
		}
		list = append(list, text)
	}
	return strings.Join(list, " ")
}

// The copied rendition has B-frames, and FFmpeg writes its key frames last. All renditions start a segment with the
// break, and another after it.
func TestSegmentsStartAtSplices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const frame, later = 100 * time.Millisecond, 3 * time.Second
		g := &ingest{}
		h := &fragment.Header{Tracks: slices.Clone(header.Tracks)}
		h.Tracks[0].Timescale = 1000
		began := time.Now()
		s := start(t, g).Begin(h, append(three[:3:3], Rendition{Name: "text", Kind: cmaf.Text}), began.Add(-later), false)
		s.Mark(scheduled(t, 2200*time.Millisecond, 3*time.Second), later)
		for i := range 80 {
			at, key := fragment.Zero+later+time.Duration(i)*frame, i%20 == 0 || i == 22 || i == 52
			copied, err := cmaf.WriteFragment(1, 0, []cmaf.Frame{{Duration: 100, Size: 1, Delay: 40, Key: key}}, []byte("x"))
			if err != nil {
				t.Fatal(err)
			}
			s.Write(fragment.Chunk{Track: 1, Start: at, Duration: frame, Key: key, Bytes: []byte("x")})
			s.Write(fragment.Chunk{Track: 0, Start: at - 40*time.Millisecond, Duration: frame, Key: key, Bytes: copied})
			s.Write(fragment.Chunk{Track: 2, Start: at, Duration: frame, Key: true, Bytes: []byte("x")})
		}
		s.End()
		synctest.Wait()
		for _, name := range []string{"720p", "360p", "en", "text"} {
			if got, want := sketchMarks(g.media(t, name), began), "0 20 22out 40cont 52in 60"; got != want {
				t.Errorf("%s: %s, want %s", name, got, want)
			}
		}
	})
}

// An encoder is replaced at the splice, and has written a frame too many. The next one's first frame is a little early.
// The break is marked once, on the segment that viewers get.
func TestABreakStartsWithTheNextStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		c, began, schedule := start(t, g), time.Now(), scheduled(t, 4*time.Second, time.Minute)
		s := c.Begin(header, three, began, true)
		s.Mark(schedule, 0)
		c.play(s, 0, 4*time.Second, 0)
		s.Write(fragment.Chunk{Start: fragment.Zero + 4*time.Second, Duration: 40 * time.Millisecond, Key: true, Bytes: []byte("x")})
		for _, from := range []time.Duration{3800 * time.Millisecond, 7800 * time.Millisecond} {
			s = c.Begin(header, three, began.Add(from), true)
			s.Mark(schedule, -from)
			c.play(s, 0, 4*time.Second, 0)
		}
		synctest.Wait()
		for _, r := range three {
			if got, want := sketchMarks(g.media(t, r.Name), began), "0 20 38out 58cont 78cont 98cont"; got != want {
				t.Errorf("%s: %s, want %s", r.Name, got, want)
			}
		}
	})
}

// Viewers get the break as ad_markers says. In low latency they have it with its first part. The source has a key frame
// at its start, and none at its end.
func TestViewersGetBreaksInEachMode(t *testing.T) {
	tier.Long(t)
	rec := record(t, true, 25, "-f lavfi -i testsrc2=size=320x180:rate=25:duration=14 -f lavfi -i sine=sample_rate=48000:duration=14 -g 50 -bf 2 -sc_threshold 0 -force_key_frames 6.4")
	for _, config := range []origin.Channel{{}, {AdMarkers: origin.AdOriginal}, {AdMarkers: origin.AdBoth}, {AdMarkers: origin.AdBoth, NoParts: true}} {
		synctest.Test(t, func(t *testing.T) {
			config.Window, config.Retention = 30*time.Second, time.Minute
			o, err := origin.New(origin.Options{Defaults: config, MaxChannels: 10, MaxUpload: 64 << 20, Memory: 256 << 20})
			if err != nil {
				t.Fatal(err)
			}
			out, err := New(Options{Channel: "c", Ingest: []web.Handler{o.LocalIngest()}, Segment: 2 * time.Second, Report: func(err error) { t.Error(err) }})
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			running.Go(func() { _ = o.Run(ctx) })
			running.Go(func() { out.Run(ctx) })
			defer func() { stop(); running.Wait(); _ = o.Close() }()
			get := func(name string) string {
				synctest.Wait()
				resp, err := o.Viewers().Serve(ctx, &web.Request{Method: "GET", Path: "/live/c/" + name + "/index.m3u8"})
				if err != nil {
					t.Fatal(err)
				}
				defer resp.Close()
				text, _ := web.ReadAll(ctx, resp.Body, 8<<20)
				return string(text)
			}
			ranges, tags := config.AdMarkers != origin.AdOriginal, config.AdMarkers != origin.AdDateRanges
			began := time.Now()
			s := out.Begin(rec.header, rec.list, began, false)
			first := rec.chunks[slices.IndexFunc(rec.chunks, func(c fragment.Chunk) bool { return c.Track == 0 })]
			s.Mark(scheduled(t, 6400*time.Millisecond, 3*time.Second), first.Start+cmaf.CompositionOffset(first.Bytes, rec.header.Tracks[0].Timescale)-fragment.Zero)
			for _, c := range rec.chunks {
				time.Sleep(time.Until(began.Add(c.End() - fragment.Zero)))
				s.Write(c)
				if at := time.Since(began); at > 7400*time.Millisecond && at < 8*time.Second && !config.NoParts {
					if text := get(rec.list[0].Name); strings.Contains(text, "SCTE35-OUT") != ranges || strings.Contains(text, "CUE-OUT:3.000") != tags {
						t.Fatalf("%+v, at %v:\n%s", config, at, text)
					}
				}
			}
			s.End()
			time.Sleep(time.Second)
			var start time.Time
			for _, r := range rec.list {
				text := get(r.Name)
				m, err := playlist.ParseMedia([]byte(text))
				if err != nil {
					t.Fatal(err)
				}
				want := map[bool]string{true: "0 20 40 60 64out 84cont 104in 124", false: "0 20 40 60 64 84 104 124"}[tags]
				if got := sketchMarks(m, m.Segments[0].ProgramDateTime); got != want || (len(m.DateRanges) == 1) != ranges {
					t.Fatalf("%+v, %s: %s, want %s\n%s", config, r.Name, got, want, text)
				}
				if start.IsZero() {
					start = m.Segments[4].ProgramDateTime
				}
				for _, d := range m.DateRanges {
					if d.Start.Sub(start).Abs() > 90*time.Millisecond || *d.Planned != 3*time.Second || d.Duration == nil || (*d.Duration-3*time.Second).Abs() > 90*time.Millisecond || d.SCTE35Out == "" {
						t.Errorf("%+v, %s:\n%s", config, r.Name, text)
					}
				}
			}
		})
	}
}
