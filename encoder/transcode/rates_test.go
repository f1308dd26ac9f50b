package transcode

import (
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// twoPieces are settings that make two pieces of a clip, in one rendition.
func twoPieces() Settings {
	return Settings{Ladder: []string{"90p: 300kbit/s"}, Preset: "ultrafast", Segment: time.Second, Piece: 3 * time.Second}
}

// Viewers get each frame once, with and without audio in the file.
func TestEachUsualFrameRateKeepsItsFrames(t *testing.T) {
	for _, rate := range []string{"24000/1001", "25/1", "30000/1001", "50/1", "60000/1001"} {
		for name, audio := range map[string]string{"mute.mp4": "-an", "audio.mkv": "-c:a aac -aac_coder fast"} {
			t.Run(fmt.Sprintf("%.5g-%s", ratio(rate), name), func(t *testing.T) {
				t.Parallel()
				film := transcode(t, clip(t, name, rate, x264+"-g 20 "+audio), twoPieces())
				v := film.watch("90p", film.audio())
				v.shows(t, rate, int(math.Round(6*ratio(rate))), same)
				if audio != "-an" {
					v.beepsAt(t, beepAt)
				}
			})
		}
	}
}

// A phone records more frames in better light, and an editor joins clips of two rates. Viewers get all frames.
func TestAVariableFrameRateDropsNoFrame(t *testing.T) {
	f := func(name string, frames, first, then int, want Rate) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			times := fmt.Sprintf("(min(N,%[1]d)/%d+max(0,N-%[1]d)/%[3]d)/TB", frames, first, then)
			args := x264 + "-g 20 -an -vf settb=AVTB,setpts='" + times + "' -fps_mode passthrough -enc_time_base 1:90000"
			args += " -use_editlist 0" // FFmpeg 7 would hide the last frame
			film := transcode(t, clip(t, name, "30/1", args), twoPieces())
			shown := film.watch("90p", "").frames
			shown = slices.CompactFunc(shown, func(a, b frame) bool { return a.number == b.number })
			if len(shown) != 180 || film.plan.Rate != want {
				t.Errorf("%d of 180 frames at %v, want %v: %v", len(shown), film.plan.Rate, want, shown)
			}
		})
	}
	f("halfway-between-ticks.mkv", 49, 24, 60, Rate{60, 1})
	f("short-fast-end.mp4", 150, 25, 50, Rate{50, 1})
	f("halves.mp4", 90, 25, 30, Rate{30, 1})
	f("trailer.mkv", 30, 30, 25, Rate{50, 1})
}

// Twice the frames would take twice as long to encode, and each would get fewer bits.
func TestFlawedTimestampsDoNotRaiseTheRateOfAMovie(t *testing.T) {
	f := func(name string, declared, want float64, step func(n int) float64) {
		t.Helper()
		s, at := &stream{Type: "video"}, 0.0
		for n := 0; at < 3600; n++ {
			pts := duration(at).Round(time.Millisecond)
			s.timing.add(s, &packet{pts: pts, dts: pts, hasPTS: true, timed: true, key: n%240 == 0})
			at += step(n)
		}
		r, _ := s.timing.frameRate(declared)
		if got := s.timing.smooth(r).float(); math.Abs(got/want-1) > 0.002 {
			t.Errorf("%s: %v frames a second, want %v", name, got, want)
		}
	}
	once := func(rate float64, frames int, step float64) func(int) float64 {
		return func(n int) float64 {
			if n >= 5000 && n < 5000+frames {
				return step
			}
			return 1 / rate
		}
	}
	for _, rate := range []float64{24000. / 1001, 24, 25, 30000. / 1001, 50} {
		f("a gap", rate, rate, once(rate, 1, 0.3))
		f("a clock that catches up", rate, rate, once(rate, int(2*rate), 0.5/rate))
		f("a clock that is corrected", rate, rate, once(rate, 25, 0.96/rate))
	}
	f("a wrong header", 25, 25, once(24, 1, 0.3))
	f("two seconds that are faster", 25, 50, once(25, 100, 0.02))
}

// An operator would look for another copy of a file that is intact.
func TestAnIntactFileIsNotBlamedForFFmpeg(t *testing.T) {
	t.Parallel()
	src := Source{Path: clip(t, "a.mp4", "30/1", x264+"-an -t 2")}
	p, err := planOf(t, src, twoPieces())
	must(t, err)
	n := slices.IndexFunc(p.Pieces, func(x Piece) bool { return x.Thumbnails })
	f := func(from, to, want string) {
		t.Helper()
		o := options(t)
		tools := *o.Tools
		const script = "#!/bin/sh\nfor a; do shift; [ \"$a\" != %s ] || a=%s; set -- \"$@\" \"$a\"; done\nexec %s \"$@\"\n"
		tools.Program = write(t, t.TempDir(), "ffmpeg", fmt.Sprintf(script, from, to, tools.Program))
		must(t, os.Chmod(tools.Program, 0o755))
		o.Tools = &tools
		for err = syscall.ETXTBSY; errors.Is(err, syscall.ETXTBSY); { // a child of another test may still have it open
			err = EncodePiece(t.Context(), p, n, src, t.TempDir(), o)
		}
		if errors.Is(err, ErrBadFile) || strings.Contains(fmt.Sprint(err), "damaged") {
			t.Error(err)
		}
		matches(t, fmt.Sprint(err), want, "encoder.ffmpeg")
	}
	f("30/1", "25", "finds no fault in the file")
	f("-fps_mode", "-gone", "Unrecognized option 'gone'")
}
