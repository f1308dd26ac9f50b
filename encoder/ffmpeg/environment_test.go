package ffmpeg

import (
	"errors"
	"io"
	"strings"
	"testing"
)

func TestFFmpegGetsNoSecretOfTheEnvironment(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "hush")
	t.Setenv("WEIR_TOKEN", "hush")
	t.Setenv("PGPASSWORD", "hush")
	t.Setenv("LIBVA_DRIVER_NAME", "kept")
	args := []string{"-c", "echo $AWS_SECRET_ACCESS_KEY$WEIR_TOKEN$PGPASSWORD$LIBVA_DRIVER_NAME"}
	p, err := Start(Options{Program: "sh", Args: args})
	if err != nil {
		t.Fatal(err)
	}
	started, _ := io.ReadAll(p.Out)
	asked, err := Sandbox{}.output(t.Context(), "sh", args...)
	if err = errors.Join(err, p.Wait()); err != nil || string(started)+string(asked) != "kept\nkept\n" {
		t.Errorf("%q, %q, %v", started, asked, err)
	}
}

// A film would be given up as a bad file because a signal stopped its FFmpeg.
func TestACaughtSignalIsNotBlamedOnAnEarlierWarning(t *testing.T) {
	p, err := Start(Options{Program: "sh", Args: []string{"-c", "echo '[warning] odd' >&2; exit 255"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Wait(); errors.Unwrap(err) == nil || strings.Contains(err.Error(), "odd") {
		t.Error(err)
	}
}
