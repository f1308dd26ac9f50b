package e2e

import (
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

// A camera is an FFmpeg that sends what weir is to read or to take in: something that moves above a field of
// one colour, by which viewers tell it from others.
type camera struct {
	*process
	keys io.Writer // FFmpeg's interactive commands
}

// film starts a camera of a colour. to are the muxer of FFmpeg, its options and where it sends.
func film(t *testing.T, colour string, to ...string) *camera {
	t.Helper()
	cmd := exec.Command("ffmpeg", slices.Concat([]string{"-hide_banner", "-nostats", "-loglevel", "error", "-re"}, scene(colour),
		[]string{"-vf", "drawbox@still=y=-ih:h=ih/2:color=gray:t=fill,hue@cap=b=0", "-g", "25", "-f"}, to)...)
	keys, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	return &camera{launch(t, "camera "+colour, cmd), keys}
}

// scene is what a camera of a colour sees, and how it is encoded.
func scene(colour string) []string {
	return []string{"-f", "lavfi", "-i", "color=" + colour + ":size=320x180:rate=25[field];testsrc2=size=320x90:rate=25[moves];[field][moves]overlay",
		"-f", "lavfi", "-i", "sine=frequency=440:beep_factor=4:sample_rate=48000",
		"-c:v", "libx264", "-preset", "ultrafast", "-tune", "zerolatency", "-pix_fmt", "yuv420p", "-b:v", "300k", "-c:a", "aac"}
}

// reel makes a file of six seconds of what such a camera sees, with a key frame every two.
func reel(t *testing.T, colour string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), colour+".mp4")
	args := slices.Concat([]string{"-nostdin", "-v", "error"}, scene(colour), []string{"-g", "50", "-t", "6", path})
	if code := start(t, "ffmpeg making "+colour, "ffmpeg", args...).wait(20 * time.Second); code != 0 {
		t.Fatalf("make a film: exit code %d", code)
	}
	return path
}

// cover puts the cap on, or takes it off: the video is black, and goes on.
func (c *camera) cover(on bool) {
	c.t.Helper()
	brightness, saturation := 0, 1
	if on {
		brightness, saturation = -10, 0
	}
	if _, err := fmt.Fprintf(c.keys, "chue@cap -1 b %d\nchue@cap -1 s %d\n", brightness, saturation); err != nil {
		c.t.Fatalf("%s: %v", c.name, err)
	}
}

// holdStill covers what moves, or shows it again: the video is frozen, and goes on.
func (c *camera) holdStill(on bool) {
	c.t.Helper()
	if _, err := fmt.Fprintf(c.keys, "cdrawbox@still -1 y %s\n", map[bool]string{true: "0", false: "-ih"}[on]); err != nil {
		c.t.Fatalf("%s: %v", c.name, err)
	}
}

// freeze has the camera send nothing, without an end, until thaw.
func (c *camera) freeze() { _ = c.cmd.Process.Signal(syscall.SIGSTOP) }

func (c *camera) thaw() { _ = c.cmd.Process.Signal(syscall.SIGCONT) }
