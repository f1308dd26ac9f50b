package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/tier"
)

// The README's first command builds weir and plays the demo's channel. It runs before the
// parallel tests, since the demo encodes in real time.
func TestTheReadmesFirstCommandPlays(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "make", "ffmpeg")
	channel := startDemo(t, Use(t, "README.md", "sh", "make demo"))

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	player := exec.CommandContext(ctx, "ffmpeg", "-v", "error", "-xerror", "-progress", "-", "-i", channel,
		"-map", "0:v:0", "-map", "0:a:0", "-frames:v", "60", "-f", "null", "-")
	var complaints strings.Builder
	player.Stderr = &complaints
	progress, err := player.Output()
	if err != nil || complaints.Len() > 0 || !strings.Contains(string(progress), "frame=60\n") {
		t.Errorf("FFmpeg has not decoded 60 frames without an error (%v):\n%s%s", err, &complaints, progress)
	}
}

var demoChannel = regexp.MustCompile(`(?m)^ffplay (\S+)\n`)

// startDemo runs a command in the repository, and returns the URL of the channel that it prints.
func startDemo(t *testing.T, command string) (channel string) {
	t.Helper()
	dir := t.TempDir()
	output, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		t.Fatal(err)
	}
	defer output.Close()
	cmd := exec.Command("bash", "-ec", command)
	cmd.Dir = Root()
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "TMPDIR="+dir)
	cmd.Stdout = output
	cmd.Stderr = output
	demo := tier.Launch(t, cmd)

	tier.Await(t, "the demo starts", func() error {
		text, err := os.ReadFile(output.Name())
		if err != nil {
			return err
		}
		if ended, err := demo.Ended(); ended {
			t.Fatalf("the demo has ended (%v):\n%s", err, text)
		}
		found := demoChannel.FindSubmatch(text)
		if found == nil {
			return fmt.Errorf("it has printed no channel:\n%s", text)
		}
		channel = string(found[1])
		return nil
	})
	return channel
}
