package origin

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/mpegts"
	"weir/internal/transport/spool"
	"weir/origin/internal/input/pushed"
)

// Cameras and copied streams have pictures that begin before the sound or after it, encoders
// are told other delays, and an origin may hear of a stream long after it began: captions are
// shown at the picture that they are for all the same.
func TestCaptionsAreInTimeWhateverBeginsFirst(t *testing.T) {
	tier.Long(t)
	film := filepath.Join(ffmpeg(t, append(lavfi(9), "film.mp4")...), "film.mp4")
	subs := filepath.Join(t.TempDir(), "subs.srt")
	if err := os.WriteFile(subs, []byte(srt), 0o600); err != nil {
		t.Fatal(err)
	}
	// pictures is when those of the film begin; before stands in front of them as an input.
	f := func(name string, pictures time.Duration, segment string, cue time.Duration, before, after []string) {
		t.Run(name, func(t *testing.T) {
			args := append(before, "-i", film, "-i", film, "-i", subs, "-map", "0:v", "-map", "1:a", "-map", "2:s", "-t", "8", "-c", "copy", "-c:s", "webvtt")
			dir := ffmpeg(t, append(append(args, after...), "-f", "hls", "-hls_time", "2", "-hls_list_size", "0",
				"-master_pl_name", "m.m3u8", "-var_stream_map", "v:0,a:0,s:0,sgroup:subs,name:x", "%v.m3u8")...)
			first, err := mpegts.Inspect([]byte(read(t, dir, "x0.ts")))
			if err != nil {
				t.Fatal(err)
			}
			underClock(t, Options{}, func(r *rig) {
				r.put(segment+".ts", read(t, dir, segment+".ts"))
				r.put("index.m3u8", list(0, segment+".ts"))
				r.put("v/"+segment+".vtt", read(t, dir, segment+".vtt"))
				r.put("v/index.m3u8", list(0, segment+".vtt"))
				time.Sleep(4 * time.Second)
				text := r.shown("v")
				at, ok := shownAt(t, text)
				if want := first.FirstPTS + cue - pictures; !ok || (at-want).Abs() > 30*time.Millisecond {
					t.Errorf("the cue is shown at %v, its picture at %v:\n%s", at, want, text)
				}
			})
		})
	}
	const one, two, ms = time.Second, 4500 * time.Millisecond, time.Millisecond
	f("together", 0, "x0", one, nil, nil)
	f("pictures late", 600*ms, "x0", one, []string{"-itsoffset", "0.6"}, nil)
	f("pictures early", -600*ms, "x0", one, []string{"-itsoffset", "-0.6"}, nil)
	f("in the middle", 600*ms, "x1", two, []string{"-itsoffset", "0.6"}, nil)
	f("muxdelay", 0, "x0", one, nil, []string{"-muxdelay", "0.2"})
	f("no muxdelay", 600*ms, "x0", one, []string{"-itsoffset", "0.6"}, []string{"-muxdelay", "0"})
	f("times that begin later", 0, "x0", one, nil, []string{"-output_ts_offset", "100"})
	f("a constant rate", 0, "x0", one, nil, []string{"-hls_ts_options", "muxrate=3000000"})
}

// In fragmented MP4 FFmpeg says in an edit list what begins later, which browsers do not heed.
// The operator is told, with the option that has it write the true times: then captions, which
// have no map there, are in time with pictures and sound.
func TestFragmentsThatBeginLaterAreToldOf(t *testing.T) {
	tier.Long(t)
	film := filepath.Join(ffmpeg(t, append(lavfi(3), "film.mp4")...), "film.mp4")
	f := func(late, start time.Duration, option ...string) {
		t.Helper()
		dir := ffmpeg(t, append(append([]string{"-itsoffset", "0.6", "-i", film, "-i", film, "-map", "0:v", "-map", "1:a", "-c", "copy"}, option...),
			"-f", "hls", "-hls_time", "2", "-hls_segment_type", "fmp4", "x.m3u8")...)
		init := pushed.InspectInit([]byte(read(t, dir, "init.mp4")))
		slab := spool.NewSlab(spool.SlabOptions{})
		b := slab.NewBuffer([]byte(read(t, dir, "x0.m4s")))
		defer b.Close()
		media := pushed.Inspect(b)
		media.Complete(init.Init)
		const near = 100 * time.Millisecond // two pictures, as they are decoded in another order than shown
		if (init.TrackDelay-late).Abs() > near || (media.Start-start).Abs() > near {
			t.Errorf("%q: late by %v, begins at %v; want %v and %v", option, init.TrackDelay, media.Start, late, start)
		}
	}
	f(600*time.Millisecond, 0)
	f(0, 600*time.Millisecond, "-hls_segment_options", "movflags=+frag_discont")
}
