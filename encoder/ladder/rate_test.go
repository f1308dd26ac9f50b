package ladder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/encoder/internal/fragment"
)

func TestOnlyASteadyFasterPartRaisesTheRate(t *testing.T) {
	f := func(rate, want float64, at func(n float64) float64) {
		t.Helper()
		var m RateMeter
		for n := 0.0; n < 5000; n++ {
			m.Add(1, time.Duration(math.Round(1000*at(n+1))-math.Round(1000*at(n)))*time.Millisecond)
		}
		if got := m.Raise(rate); got != want || m.Raise(got) != got {
			t.Errorf("%v is raised to %v and then %v, want %v", rate, got, m.Raise(got), want)
		}
	}
	for _, rate := range []float64{12.5, 24000. / 1001, 25, 30000. / 1001, 50, 60000. / 1001, 120} {
		for _, jitter := range []float64{0, 0.002, 0.005, 0.02} {
			f(rate, rate, func(n float64) float64 { return n/rate + jitter*math.Sin(n*n) })
		}
	}
	f(25, 25, func(n float64) float64 { return math.Floor(n/25) + math.Mod(n, 25)/500 }) // bursts
	f(15, 30, func(n float64) float64 { return min(n, 4960)/15 + max(0, n-4960)/30 })
	f(25, 60, func(n float64) float64 { return n / 100 })
}

// Among thousands of stretches of jittery frames, some are faster by chance.
func TestHoursOfJitterDoNotRaiseTheRate(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, rate := range []float64{24000. / 1001, 24, 25, 30, 50} {
		var m RateMeter
		for range 200_000 {
			m.Add(1, time.Duration((0.88+0.24*random.Float64())/rate*float64(time.Second)))
		}
		if got := m.Raise(rate); got != rate {
			t.Errorf("%v is raised to %v", rate, got)
		}
	}
}

// Viewers get each frame while the source is still open, in limited range. An encoder that held seconds back would be
// taken for stalled.
func TestALadderPassesEachFrameOnAsItComes(t *testing.T) {
	tier.Long(t)
	s := settings(t)
	f := func(t *testing.T, rate float64, audio []AudioInfo, words ...string) {
		frames, inputs := int(math.Round(4*rate)), "-f lavfi -i testsrc2=s=192x108:r="+Rational(rate)
		if audio != nil {
			inputs += " -f lavfi -i sine=r=48000 -aac_coder fast"
		}
		args := strings.Fields(inputs + " -t 4 -c:v libx264 -preset ultrafast -pix_fmt yuvj420p -g 24")
		source, err := exec.Command("ffmpeg", append(append(args, fragment.Flags(66*time.Millisecond)...), "-")...).Output()
		must(t, err)
		l, err := Parse(words)
		must(t, err)
		p, err := New(&l, &Media{&VideoInfo{Width: 192, Height: 108, FrameRate: rate, Codec: "avc1.42c00d"}, audio}, s)
		must(t, err)
		var encoded string // FFmpeg's description of the lowest rendition
		line := func(l ffmpeg.Line) {
			if strings.Contains(l.Text, "160x90") {
				encoded = l.Text
			}
		}
		proc, err := ffmpeg.Start(ffmpeg.Options{Program: "ffmpeg", Args: p.Args, Input: true, Pipes: 1, Line: line})
		must(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		context.AfterFunc(ctx, proc.Kill)
		go proc.In.Write(source)

		samples, length := make([]int, len(p.Tracks)), make([]time.Duration, len(p.Tracks))
		video, sound := len(p.Tracks)-2, len(p.Tracks)-1
		for out := fragment.NewReader(proc.Out); ; {
			c, err := out.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			must(t, err)
			if samples[c.Track] == 0 && (c.Start-fragment.Zero).Abs() > 30*time.Millisecond {
				t.Errorf("track %d starts at %v", c.Track, c.Start-fragment.Zero)
			}
			samples[c.Track] += c.Samples
			length[c.Track] += c.Duration
			if min(length[video], length[sound]) > 2500*time.Millisecond {
				_ = proc.In.Close()
			}
		}
		err = proc.Wait()
		if err != nil || min(samples[0], samples[video]) < frames || samples[video] > frames+1 {
			t.Errorf("%v frames, want %d: %v", samples, frames, err)
		}
		if length[video]-length[sound] > 500*time.Millisecond || !strings.Contains(encoded, "yuv420p(tv") {
			t.Errorf("the tracks last %v: %s", length, encoded)
		}
	}
	for _, rate := range []float64{24000. / 1001, 25, 30000. / 1001, 50, 60000. / 1001} {
		for name, audio := range map[string][]AudioInfo{"mute": nil, "audio": {{Codec: "mp4a.40.2", Channels: 1}}} {
			t.Run(fmt.Sprintf("%.5g-%s", rate, name), func(t *testing.T) {
				t.Parallel()
				f(t, rate, audio, "90p")
				f(t, rate, audio, Source, "108p", "90p")
			})
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
