package watermark

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/watermark"
)

var key = watermark.PictureKey{1, 2, 3}

// A capture of last year must still be read.
func TestALayoutNeverChanges(t *testing.T) {
	sum := sha256.Sum256(fmt.Append(nil, NewLayout(key).Signs(201)))
	if got := fmt.Sprintf("%x", sum[:8]); got != "1f57c827d15c6877" {
		t.Errorf("the signs have the hash %s", got)
	}
	if NewLayout(key).Signs(201) == NewLayout(watermark.PictureKey{}).Signs(201) {
		t.Error("two keys have the same pattern")
	}
}

func TestPatternsHaveNothingInCommon(t *testing.T) {
	layout := NewLayout(key)
	for p := range watermark.Patterns {
		var want [watermark.Patterns]float32
		want[p] = Cells
		if layout.Correlate(new(layout.Signs(watermark.Pattern(p)))) != want {
			t.Fatalf("pattern %d correlates with another, or not with itself", p)
		}
	}
}

const width, height = 128, 72

// variants returns the luma of both variants of a gray video, frame by frame, less the gray.
func variants(t *testing.T, m Marker, tenBits bool, source ...string) (a, b [][]float64) {
	dir := t.TempDir()
	filters := "[0:v]null[video];" + m.Filters(Graph{"1:v", "video", "a", "b", width, height, tenBits})
	args := slices.Concat([]string{"-nostdin", "-v", "error"}, source, m.Input("pipe:0"), []string{"-filter_complex", filters})
	for _, name := range []string{"a", "b"} {
		args = append(args, "-map", "["+name+"]", "-fps_mode", "passthrough", "-f", "rawvideo", filepath.Join(dir, name))
	}
	cmd := exec.CommandContext(t.Context(), "ffmpeg", args...)
	cmd.Stdin = m.Pictures()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
	read := func(name string) (frames [][]float64) {
		raw, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		var samples []float64
		for ; len(raw) > 0 && tenBits; raw = raw[2:] {
			samples = append(samples, float64(binary.LittleEndian.Uint16(raw))/4-126)
		}
		for _, v := range raw {
			samples = append(samples, float64(v)-126)
		}
		for frame := range slices.Chunk(samples, width*height*3/2) {
			if chroma := frame[width*height:]; slices.Min(chroma) != 2 || slices.Max(chroma) != 2 {
				t.Fatal("the colour has changed")
			}
			frames = append(frames, frame[:width*height])
		}
		return frames
	}
	return read("a"), read("b")
}

// patternOf returns the pattern that has been added to a frame, and the luma's PSNR.
func patternOf(frame []float64) (_ watermark.Pattern, psnr float64) {
	var cells [Cells]float32
	var squares float64
	for i, v := range frame {
		cells[i/width*Rows/height*Columns+i%width*Columns/width] += float32(v)
		squares += v * v
	}
	sums := NewLayout(key).Correlate(&cells)
	return watermark.Pattern(slices.Index(sums[:], slices.Max(sums[:]))), 10 * math.Log10(255*255*width*height/squares)
}

// A frame with its neighbour's pattern, or with none, would blur a viewer's code.
func TestEachFrameHasThePatternOfItsSegment(t *testing.T) {
	tier.Long(t)
	for _, c := range []struct {
		segment, start time.Duration
		tenBits        bool
	}{{2 * time.Second, -time.Second, false}, {1500 * time.Millisecond, 520 * time.Millisecond, true}} {
		m := Marker{Key: key, First: 255, Segment: c.segment, Start: c.start}
		a, b := variants(t, m, c.tenBits, "-f", "lavfi", "-i", "color=gray:s=128x72:r=25:d=4")
		if len(a) != 100 || len(b) != 100 {
			t.Fatalf("%+v: %d and %d frames, want 100", c, len(a), len(b))
		}
		for n := range a {
			want := m.At(time.Duration(n) * time.Second / 25)
			if got, psnr := patternOf(a[n]); got != want || psnr < 50 || psnr > 56 {
				t.Fatalf("%+v: frame %d has pattern %d at %.1f dB, want %d", c, n, got, psnr, want)
			}
			if !slices.EqualFunc(a[n], b[n], func(a, b float64) bool { return a == -b }) {
				t.Fatalf("%+v: the variants of frame %d are not opposite", c, n)
			}
		}
	}
}

// FFmpeg sets its filters up anew when the source changes its size, and loses the pictures that it has read ahead.
func TestTheMarkGoesOnWhenTheSourceChangesItsSize(t *testing.T) {
	tier.Long(t)
	var source bytes.Buffer
	for _, size := range []string{"128x72", "256x144"} {
		cmd := exec.CommandContext(t.Context(), "ffmpeg", strings.Fields("-v error -f lavfi -i color=gray:r=25:d=5:s="+size+" -qp 1 -bf 0 -f h264 -")...)
		cmd.Stdout = &source
		if err := cmd.Run(); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "source.h264")
	if err := os.WriteFile(path, source.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	m := Marker{Key: key, Segment: 2 * time.Second}
	a, _ := variants(t, m, false, "-r", "25", "-i", path)
	if len(a) < 249 {
		t.Fatalf("%d frames of 250", len(a))
	}
	for n := range a {
		got, psnr := patternOf(a[n])
		if psnr > 56 {
			t.Fatalf("frame %d has no mark", n)
		}
		if want := m.At(time.Duration(n) * time.Second / 25); got != want && (n < 125 || n >= 200) {
			t.Fatalf("frame %d has pattern %d, want %d", n, got, want)
		}
	}
}

// FFmpeg makes the inputs of blend agree on a colour matrix. It must be the video's, or players show other colours.
func TestTheVideoKeepsItsColourMatrix(t *testing.T) {
	tier.Long(t)
	m := Marker{Key: key, Segment: time.Second}
	source := "color=red:s=128x72:d=0.1,format=nv12"
	filters := "[0:v]setparams=colorspace=bt709:range=tv,bwdif[video];" + m.Filters(Graph{"1:v", "video", "a", "b", width, height, false}) + ";[a]showinfo;[b]showinfo"
	args := slices.Concat([]string{"-nostdin", "-f", "lavfi", "-i", source}, m.Input("pipe:0"), []string{"-filter_complex", filters, "-f", "null", "-"})
	cmd := exec.CommandContext(t.Context(), "ffmpeg", args...)
	cmd.Stdin = m.Pictures()
	out, err := cmd.CombinedOutput()
	if err != nil || !bytes.Contains(out, []byte("color_space:bt709")) || bytes.Contains(out, []byte("color_space:unknown")) {
		t.Errorf("%v: %v\n%s", cmd, err, out)
	}
}

// Nobody sees a mark in texture, so it is stronger there, within the PSNR that is promised.
func TestABusyPictureHasAStrongerMark(t *testing.T) {
	tier.Long(t)
	a, b := variants(t, Marker{Key: key, Segment: time.Second}, false, "-f", "lavfi", "-i", "color=gray:s=128x72:d=0.04,noise=c0s=80")
	for i := range a[0] {
		a[0][i] = (a[0][i] - b[0][i]) / 2
	}
	if p, psnr := patternOf(a[0]); p != 0 || psnr < 42 || psnr > 46 {
		t.Errorf("pattern %d at %.1f dB", p, psnr)
	}
}

// A frame that waits for the next would add to every viewer's delay, and a source that pauses would lose it.
func TestNoFrameIsHeldBack(t *testing.T) {
	tier.Long(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	m := Marker{Key: key, Segment: time.Second}
	source := strings.Fields("-v error -f rawvideo -s 128x72 -framerate 30000/1001 -probesize 32 -analyzeduration 0 -i pipe:3")
	filters := "[0:v]null[video];" + m.Filters(Graph{"1:v", "video", "a", "b", width, height, false}) + ";[a][b]vstack"
	output := strings.Fields("-threads 1 -fps_mode passthrough -flush_packets 1 -f rawvideo -")
	cmd := exec.CommandContext(ctx, "ffmpeg", slices.Concat(source, m.Input("pipe:0"), []string{"-filter_complex", filters}, output)...)
	theirs, video, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer video.Close()
	cmd.Stdin, cmd.Stderr, cmd.ExtraFiles = m.Pictures(), t.Output(), []*os.File{theirs}
	marked, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	theirs.Close()
	frame := make([]byte, width*height*3/2)
	for n := range 70 {
		if _, err := video.Write(frame); err != nil {
			t.Fatal(err)
		}
		if _, err := io.CopyN(io.Discard, marked, int64(2*len(frame))); err != nil {
			t.Fatalf("frame %d did not come out: %v", n, err)
		}
	}
	video.Close()
	if err := cmd.Wait(); err != nil {
		t.Errorf("FFmpeg did not end with the video: %v", err)
	}
}
