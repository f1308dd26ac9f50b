package fragment

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/format/cmaf"
)

// run returns the stream that FFmpeg makes with these arguments.
func run(t *testing.T, args ...string) *Reader {
	t.Helper()
	tier.Need(t, "ffmpeg")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	all := append([]string{"-nostdin", "-v", "error"}, args...)
	cmd := exec.CommandContext(ctx, "ffmpeg", append(append(all, Flags(200*time.Millisecond)...), "pipe:1")...)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return NewReader(out)
}

// Video, audio and a second rendition start together and stay so, though each has an encoder's
// delay of its own; where a source's audio starts later, it does here.
func TestTracksAreOnOneClock(t *testing.T) {
	for _, late := range []time.Duration{0, 400 * time.Millisecond} {
		r := run(t, "-f", "lavfi", "-i", "testsrc2=size=160x90:rate=25", "-itsoffset", strconv.FormatFloat(late.Seconds(), 'f', 3, 64), "-f", "lavfi", "-i", "sine=sample_rate=48000",
			"-t", "3", "-map", "0:v", "-map", "0:v", "-map", "1:a", "-c:v", "libx264", "-preset", "veryfast", "-bf:v:1", "0", "-pix_fmt", "yuv420p",
			"-force_key_frames", "expr:gte(t,n_forced*1)", "-c:a", "aac")
		h, err := r.Header()
		if err != nil {
			t.Fatal(err)
		}
		if len(h.Tracks) != 3 || h.Video() != 0 || h.Tracks[2].Kind != cmaf.Audio {
			t.Fatalf("%+v", h.Tracks)
		}
		first, last := map[int]time.Duration{}, map[int]time.Duration{}
		keys := map[int][]time.Duration{}
		for {
			c, err := r.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			if was, ok := last[c.Track]; !ok {
				first[c.Track] = c.Start
			} else if (c.Start - was).Abs() > time.Millisecond {
				t.Errorf("track %d: a chunk at %v behind one that ended at %v", c.Track, c.Start, was)
			}
			last[c.Track] = c.End()
			if c.Key && c.Track < 2 {
				keys[c.Track] = append(keys[c.Track], c.Start)
			}
		}
		t.Log(late, first, last, keys)
		if audio := first[2] - Zero; audio < late-50*time.Millisecond || audio > late+5*time.Millisecond {
			t.Errorf("audio begins at %v, want %v", audio, late)
		}
		for i, at := range keys[0] {
			if len(keys[1]) != 3 || (at-keys[1][i]).Abs() > 100*time.Millisecond {
				t.Errorf("key frames at %v and %v", keys[0], keys[1])
				break
			}
		}
	}
}

// HEVC that FFmpeg copies is published as Apple's players want it.
func TestHEVCIsCalledHVC1(t *testing.T) {
	r := run(t, "-f", "lavfi", "-i", "color=size=64x64:rate=10", "-t", "0.5", "-c:v", "libx265", "-x265-params", "log-level=error", "-preset", "ultrafast")
	h, err := r.Header()
	if err != nil {
		t.Fatal(err)
	}
	if codec := h.Tracks[0].Codec; !strings.HasPrefix(codec, "hvc1.1.6") {
		t.Error(codec)
	}
	for _, init := range [][]byte{h.Init, h.Tracks[0].Init} {
		if !bytes.Contains(init, []byte("hvc1")) || bytes.Contains(init, []byte("hev1")) {
			t.Errorf("%q", init)
		}
	}
}
