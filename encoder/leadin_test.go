package encoder

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// weir joins a broadcast between two key frames. The target duration is not the time
// until the next one came, for which there is audio only.
func TestASourceBeginsBetweenKeyFrames(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	name := flash(t, "a.ts", 12, 1, 75)
	stream, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	at := len(stream) / 12 * 4 / 188 * 188 // a second behind a key frame
	if err := os.WriteFile(name, stream[at:], 0o600); err != nil {
		t.Fatal(err)
	}
	if err := h.e.Set([]Channel{h.channel(name, "copy")}); err != nil {
		t.Fatal(err)
	}
	m := h.publishes("audio", 1)
	for _, s := range m.Segments {
		if s.Duration > 3200*time.Millisecond {
			t.Errorf("audio in a segment of %v", s.Duration)
		}
	}
	if m.TargetDuration != 3 {
		t.Errorf("target duration %d, want 3", m.TargetDuration)
	}
	if m.PartTarget > 500*time.Millisecond {
		t.Errorf("parts of %v", m.PartTarget)
	}
}

// By default OBS sends a key frame every ten seconds. Viewers do not wait for the second one, and the target duration
// stays short.
func TestKeyFramesThatAreFarApart(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	a := h.camera(h.port(), "-g", "250", "-keyint_min", "250")
	if err := h.e.Set([]Channel{h.channel(a.url, "source", "180p")}); err != nil {
		t.Fatal(err)
	}
	m := h.publishes("180p", 2)
	if m.TargetDuration != 2 {
		t.Errorf("target duration %d", m.TargetDuration)
	}
}

// On a busy machine, the run that still copies such a source starts with more than a segment in its queue.
func TestASlowStartDoesNotRaiseTheTargetDuration(t *testing.T) {
	t.Parallel()
	h := newHouse(t)
	name, tools := flash(t, "a.ts", 12, 1, 250), h.e.env.tools
	script := fmt.Sprintf("#!/bin/sh\ncase \"$*\" in *libx264*) ;; *-progress*) sleep 3; esac\nexec %s \"$@\"\n", tools.Program)
	tools.Program = filepath.Join(t.TempDir(), "ffmpeg")
	if err := os.WriteFile(tools.Program, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	h.set(h.channel(name, "source", "180p"))
	if m := h.publishes("audio", 3); m.TargetDuration != 2 {
		t.Errorf("target duration %d", m.TargetDuration)
	}
}
