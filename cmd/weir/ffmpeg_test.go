package main

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/node/config"
)

// The operator of an origin without any channel reads at its start why videos will fail.
func TestTheLogSaysWhatFFmpegLacks(t *testing.T) {
	c := config.DefaultOrigin()
	c.Store.Dir = t.TempDir()
	c.Encoder.FFmpeg = filepath.Join(c.Store.Dir, "ffmpeg")
	if err := os.WriteFile(c.Encoder.FFmpeg, []byte("#!/bin/sh\necho ffmpeg version 4.4.2\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	logUnmetNeeds(t.Context(), slog.New(slog.NewTextHandler(&log, nil)), c)
	for _, want := range []string{"4.4.2, which is too old", "libx264, which is needed for vod.codec", "filter zscale"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("no %q in\n%s", want, &log)
		}
	}
}
