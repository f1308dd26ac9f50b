package doctor

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"weir/node/config"
)

func TestAnUnfitFFmpegIsNotCalledOK(t *testing.T) {
	m := newFake(t)
	install := func(program, script string) {
		if err := os.WriteFile(filepath.Join(os.Getenv("PATH"), program), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	m.config("origin", "channels: {news: {input: 'srt://127.0.0.1:9000'}}\n")
	m.ffmpeg("aac")
	m.finds(1, "no protocol srt It is needed for channels.news.input", "no filter zscale")
	m.ffmpeg("aac", "srt", "zscale")
	m.finds(0, "!has no protocol", "!has no filter")
	install("ffmpeg", "echo ffmpeg version 4.4.2; echo aac; echo srt; echo zscale")
	m.finds(1, "4.4.2, which is too old", "!ok ffmpeg", "!apt-get install ffmpeg")

	m.config("origin", "store: {dir: "+t.TempDir()+"}\nvod: {codec: av1, watch: "+t.TempDir()+"}\n")
	m.ffmpeg("aac")
	m.finds(2, "no encoder libsvtav1 It is needed for vod.codec", "ffprobe is missing")
}

func TestAnFFmpegWithoutItsSandboxIsNamed(t *testing.T) {
	n := node{origin: config.DefaultOrigin()}
	if got := unconfined(n, nil); got != nil {
		t.Errorf("with Landlock: %v", got)
	}
	if got := unconfined(n, errors.New("no Landlock")); len(got) != 1 || got[0].Found != "FFmpeg is not confined: no Landlock" {
		t.Errorf("without Landlock: %v", got)
	}
	n.origin.Encoder.Confine = false
	if got := unconfined(n, nil); len(got) != 1 {
		t.Errorf("with encoder.confine false: %v", got)
	}
}
