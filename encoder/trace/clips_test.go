package trace

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	picture "weir/encoder/watermark"
	"weir/internal/protocol/watermark"
)

var (
	clips   = flag.String("clips", "", "a folder of clips to mark and trace, instead of a synthetic one")
	keep    = flag.String("keep", "", "a folder that keeps what FFmpeg made of the clips, for the next run")
	attacks = flag.Bool("attacks", false, "also read 20 seconds after changes that a mark need not survive")
)

// A restream is what a pirate does to a capture.
type restream struct {
	name, filters, rate string
}

const logo = "drawbox=x=iw*0.78:y=ih*0.06:w=iw*0.17:h=ih*0.12:color=white:t=fill"

var required = []restream{
	{name: "copied"},
	{"re-encoded", "crop=iw*0.9:ih*0.9,scale=320:180," + logo + ",fps=30", "225k"},
}

var optional = []restream{
	{"off-centre", "crop=iw*0.95:ih*0.95:0:ih*0.05,scale=304:170,fps=15", "225k"},
	{"bars", "scale=320:180,pad=320:240:0:30", "225k"},
	{"mirrored", "scale=320:180,hflip", "225k"},
	{"rotated-1", "scale=320:180,rotate=PI/180", "225k"},
	{"rotated-3", "scale=320:180,rotate=PI/60", "225k"},
	{"cropped-15", "crop=iw*0.7:ih*0.7,scale=320:180", "225k"},
	{"cropped-corner", "crop=iw*0.7:ih*0.7:0:0,scale=320:180", "225k"},
	{"inset", "scale=240:136,pad=320:180:10:10:blue", "225k"},
	{"faster-4", "scale=320:180,setpts=PTS/1.04,fps=25", "225k"},
	{"faster-25", "scale=320:180,setpts=PTS/1.25,fps=25", "225k"},
	{"keystone", "scale=320:180,perspective=12:6:W-4:0:0:H:W-14:H-8,noise=alls=6:allf=t", "225k"},
	{"starved", "scale=256:144", "60k"},
}

// Two minutes of a restream name its account among a million, also after it was encoded again.
func TestTwoMinutesOfARestreamNameItsAccount(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	sources := map[string][]string{"synthetic": {"-f", "lavfi", "-i", "testsrc2=s=320x180:r=10:d=5"}}
	if *clips != "" {
		clear(sources)
		files, err := os.ReadDir(*clips)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range files {
			sources[f.Name()] = []string{"-i", filepath.Join(*clips, f.Name())}
		}
	}
	for name, source := range sources {
		t.Run(name, func(t *testing.T) {
			dir := filepath.Join(cmp.Or(*keep, t.TempDir()), name)
			capture := made(t, filepath.Join(dir, "capture.ts"), func(path string) { broadcast(t, source, path) })
			restreams := required
			if *attacks {
				restreams = slices.Concat(required, optional)
			}
			for _, r := range restreams {
				t.Run(r.name, func(t *testing.T) {
					frames := made(t, filepath.Join(dir, r.name+".gray"), func(path string) { r.frames(t, capture, path) })
					if !traced(t, frames) && slices.Contains(required, r) {
						t.Error("the account was not named")
					}
				})
			}
		})
	}
}

// made returns the path of a file, which it has made unless it was there.
func made(t *testing.T, path string, write func(path string)) string {
	if _, err := os.Stat(path); err == nil {
		return path
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	write(path + ".part")
	if err := os.Rename(path+".part", path); err != nil {
		t.Fatal(err)
	}
	return path
}

func ffmpeg(t *testing.T, stdin io.Reader, args ...[]string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "ffmpeg", append([]string{"-nostdin", "-nostats", "-y"}, slices.Concat(args...)...)...)
	cmd.Stdin = stdin
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	return string(out)
}

// broadcast marks a looped clip, encodes both variants as a channel does, and writes the segments that the pirate gets.
func broadcast(t *testing.T, source []string, path string) {
	const segments = 61
	dir := t.TempDir()
	clip := filepath.Join(dir, "clip.y4m")
	width, height, rate := 640, 360, 25
	if *clips == "" {
		width, height, rate = 320, 180, 10 // a tenth of the work
	}
	fit := fmt.Sprintf("fps=%d,scale=%d:%d:force_original_aspect_ratio=increase,crop=%[2]d:%[3]d,setsar=1,format=yuv420p", rate, width, height)
	ffmpeg(t, nil, source, []string{"-t", "21", "-vf", fit, clip})

	marker := picture.Marker{Key: key.Pictures, First: 230, Segment: 2 * time.Second}
	filters := fmt.Sprintf("[0:v]trim=end=%d,split[plain][video];", 2*segments) +
		marker.Filters(picture.Graph{Pictures: "1:v", Video: "video", A: "marked", B: "b", Width: width, Height: height}) +
		";[marked][plain]psnr[a]" // which passes its first input on
	args := slices.Concat([]string{"-stream_loop", "-1", "-i", clip}, marker.Input("pipe:0"), []string{"-filter_complex", filters})
	for variant, label := range []string{"[a]", "[b]"} {
		args = append(args, "-map", label)
		args = append(args, strings.Fields("-c:v libx264 -preset veryfast -threads 1 -b:v 900k -maxrate 1080k -bufsize 1350k -bf 0 -rc-lookahead 3")...)
		args = append(args, strings.Fields("-g 200 -sc_threshold 0 -force_key_frames expr:gte(t,n_forced*2) -f segment -segment_time 2")...)
		args = append(args, filepath.Join(dir, fmt.Sprint(variant, "-%d.ts")))
	}
	found := regexp.MustCompile(`PSNR y:([0-9.]+)`).FindStringSubmatch(ffmpeg(t, marker.Pictures(), args))
	if found == nil {
		t.Fatal("FFmpeg reported no PSNR")
	}
	psnr, err := strconv.ParseFloat(found[1], 64)
	if err != nil || psnr < 42 {
		t.Errorf("the luma's PSNR is %s dB, want 42", found[1])
	}
	t.Logf("luma PSNR before encoding: %.1f dB", psnr)

	var capture bytes.Buffer
	code := codeOf(pirate)
	for n := range segments {
		variant := code.Variant(marker.First + watermark.Pattern(n))
		segment, err := os.ReadFile(filepath.Join(dir, fmt.Sprintf("%d-%d.ts", variant, n)))
		if err != nil {
			t.Fatal(err)
		}
		capture.Write(segment)
	}
	if err := os.WriteFile(path, capture.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// frames writes the detector's frames of the restream. One that is encoded again begins within a segment.
func (r restream) frames(t *testing.T, capture, path string) {
	restreamed := filepath.Join(t.TempDir(), "restream.mkv")
	length := "-t 120"
	if slices.Contains(optional, r) {
		length = "-t 20"
	}
	how := strings.Fields(length + " -c copy")
	if r.filters != "" {
		how = strings.Fields(length + " -ss 0.73 -c:v libx264 -preset veryfast -threads 1 -g 75 -b:v " + r.rate + " -vf " + r.filters)
	}
	ffmpeg(t, nil, []string{"-threads", "1", "-i", capture}, how, []string{restreamed})
	ffmpeg(t, nil, []string{"-threads", "1", "-i", restreamed}, OutputArgs(), []string{path})
}

// traced reports whether the frames name the pirate. They must name nobody else.
func traced(t *testing.T, path string) bool {
	frames, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	e := read(frames)
	code := codeOf(pirate)
	var right int
	var soft []float64
	for _, r := range e.Readings {
		soft = append(soft, r.Soft*float64(1-2*int(code.Variant(r.Pattern))))
		if soft[len(soft)-1] > 0 {
			right++
		}
	}
	slices.Sort(soft)
	if len(soft) > 0 {
		t.Logf("%d of %d bits right; least %.1f, median %.1f", right, len(soft), soft[0], soft[len(soft)/2])
	}
	verdict := Judge(e, []watermark.CodeKey{key.Codes}, subscribers(1_000_000), 0)
	for _, s := range verdict.Suspects {
		t.Logf("named with a chance of error of %.0e", s.Chance)
		if s.Viewer != pirate {
			t.Errorf("%v is innocent", s.Viewer)
		}
	}
	if verdict.Outcome != Named {
		t.Logf("%s; more: %v", verdict.Outcome, verdict.More)
	}
	return verdict.Outcome == Named
}
