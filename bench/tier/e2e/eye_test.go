package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// An eye is an FFmpeg that plays a channel as soon as it is published, and says of which colour the camera is
// that it sees.
type eye struct {
	*process
	file string // three bytes for each of ten frames a second
}

// look opens an eye. It stops at the first error.
func look(t *testing.T, url string) *eye {
	t.Helper()
	file := filepath.Join(t.TempDir(), "seen")
	return &eye{start(t, "ffmpeg looking", "ffmpeg", "-nostdin", "-v", "error", "-xerror", "-live_start_index", "-1", "-i", url, "-map", "0:v:0",
		"-vf", "fps=10,crop=64:32:iw/2:ih*3/4,scale=1:1", "-f", "rawvideo", "-pix_fmt", "rgb24", "-flush_packets", "1", file), file}
}

// sees returns the colour of the last frame, and how many there were.
func (e *eye) sees() (colour string, pictures int) {
	b, _ := os.ReadFile(e.file)
	if len(b) < 3 {
		return "nothing", 0
	}
	last := b[len(b)/3*3-3:]
	return colourOf(last[0], last[1], last[2]), len(b) / 3
}

// waitFor returns how long it took until the eye saw a colour.
func (e *eye) waitFor(colour string, bound time.Duration) time.Duration {
	e.t.Helper()
	began := time.Now()
	eventually(e.t, bound, "viewers see "+colour, func() error {
		if is, n := e.sees(); is != colour {
			return fmt.Errorf("they see %s, picture %d", is, n)
		}
		return nil
	})
	return time.Since(began)
}

// colourOf names the colours that cameras have.
func colourOf(r, g, b byte) string {
	const on, off = 140, 100
	switch {
	case r > on && g < off && b < off:
		return "red"
	case b > on && r < off && g < off:
		return "blue"
	case r < off && b < off && g > on:
		return "lime"
	case r < 40 && g < 40 && b < 40:
		return "black"
	case r > on && g > on && b < off:
		return "yellow"
	}
	return fmt.Sprintf("rgb(%d,%d,%d)", r, g, b)
}
