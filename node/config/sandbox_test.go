package config

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
)

// By default FFmpeg reads the operator's media in the state directory, and none of weir's files, even as its input.
func TestFFmpegCannotReadTheStateOrTheConfig(t *testing.T) {
	if err := ffmpeg.CanConfine(); err != nil {
		tier.Unsupported(t, err.Error())
	}
	dir := t.TempDir()
	files := map[string]string{"weir.yaml": "state: state\nedge: {hooks: {secret_file: hook.secret}}\n" +
		"origin: {channels: {a: {input: state/promo.mp4}, b: {input: state/origin/records.db}}}\n", "hook.secret": strings.Repeat("s", 32),
		"state/keys/admin.token": strings.Repeat("t", 32), "state/origin/records.db": "records", "state/promo.mp4": "media"}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c, warnings, err := CheckServe(filepath.Join(dir, "weir.yaml"))
	if c == nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(warnings); strings.Count(got, "encoder.confine") != 1 || !strings.Contains(got, "channels.b.input") {
		t.Errorf("weir check says %s", got)
	}
	for name := range files {
		path := filepath.Join(dir, name)
		p, err := ffmpeg.Start(ffmpeg.Options{Program: "ffmpeg", Sandbox: c.Origin.Sandbox(), Access: ffmpeg.Access{Files: []string{path, dir}},
			Args: strings.Fields("-nostdin -loglevel level+error -f data -i " + path + " -map 0 -c copy -f data pipe:1")})
		if err != nil {
			t.Fatal(err)
		}
		got, _ := io.ReadAll(p.Out)
		err = p.Wait()
		isRefused := err != nil && strings.Contains(err.Error(), "Permission denied")
		if isMedia := name == "state/promo.mp4"; isMedia && string(got) != "media" || !isMedia && !isRefused {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
