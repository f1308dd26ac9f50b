package origin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/origin/internal/input/ingest"
)

// Real FFmpeg, with the mistakes that everybody makes once: each is told once, with the
// option that mends it, can be seen where operators look, and is told again when it comes
// back.
func TestWhatFFmpegGetsWrongIsToldOnce(t *testing.T) {
	tier.Long(t)
	hevc := func(args ...string) string {
		return ffmpeg(t, append([]string{"-f", "lavfi", "-i", "testsrc2=size=320x180:rate=25", "-f", "lavfi", "-i", "sine=440:sample_rate=48000", "-t", "4",
			"-c:v", "libx265", "-preset", "ultrafast", "-x265-params", "log-level=none:keyint=50:min-keyint=50:scenecut=0", "-c:a", "aac"}, args...)...)
	}
	mp4 := hevc("-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_type", "fmp4", "-hls_segment_filename", "x%d.m4s", "index.m3u8")
	ts := hevc("-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")
	good := ffmpeg(t, append(lavfi(8), "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	split := ffmpeg(t, append(lavfi(8), "-g", "75", "-keyint_min", "75", "-f", "hls", "-hls_time", "2", "-hls_list_size", "0", "-hls_flags", "split_by_time", "-hls_segment_filename", "x%d.ts", "index.m3u8")...)
	underClock(t, Options{Defaults: Channel{Window: 6 * time.Second}}, func(r *rig) {
		r.put("a/init.mp4", read(t, mp4, "init.mp4"))
		for i := range 2 {
			r.put(fmt.Sprintf("a/x%d.m4s", i), read(t, mp4, fmt.Sprintf("x%d.m4s", i)))
			r.put(fmt.Sprintf("b/x%d.ts", i), read(t, ts, fmt.Sprintf("x%d.ts", i)))
		}
		r.put("a/index.m3u8", list(0, "map=init.mp4", "x0.m4s", "x1.m4s"))
		r.put("b/index.m3u8", list(0, "x0.ts", "x1.ts"))
		for i := range 4 {
			r.put(fmt.Sprintf("c/x%d.ts", i), read(t, split, fmt.Sprintf("x%d.ts", i)))
		}
		r.put("c/index.m3u8", list(0, "x0.ts", "x1.ts", "x2.ts", "x3.ts"))
		time.Sleep(6 * time.Second)
		codes := func() (list []string) {
			for _, w := range r.o.Streams()[0].Warnings {
				list = append(list, w.Rendition+"/"+w.Code)
			}
			return list
		}
		// Open groups of pictures are x265's default. FFmpeg's MPEG-TS begins 1.4 s later than its
		// fragmented MP4: nobody can switch between the two.
		if got := codes(); !slices.Equal(got, []string{"a/sample_entry", "b/hevc_in_ts", "b/open_gop", "b/unaligned", "c/no_key_frame", "c/unaligned"}) {
			t.Errorf("%+v", r.o.Streams()[0].Warnings)
		}
		if n := r.metric("weir_origin_warnings", "c"); n != 6 {
			t.Errorf("the gauge says %v", n)
		}
		told := func(code string) int { return strings.Count(r.log.String(), "reason="+code) }
		time.Sleep(30 * time.Second)
		for _, code := range []string{"sample_entry", "hevc_in_ts", "no_key_frame"} {
			if n := told(code); n != 1 {
				t.Errorf("%s was told %d times", code, n)
			}
		}
		r.logged("level=WARN", "channel=c", "rendition=a", "-tag:v hvc1")
		// The encoder is mended: the segments that were wrong leave the window.
		push := func(from int, dir string) {
			for i := range 4 {
				r.put(fmt.Sprintf("c/x%d.ts", from+i), read(t, dir, fmt.Sprintf("x%d.ts", i))+fmt.Sprint(from))
				r.put("c/index.m3u8", window("x", from+i+1))
				time.Sleep(2 * time.Second)
			}
			time.Sleep(ingest.ExamineEvery)
		}
		push(4, good)
		push(8, good)
		if got := codes(); slices.Contains(got, "c/no_key_frame") {
			t.Error(got)
		}
		push(12, split)
		if got, n := codes(), told("no_key_frame"); !slices.Contains(got, "c/no_key_frame") || n != 3 { // with the line that it was over
			t.Errorf("%v, told %d times", got, n)
		}
	})
}

// An encoder that does all as it should is left in peace.
func TestAHealthyEncoderIsNotWarnedOf(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := newStation(t, Options{})
	s.encode(t.Context(), 8, 2, 440, "-master_pl_name", "master.m3u8", "-var_stream_map", "v:0,a:0,name:hi v:1,a:1,name:lo",
		"-hls_segment_filename", s.base+"/ingest/c/%v/seg_%05d.ts", s.base+"/ingest/c/%v/index.m3u8")
	if w := s.o.Streams()[0].Warnings; len(w) > 0 {
		t.Errorf("%+v", w)
	}
	if strings.Contains(s.log.String(), "reason=") {
		t.Error(s.log.String())
	}
}

// The operator would be told to turn on audio that is only a moment behind the video.
func TestAudioThatStartsAfterTheVideoIsNotMissing(t *testing.T) {
	dir := tracksApart(t, 6)
	f := func(tracks []string, want int) {
		t.Helper()
		underClock(t, Options{}, func(r *rig) {
			for _, track := range tracks {
				for i := range 3 {
					r.pushTrack(dir, track, i)
				}
				time.Sleep(2 * time.Second)
			}
			time.Sleep(2 * ingest.ExamineEvery)
			if n := strings.Count(r.log.String(), "reason=no_audio"); n != want {
				r.Errorf("%v: the log has %d lines on missing audio, want %d", tracks, n, want)
			}
		})
	}
	f([]string{"v", "a"}, 0)
	f([]string{"v"}, 1)
}
