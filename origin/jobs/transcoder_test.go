package jobs

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/encoder/transcode"
)

// On a saturated machine a video takes longer, and does not fail.
func TestAJobWaitsForAnFFmpegThatIsSlowToStart(t *testing.T) {
	tier.Long(t)
	program := filepath.Join(t.TempDir(), "ffmpeg")
	if err := os.WriteFile(program, []byte("#!/bin/sh\nsleep 11\necho ffmpeg version 7.1\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	f := FFmpeg{Program: program, Sandbox: ffmpeg.Sandbox{Off: true}, Log: slog.New(slog.DiscardHandler)}
	var o transcode.Options
	if err := f.complete(t.Context(), &o); err != nil || o.Tools.Version != "7.1" {
		t.Errorf("%+v, %v", o.Tools, err)
	}
}
