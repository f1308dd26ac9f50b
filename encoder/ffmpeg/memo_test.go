package ffmpeg

import (
	"os"
	"path/filepath"
	"testing"
)

// After a restart channels start at once, unless the operator has restarted for a new FFmpeg or a card's driver.
func TestAnFFmpegIsRecalledOnlyWhileNothingHasChanged(t *testing.T) {
	dev := t.TempDir()
	program := filepath.Join(dev, "ffmpeg")
	write := func(file, text string) {
		if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	write(program, "1")
	found := &Tools{Program: program, Version: "7.1", release: release{7, 1}, encoders: map[string]bool{"aac": true}}
	found.noteSubject("off", "/dev")
	if got := Recall(found.Memo(), program, "off", Sandbox{}); got == nil || got.release != found.release || !got.Has("aac") || got.Has("libx264") {
		t.Errorf("recalled %+v", got)
	}
	if Recall(found.Memo(), program, "auto", Sandbox{}) != nil {
		t.Error("recalled for another encoder.hardware")
	}
	write(program, "22")
	if Recall(found.Memo(), program, "off", Sandbox{}) != nil {
		t.Error("recalled for another program")
	}
	write(filepath.Join(dev, "nvidia0"), "")
	failed := &Tools{Program: program}
	failed.noteSubject("auto", dev)
	if failed.Memo() != nil {
		t.Error("a card that has failed is not tried again")
	}
}
