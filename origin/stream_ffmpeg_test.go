package origin

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/playlist"
)

// stream runs FFmpeg in real time on test sources, for seconds, with the same encoding for all.
func (s *station) stream(ctx context.Context, seconds float64, args ...string) {
	s.Helper()
	a := []string{"-nostdin", "-hide_banner", "-loglevel", "warning", "-re",
		"-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25", "-f", "lavfi", "-i", "sine=frequency=440:sample_rate=48000",
		"-t", fmt.Sprint(seconds)}
	for _, x := range args {
		if x == "ENCODE" {
			a = append(a, "-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-pix_fmt", "yuv420p", "-g", "25", "-keyint_min", "25",
				"-sc_threshold", "0", "-b:v", "300k", "-c:a", "aac", "-b:a", "48k", "-ac", "2")
			continue
		}
		a = append(a, strings.ReplaceAll(x, "URL", s.base+"/ingest/c"))
	}
	cmd := exec.CommandContext(ctx, "ffmpeg", a...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil && ctx.Err() == nil {
		s.Errorf("ffmpeg: %v\n%s", err, out.String())
	}
}

// flawless demands that so much was published of a rendition, by parts that decode.
func (s *station) flawless(name string, seconds float64) {
	s.Helper()
	snap := s.snap(name)
	var total time.Duration
	parts := 0
	for _, seg := range snap.Window {
		total += seg.Duration
		parts += len(seg.Parts)
		if seg.Upload == nil || seg.Timeline != snap.Window[0].Timeline {
			s.Errorf("%s: segment %d is a gap or behind a discontinuity", name, seg.Number)
		}
	}
	if off := total.Seconds() - seconds; off > 0.2 || off < -0.2 {
		s.Errorf("%s: %v of %v s are published", name, total, seconds)
	}
	if want := int(seconds/2) * 2; parts < want || snap.PartTarget < 300*time.Millisecond || snap.PartTarget > 400*time.Millisecond {
		s.Errorf("%s: %d parts of %v, at least %d are wanted", name, parts, snap.PartTarget, want)
	}
	s.partsHold(name)
	s.media(name)
	s.decode(name)
}

// partDelay is the mean of weir_origin_part_delay_seconds.
func (s *station) partDelay() float64 {
	s.Helper()
	families, err := s.reg.Gather()
	if err != nil {
		s.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() == "weir_origin_part_delay_seconds" {
			h := f.GetMetric()[0].GetHistogram()
			return h.GetSampleSum() / float64(h.GetSampleCount())
		}
	}
	return 0
}

// IN-10 with the real thing: pictures and sound in one body, and apart.
func TestIN10FFmpegPostsEndlessBodies(t *testing.T) {
	tier.Long(t)
	mp4 := func(file string) []string {
		return []string{"-f", "mp4", "-movflags", "cmaf+delay_moov+frag_keyframe", "-frag_duration", "333000", "-method", "POST", "URL/" + file}
	}
	t.Run("one", func(t *testing.T) {
		t.Parallel()
		s := newStation(t, Options{})
		s.stream(t.Context(), 7, append([]string{"-map", "0:v", "-map", "1:a", "ENCODE"}, mp4("Streams(av.cmfv)")...)...)
		s.settle()
		s.flawless("av", 7)
		if v := s.variants(); len(v) != 1 || v[0].Codecs != "avc1.42c00d,mp4a.40.2" && v[0].Codecs != "avc1.42c00c,mp4a.40.2" {
			t.Errorf("%+v", v)
		}
	})
	t.Run("apart", func(t *testing.T) {
		t.Parallel()
		s := newStation(t, Options{})
		args := append([]string{"-map", "0:v", "ENCODE"}, mp4("Streams(v.cmfv)")...)
		args = append(append(args, "-t", "7", "-map", "1:a", "ENCODE", "-metadata:s:a", "language=ger"), mp4("Streams(a.cmfa)")...)
		s.stream(t.Context(), 7, args...)
		s.settle()
		s.flawless("v", 7)
		s.flawless("a", 7)
		m, err := playlist.ParseMultivariant([]byte(s.get("/live/c/index.m3u8").body))
		if err != nil || len(m.Variants) != 1 || len(m.Renditions) != 1 || m.Renditions[0].Language != "de" {
			t.Errorf("%+v, %v", m, err)
		}
	})
}

// IN-09 with the real thing: the dash muxer without -hls_playlist, a ladder of three and sound.
func TestIN09FFmpegPushesDASHAlone(t *testing.T) {
	tier.In(t, tier.Timing)
	tier.Long(t)
	s := newStation(t, Options{})
	s.stream(t.Context(), 8,
		"-filter_complex", "[0:v]split=3[v0][b][c];[b]scale=240:136[v1];[c]scale=160:90[v2]", "-map", "[v0]", "-map", "[v1]", "-map", "[v2]", "-map", "1:a", "ENCODE",
		"-f", "dash", "-streaming", "1", "-ldash", "1", "-seg_duration", "2", "-frag_type", "duration", "-frag_duration", "0.333",
		"-adaptation_sets", "id=0,streams=v id=1,streams=a", "-use_template", "1", "-use_timeline", "0", "-ignore_io_errors", "1", "-window_size", "10",
		"-method", "PUT", "URL/x.mpd")
	s.settle()
	for _, name := range []string{"stream0", "stream1", "stream2", "stream3"} {
		s.flawless(name, 8)
	}
	if v := s.variants(); len(v) != 3 || v[0].Audio == "" {
		t.Errorf("%+v", v)
	}
	tier.AtMost(t, "mean from the last byte of a part to its playlist", time.Duration(s.partDelay()*float64(time.Second)), 50*time.Millisecond)
}
