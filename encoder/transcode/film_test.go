package transcode

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
)

var detect = sync.OnceValues(func() (*ffmpeg.Tools, error) {
	tools, _, err := ffmpeg.Detect(context.Background(), "ffmpeg", "off", ffmpeg.Sandbox{})
	return tools, err
})

func options(t testing.TB) Options {
	t.Helper()
	tools, err := detect()
	must(t, err)
	return Options{Tools: tools, Threads: 1}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// run runs FFmpeg in a directory, with arguments that have no spaces, and returns its output and its log.
func run(t testing.TB, dir string, stdin []byte, args string) ([]byte, string) {
	t.Helper()
	tier.Long(t)
	cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-hide_banner -nostats -y "+args)...)
	var log strings.Builder
	cmd.Dir, cmd.Stdin, cmd.Stderr = dir, bytes.NewReader(stdin), &log
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("ffmpeg %s: %v\n%s", args, err, log.String())
	}
	return out, log.String()
}

// A clip is 192x108. Each frame shows its number as 12 stripes, and its audio is a tone with a beep at beepAt.
const (
	clipWidth, clipHeight, stripes = 192, 108, 12
	beepAt                         = 4.5
	x264                           = " -c:v libx264 -preset veryfast -threads 1 -pix_fmt yuv420p "
)

// clip writes a file of 6 seconds, and returns its path. Input 0 is the video and 1 the audio.
func clip(t testing.TB, name, rate, args string) string {
	t.Helper()
	return clipIn(t, t.TempDir(), name, rate, args)
}

func clipIn(t testing.TB, dir, name, rate, args string) string {
	t.Helper()
	tier.Long(t)
	var frames []byte
	for n := range int(math.Round(6 * ratio(rate))) {
		row := make([]byte, clipWidth)
		for x := range row {
			row[x] = byte(40 + 170*(n>>(x*stripes/clipWidth)&1))
		}
		frames = append(frames, bytes.Repeat(row, clipHeight)...)
	}
	run(t, dir, frames, fmt.Sprintf("-f rawvideo -pix_fmt gray -s %dx%d -r %s -i pipe:0 -f lavfi -i aevalsrc='sin(2*PI*500*t)*if(between(t,%g,%g),0.8,0.1)':s=48000:d=6 %s %s",
		clipWidth, clipHeight, rate, beepAt, beepAt+0.1, args, name))
	return filepath.Join(dir, name)
}

// quick are settings that make three pieces of a clip, each with two segments in two renditions.
func quick() Settings {
	return Settings{Ladder: []string{"108p: 300kbit/s", "90p"}, Preset: "superfast", Segment: time.Second, Piece: 2 * time.Second}
}

// A film is the result of all steps.
type film struct {
	t        testing.TB
	plan     *Plan
	pieces   string
	dir      string
	warnings []string
}

func (f *film) pieceDir(n int) string { return filepath.Join(f.pieces, strconv.Itoa(n)) }

// planOf returns a plan as another machine gets it.
func planOf(t testing.TB, src Source, s Settings) (*Plan, error) {
	t.Helper()
	file, err := Probe(t.Context(), src, options(t))
	if err != nil {
		return nil, err
	}
	p, err := NewPlan(file, s)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(p)
	must(t, err)
	p = new(Plan)
	return p, json.Unmarshal(text, p)
}

// attempt does the pieces from the last to the first, in directories whose names would mean something to FFmpeg.
func attempt(t testing.TB, src Source, s Settings) (f *film, err error) {
	t.Helper()
	f = &film{t: t, pieces: filepath.Join(t.TempDir(), "-a:%d'"), dir: filepath.Join(t.TempDir(), "film")}
	if f.plan, err = planOf(t, src, s); err != nil {
		return nil, err
	}
	for n := range slices.Backward(f.plan.Pieces) {
		if err := EncodePiece(t.Context(), f.plan, n, src, f.pieceDir(n), options(t)); err != nil {
			return nil, err
		}
	}
	f.warnings, err = Assemble(t.Context(), f.plan, f.pieceDir, f.dir, Options{})
	return f, err
}

func transcode(t testing.TB, path string, s Settings) *film {
	t.Helper()
	f, err := attempt(t, Source{Path: path}, s)
	must(t, err)
	return f
}

func (f *film) read(name string) string {
	f.t.Helper()
	content, err := os.ReadFile(filepath.Join(f.dir, name))
	must(f.t, err)
	return string(content)
}

// has fails unless a file of the film matches each expression.
func (f *film) has(name string, expressions ...string) {
	f.t.Helper()
	matches(f.t, f.read(name), expressions...)
}

func (f *film) warns(expressions ...string) {
	f.t.Helper()
	matches(f.t, strings.Join(f.warnings, "\n"), expressions...)
}

func matches(t testing.TB, text string, expressions ...string) {
	t.Helper()
	for _, e := range expressions {
		if !regexp.MustCompile(e).MatchString(text) {
			t.Errorf("no %s in\n%s", e, text)
		}
	}
}

// A frame is one that a player shows, at a time of the film in seconds.
type frame struct {
	number int
	at     float64
	key    bool
}

// A viewing is what FFmpeg gets as a player of HLS.
type viewing struct {
	frames  []frame
	audio   []float64 // mono at 48 kHz
	audioAt float64
}

// From FFmpeg 7 on, threads log into each other's lines, which then lack the name of their filter.
var (
	frameLine = regexp.MustCompile(`pts_time:(\S+) +(?:(?:pos|duration\w*): *\S+ +)*fmt:gray .*?iskey:(\d)`)
	audioLine = regexp.MustCompile(`n:0 pts:\S+ pts_time:(\S+)`)
)

// watch plays a rendition of video and one of audio; "": none.
func (f *film) watch(video, audio string) (v viewing) {
	f.t.Helper()
	dir := f.t.TempDir()
	inputs, outputs := "-copyts -xerror", ""
	if video != "" {
		inputs += " -i " + filepath.Join(f.dir, video, "index.m3u8")
		outputs += fmt.Sprintf(" -map 0:v -vf crop=iw:8:0:0,scale=%d:1:flags=area,format=gray,showinfo -fps_mode passthrough -f rawvideo pipe:1", stripes)
	}
	if audio != "" {
		outputs += fmt.Sprintf(" -map %d:a -af ashowinfo -ac 1 -f s16le sound", min(1, len(video)))
		inputs += " -i " + filepath.Join(f.dir, audio, "index.m3u8")
	}
	pixels, log := run(f.t, dir, nil, inputs+outputs)
	for i, m := range frameLine.FindAllStringSubmatch(log, -1) {
		at, _ := strconv.ParseFloat(m[1], 64)
		x := frame{at: at - 10, key: m[2] == "1"}
		for bit, y := range pixels[i*stripes:][:stripes] {
			x.number |= int(y>>7) << bit
		}
		v.frames = append(v.frames, x)
	}
	if audio != "" {
		samples, err := os.ReadFile(filepath.Join(dir, "sound"))
		must(f.t, err)
		for s := range slices.Chunk(samples, 2) {
			v.audio = append(v.audio, float64(int16(binary.LittleEndian.Uint16(s)))/32768)
		}
		v.audioAt, _ = strconv.ParseFloat(audioLine.FindStringSubmatch(log)[1], 64)
		v.audioAt -= 10
	}
	return v
}

// beep returns when the beep starts.
func (v *viewing) beep() float64 {
	loudest := slices.Max(v.audio)
	return v.audioAt + float64(slices.IndexFunc(v.audio, func(s float64) bool { return s > loudest/2 }))/48000
}

// shows fails unless the frames follow each other at that rate from time 0, and frame i has the number want(i).
func (v *viewing) shows(t testing.TB, rate string, count int, want func(i int) int) {
	t.Helper()
	if len(v.frames) != count {
		t.Errorf("%d frames, want %d", len(v.frames), count)
	}
	for i, x := range v.frames {
		if at := float64(i) / ratio(rate); x.number != want(i) || math.Abs(x.at-at) > 0.0015 {
			t.Fatalf("frame %d is number %d at %.4f s, want %d at %.4f s", i, x.number, x.at, want(i), at)
		}
	}
}

// beepsAt fails unless the beep comes within 5 ms of a time, and the audio lasts as long as the video.
func (v *viewing) beepsAt(t testing.TB, at float64) {
	t.Helper()
	if math.Abs(v.beep()-at) > 0.005 {
		t.Errorf("the beep is at %.4f s, want %.4f s", v.beep(), at)
	}
	if end := v.audioAt + float64(len(v.audio))/48000; len(v.frames) > 0 && math.Abs(end-v.frames[len(v.frames)-1].at) > 0.12 {
		t.Errorf("the audio ends at %.3f s, and the last frame is at %.3f s", end, v.frames[len(v.frames)-1].at)
	}
}

func (v *viewing) keys() (list []int) {
	for i, x := range v.frames {
		if x.key {
			list = append(list, i)
		}
	}
	return list
}

func same(i int) int { return i }

// audio returns the name of the film's first audio rendition.
func (f *film) audio() string {
	return f.plan.Tracks[slices.IndexFunc(f.plan.Tracks, func(t Track) bool { return t.Audio })].Name
}
