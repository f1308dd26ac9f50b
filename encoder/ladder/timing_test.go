package ladder

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/fragment"
)

// A camera is a source of noisy frames, whose brightness counts them.
type camera struct {
	rate   float64 // that it declares
	frames int
	times  string // FFmpeg's expression for the second at which frame N is shown
}

// speedsUp returns a camera that has one rate for two seconds, and another for six.
func speedsUp(from, to int) camera {
	return camera{float64(from), 2*from + 6*to, fmt.Sprintf("min(N,%[1]d)/%d+max(0,N-%[1]d)/%[3]d", 2*from, from, to)}
}

// A rendition is what viewers get of a camera.
type rendition struct {
	file     []byte
	frames   int
	end      time.Duration
	longest  time.Duration   // of its chunks
	keys     []time.Duration // when its GOPs start
	gopBytes []int
}

const cameraBitRate = 80_000

// encode returns the top rendition, after it has checked that the one below is aligned with it.
func (c camera) encode(t *testing.T, s *Settings) rendition {
	t.Helper()
	args := fmt.Sprintf("-f lavfi -i color=s=2x2:r=100,geq=lum='60+mod(N,7)*20':cb=128:cr=128,scale=64:64,"+
		"noise=c0s=30:c0f=t,settb=AVTB,setpts='(%s)/TB' -frames:v %d -fps_mode passthrough -enc_time_base 1:90000 "+
		"-c:v libx264 -preset ultrafast -qp 30 -bsf:v setts=duration=900", c.times, c.frames)
	source := pipe(t, nil, slices.Concat(strings.Fields(args), fragment.Flags(66*time.Millisecond), []string{"-"}))
	l := Ladder{rungs: []rung{{64, cameraBitRate}, {32, cameraBitRate}}}
	p, err := New(&l, &Media{Video: &VideoInfo{Width: 64, Height: 64, FrameRate: c.rate, Codec: "avc1.42c00d"}}, s)
	must(t, err)
	file := pipe(t, source, p.Args)
	tracks := make([]rendition, len(p.Tracks))
	for out := fragment.NewReader(bytes.NewReader(file)); ; {
		chunk, err := out.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		must(t, err)
		tracks[chunk.Track].add(&chunk)
	}
	top, low := tracks[0], tracks[1]
	if !slices.Equal(top.keys, low.keys) || top.frames != low.frames {
		t.Errorf("%d frames with keys at %v, but below them %d with %v", top.frames, top.keys, low.frames, low.keys)
	}
	top.file = file
	return top
}

func (r *rendition) add(c *fragment.Chunk) {
	if c.Key {
		r.keys = append(r.keys, c.Start-fragment.Zero)
		r.gopBytes = append(r.gopBytes, 0)
	}
	r.gopBytes[len(r.keys)-1] += len(c.Bytes)
	r.frames += c.Samples
	r.end = c.End() - fragment.Zero
	r.longest = max(r.longest, c.Duration)
}

// distinct returns how many of the camera's frames the rendition shows.
func (r *rendition) distinct(t *testing.T) int {
	const args = "-i - -map 0:v:0 -vf scale=1:1:flags=area,format=gray -fps_mode passthrough -f rawvideo -"
	shades := pipe(t, r.file, strings.Fields(args))
	return len(slices.CompactFunc(shades, func(a, b byte) bool { return max(a, b)-min(a, b) < 8 }))
}

// pipe returns what FFmpeg makes of its input.
func pipe(t *testing.T, in []byte, args []string) []byte {
	t.Helper()
	progress, err := os.Create(t.TempDir() + "/progress")
	must(t, err)
	defer progress.Close()
	var log bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "ffmpeg", args...)
	cmd.Stdin = bytes.NewReader(in)
	cmd.Stderr = &log
	cmd.ExtraFiles = []*os.File{progress}
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %s", err, &log)
	}
	return out
}

// Viewers get each frame of a source that gets faster, and a steady rate from one that jitters, slows down or pauses.
// Segments, parts and the bit rate stay as they were.
func TestALadderKeepsTheFramesOfAVariableRate(t *testing.T) {
	tier.Long(t)
	s := settings(t)
	s.Segment, s.Chunk = 2*time.Second, 310*time.Millisecond
	f := func(name string, c camera, distinct, frames int) {
		t.Run(name, func(t *testing.T) {
			r := c.encode(t, s)
			if got := r.distinct(t); got != distinct || r.frames != frames {
				t.Errorf("%d different frames among %d, want %d among %d", got, r.frames, distinct, frames)
			}
			tick := time.Duration(float64(time.Second) / c.rate)
			if len(r.keys) < 4 || r.longest > s.Chunk+tick {
				t.Fatalf("key frames at %v, and a chunk of %v", r.keys, r.longest)
			}
			if r.end < 7990*time.Millisecond {
				t.Errorf("the video ends at %v, want 8s", r.end)
			}
			for n, at := range r.keys {
				if (at - time.Duration(n)*s.Segment).Abs() >= tick {
					t.Errorf("key frames at %v", r.keys)
				}
			}
			// The first segment also spends the encoder's buffer.
			if rate := slices.Max(r.gopBytes[1:]) * 8 / 2; rate > cameraBitRate*3/2 {
				t.Errorf("a segment has %d bit/s, want about %d", rate, cameraBitRate)
			}
		})
	}
	f("15 to 30", speedsUp(15, 30), 210, 210)
	f("25 to 30", speedsUp(25, 30), 230, 230)
	f("25 to 50", speedsUp(25, 50), 350, 350)
	f("10 to 60", speedsUp(10, 60), 380, 380)
	f("30 to 120", speedsUp(30, 120), 423, 423)
	f("30 to 10 and back", camera{30, 160, "(N+2*clip(N-60,0,40))/30"}, 160, 240)
	f("jitter", camera{30000. / 1001, 240, "N*1.001/30+0.01*sin(N*N)"}, 240, 240)
	f("pause", camera{25, 170, "(N+30*gte(N,40))/25"}, 170, 200)
}

// Browsers would stop at a hole before the first frame, as after a change to an input with B-frames.
func TestTheVideoOfALadderStartsWithItsAudio(t *testing.T) {
	tier.Long(t)
	const late = "-itsoffset 0.2 -f lavfi -i color=s=64x64:r=30000/1001 -f lavfi -i anullsrc -t 1 -fps_mode passthrough"
	source := pipe(t, nil, slices.Concat(strings.Fields(late), fragment.Flags(time.Second), []string{"-"}))
	m := &Media{&VideoInfo{Width: 64, Height: 64, FrameRate: 30000. / 1001}, []AudioInfo{{}}}
	s := settings(t)
	for _, s.Skip = range []time.Duration{0, 340 * time.Millisecond, 360 * time.Millisecond} {
		p, err := New(&Ladder{rungs: []rung{{64, cameraBitRate}}}, m, s)
		must(t, err)
		out := fragment.NewReader(bytes.NewReader(pipe(t, source, p.Args)))
		h, err := out.Header()
		must(t, err)
		if got := h.Tracks[0].FrameRate; got != m.Video.FrameRate {
			t.Errorf("the video declares %v frames a second", got)
		}
		first, err := out.Next()
		must(t, err)
		if first.Track != 0 || first.Start != fragment.Zero {
			t.Errorf("after %v, track %d starts at %v", s.Skip, first.Track, first.Start-fragment.Zero)
		}
	}
}
