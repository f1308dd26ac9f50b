package input

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/fragment"
)

// TestLoopsLoseNoFrame reads files three times over: each second starts with a key frame.
func TestLoopsLoseNoFrame(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const length = 4 // seconds
	dir := t.TempDir()
	for _, c := range []struct{ name, late, format string }{
		{"film.ts", "0", "mpegts"},
		{"late.ts", "0.3", "mpegts"}, // audio starts it, as where a recording was cut
		{"disc.m2ts", "0", "mpegts -mpegts_m2ts_mode 1"},
		{"film.mp4", "0", "mp4"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			name := filepath.Join(dir, c.name)
			args := "-nostdin -v error -itsoffset " + c.late + " -f lavfi -i testsrc2=size=320x180:rate=25 -f lavfi -i sine=r=48000 -t 4 " +
				"-c:v libx264 -preset veryfast -g 25 -bf 2 -pix_fmt yuv420p -c:a aac -f " + c.format
			if out, err := exec.Command("ffmpeg", append(strings.Fields(args), name)...).CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			in, err := Parse("loop:" + name)
			if err != nil {
				t.Fatal(err)
			}
			how := in.Read(&Listing{}, 200*time.Millisecond)
			cmd := exec.CommandContext(t.Context(), "ffmpeg", how.Args...)
			out, err := cmd.StdoutPipe()
			if err != nil {
				t.Fatal(err)
			}
			if how.Repeat != "" {
				to, err := cmd.StdinPipe()
				if err != nil {
					t.Fatal(err)
				}
				go func() { _ = Repeat(to, how.Repeat) }()
			}
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer func() { _ = cmd.Process.Kill(); _, _ = io.Copy(io.Discard, out); _ = cmd.Wait() }()
			from := fragment.NewReader(out)
			h, err := from.Header()
			if err != nil {
				t.Fatal(err)
			}
			var last time.Duration
			for keys := 0; keys < 3*length; {
				c, err := from.Next()
				if err != nil {
					t.Fatal(err)
				}
				if c.Track != h.Video() || !c.Key {
					continue
				}
				if step := c.Start - last; keys > 0 && (step < 600*time.Millisecond || step > 1500*time.Millisecond) {
					t.Errorf("key frame %d comes %v after the one before", keys, step)
				}
				last = c.Start
				keys++
			}
		})
	}
}

func TestOnlyTransportStreamsAreRepeatedByWeir(t *testing.T) {
	dir := t.TempDir()
	packets := bytes.Repeat(append([]byte{0x47}, make([]byte, 187)...), 4)
	for name, content := range map[string][]byte{"clip.ts": packets, "short.ts": packets[:300], "film.mp4": append([]byte("\x00\x00\x00\x20ftyp"), packets...)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "fifo.ts"), 0o600); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"loop:DIR/clip.ts": "DIR/clip.ts", "slate:DIR/clip.ts": "DIR/clip.ts",
		"DIR/clip.ts": "", "loop:DIR/short.ts": "", "loop:DIR/film.mp4": "", "loop:DIR/none.ts": "", "loop:DIR/fifo.ts": "", "slate": "", "test": "",
		"args: -re -stream_loop 2 -i file:DIR/clip.ts": "", // it is read as the operator says
	} {
		in, err := Parse(strings.ReplaceAll(text, "DIR", dir))
		if err != nil {
			t.Fatal(err)
		}
		if got := in.Read(&Listing{}, time.Second).Repeat; got != strings.ReplaceAll(want, "DIR", dir) {
			t.Errorf("%s: weir repeats %q, want %q", text, got, want)
		}
	}
}
