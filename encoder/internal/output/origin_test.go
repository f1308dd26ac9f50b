package output

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
	"weir/internal/protocol/seam"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// A recording is what FFmpeg makes of a source: its tracks and what it writes of them, in that order.
type recording struct {
	header *fragment.Header
	chunks []fragment.Chunk
	list   []Rendition
	exact  bool
}

// record encodes a source of some seconds, or copies it for the best rendition.
func record(t *testing.T, copied bool, rate float64, source string) *recording {
	t.Helper()
	args := strings.Fields("-nostdin -v error " + source + " -map 0:v -map 1:a -c:v libx264 -preset ultrafast -pix_fmt yuv420p -c:a aac")
	in, err := exec.Command("ffmpeg", append(append(args, fragment.Flags(200*time.Millisecond)...), "pipe:1")...).Output()
	if err != nil {
		t.Fatal(err)
	}
	in = asChannelsRead(t, in)
	l, err := ladder.Parse([]string{ladder.Source, "180p", "90p"})
	if err != nil {
		t.Fatal(err)
	}
	plan, err := ladder.New(&l, &ladder.Media{Video: &ladder.VideoInfo{Width: 320, Height: 180, FrameRate: rate, Codec: "avc1.42c00d", Turned: !copied}, Audio: []ladder.AudioInfo{{Codec: "mp4a.40.2", Channels: 1, Language: "en", Late: true}}},
		&ladder.Settings{Codec: "h264", Preset: "ultrafast", Segment: 2 * time.Second, Chunk: 167 * time.Millisecond, Tools: &ffmpeg.Tools{}})
	if err != nil {
		t.Fatal(err)
	}
	progress, err := os.Create(t.TempDir() + "/progress")
	if err != nil {
		t.Fatal(err)
	}
	defer progress.Close()
	cmd := exec.Command("ffmpeg", plan.Args...)
	cmd.Stdin, cmd.ExtraFiles = bytes.NewReader(in), []*os.File{progress}
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	r := fragment.NewReader(bytes.NewReader(out))
	rec := &recording{exact: !copied}
	if rec.header, err = r.Header(); err != nil {
		t.Fatal(err)
	}
	for {
		c, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		rec.chunks = append(rec.chunks, c)
	}
	for i, x := range plan.Tracks {
		rec.list = append(rec.list, Rendition{Name: x.Name, Track: i, Kind: x.Kind, Language: x.Language, Group: x.Codec, Rate: x.Rate})
	}
	return rec
}

// asChannelsRead puts a stream on the clock of a channel that has read it for an hour.
func asChannelsRead(t *testing.T, in []byte) (out []byte) {
	t.Helper()
	r := fragment.NewReader(bytes.NewReader(in))
	h, err := r.Header()
	if err != nil {
		t.Fatal(err)
	}
	out = h.Init
	for {
		c, err := r.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		if err := cmaf.Shift(c.Bytes, 3600*int64(h.Tracks[c.Track].Timescale)); err != nil {
			t.Fatal(err)
		}
		out = append(out, c.Bytes...)
	}
}

// What viewers get from an origin obeys HLS: while encoders copy or encode, when a source follows on another one, and
// when audio starts late.
func TestViewersGetPlaylistsInOrder(t *testing.T) {
	tier.Long(t)
	source := func(rate, late, options string) string {
		return fmt.Sprintf("-f lavfi -i testsrc2=size=320x180:rate="+rate+":duration=7 %s -f lavfi -i sine=sample_rate=48000:duration=7 %s", late, options)
	}
	const faster = "-vf select='between(t,1.3,4.5)+not(mod(n,2))' -fps_mode passthrough"
	all := []*recording{
		record(t, false, 25, source("25", "", "-g 50")),
		record(t, true, 25, source("25", "", "-g 50 -tune zerolatency")),
		record(t, true, 25, source("25", "", "-g 37 -bf 2")),
		record(t, false, 25, source("25", "-itsoffset 2.5", "-g 50")),
		record(t, true, 25, source("25", "-itsoffset 2.5", "-g 50 -bf 0")),
		record(t, false, 24000./1001, source("24000/1001", "", "-g 48")),
		record(t, false, 60000./1001, source("60000/1001", "", "-g 120")),
		record(t, true, 25, source("25", "", "-g 25")),
		record(t, true, 25, source("25", "", "-g 18 -bf 2")),
		record(t, true, 30, source("30", "", "-g 60")),
		record(t, false, 15, source("30", "", faster)),
		record(t, false, 25, source("50", "", faster)),
	}
	for i := range all {
		synctest.Test(t, func(t *testing.T) {
			o, err := origin.New(origin.Options{Defaults: origin.Channel{Window: 30 * time.Second, Retention: time.Minute}, MaxChannels: 10, MaxUpload: 64 << 20, Memory: 256 << 20})
			if err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan struct{})
			go func() { defer close(ended); _ = o.Run(ctx) }()
			out, err := New(Options{Channel: "c", Ingest: []web.Handler{o.LocalIngest()}, Segment: 2 * time.Second, Report: func(err error) { t.Error(err) }})
			if err != nil {
				t.Fatal(err)
			}
			uploads := make(chan struct{})
			go func() { defer close(uploads); out.Run(ctx) }()
			defer func() { stop(); <-uploads; <-ended; _ = o.Close() }()

			get := func(file string) (string, error) {
				resp, err := o.Viewers().Serve(ctx, &web.Request{Method: "GET", Path: "/live/c/" + file})
				if err != nil {
					return "", err
				}
				defer resp.Close()
				text, err := web.ReadAll(ctx, resp.Body, 8<<20)
				if err == nil && resp.Status != 200 {
					err = fmt.Errorf("%s: %d %s", file, resp.Status, text)
				}
				return string(text), err
			}
			rules := map[string]*bench.Rulebook{}
			last := map[string]*playlist.Media{}
			look := func() {
				var together []*playlist.Media
				for _, r := range all[i].list {
					text, err := get(r.Name + "/index.m3u8")
					if err != nil {
						continue
					}
					if rules[r.Name] == nil {
						rules[r.Name] = &bench.Rulebook{Follows: true, Fetch: func(uri string) error { _, err := get(r.Name + "/" + uri); return err }}
					}
					m, broken, err := rules[r.Name].Read([]byte(text))
					broken = slices.DeleteFunc(broken, func(s string) bool {
						return strings.HasPrefix(s, "LL-07: ") // a segment as long as those before was taken for whole
					})
					if err != nil || len(broken) > 0 {
						t.Errorf("%d, %s: %v %q\n%s", i, r.Name, err, broken, text)
						continue
					}
					last[r.Name] = m
					together = append(together, m)
				}
				if len(together) > 1 {
					if broken := bench.Together(together...); len(broken) > 0 {
						t.Errorf("%d: %q", i, broken)
					}
				}
			}
			pushed, start := map[int]time.Duration{}, time.Now()
			filled, ends := map[int]time.Duration{}, map[int]time.Duration{} // by track; ends are the channel's media times
			for _, rec := range []*recording{all[i], all[(i+1)%len(all)], all[i]} {
				began := time.Now()
				s := out.Begin(rec.header, rec.list, began, rec.exact)
				for _, c := range rec.chunks {
					for time.Until(began.Add(c.End()-fragment.Zero)) > 0 {
						time.Sleep(100 * time.Millisecond)
						look()
					}
					s.Write(c)
					pushed[c.Track] += c.Duration
					if s.alignment.continues {
						filled[c.Track] += c.Start + s.alignment.later - ends[c.Track]
					}
					ends[c.Track] = c.End() + s.alignment.later
				}
				s.End()
			}
			took := time.Since(start)
			time.Sleep(time.Second)
			look()
			for _, r := range all[i].list {
				m := last[r.Name]
				if m == nil {
					t.Errorf("%d, %s: there is no playlist", i, r.Name)
					continue
				}
				sum := time.Duration(0)
				for _, x := range m.Segments {
					sum += x.Duration
				}
				if sum > took+2*seam.MinHole {
					t.Errorf("%d, %s: %v were published in %v", i, r.Name, sum, took)
				}
				if (sum - filled[r.Track] - pushed[r.Track]).Abs() > 100*time.Millisecond {
					t.Errorf("%d, %s: %v were published, and %v encoded: %+v", i, r.Name, sum, pushed[r.Track], m.Segments)
				}
			}
		})
	}
}
