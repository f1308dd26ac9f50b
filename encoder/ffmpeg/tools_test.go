package ffmpeg

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
)

// imitation is an FFmpeg with these encoders.
func imitation(t *testing.T, encoders ...string) string {
	t.Helper()
	list := " V..... = Video\n ------\n"
	for _, name := range encoders {
		list += " V....D " + name + "  an encoder\n"
	}
	return script(t, `case "$*" in
-version) echo "ffmpeg version 9.1-test Copyright" ;;
*-encoders) cat <<END
`+list+`END
;;
*) echo "cannot encode" >&2; exit 1 ;;
esac`)
}

func TestDetectListsWhatFFmpegHas(t *testing.T) {
	tier.Long(t)
	tools, why, err := Detect(t.Context(), imitation(t, "mpeg4", "libx265"), "off", Sandbox{})
	if err != nil || why != nil {
		t.Fatal(err, why)
	}
	if tools.Version != "9.1-test" {
		t.Errorf("version %q", tools.Version)
	}
	for name, want := range map[string]bool{"libx265": true, "libx264": false} {
		if tools.Has(name) != want {
			t.Errorf("Has(%s) is %t", name, !want)
		}
	}
	if tools.Need("libx265") != nil || tools.Need("libx264") == nil || tools.Writes {
		t.Errorf("what it lacks: %v, writes %t", tools.Need("libx264"), tools.Writes)
	}
	if tools, _, err = Detect(t.Context(), "ffmpeg", "off", Sandbox{}); err != nil || !tools.Has("libx264") || tools.Version == "" {
		t.Errorf("the real one: %+v, %v", tools, err)
	}
}

// The operator reads what is wrong with encoder.ffmpeg, and need not look for it.
func TestDetectSaysWhatIsNoFFmpeg(t *testing.T) {
	f := func(program, want string) {
		t.Helper()
		_, _, err := Detect(t.Context(), program, "off", Sandbox{})
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "encoder.ffmpeg") {
			t.Errorf("%s: %v", program, err)
		}
	}
	f(filepath.Join(t.TempDir(), "missing"), "is missing")
	plain := filepath.Join(t.TempDir(), "plain")
	if err := os.WriteFile(plain, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	f(plain, "may execute")
	f("echo", "is not FFmpeg")
	f("true", "is not FFmpeg")
	f(script(t, "echo no such library >&2; exit 127"), "no such library")
	f(script(t, "exec cat /dev/zero"), "pipe")
}

// weir starts all the same: with an error, and in time.
func TestDetectDoesNotWaitForAProgramThatHangs(t *testing.T) {
	tier.In(t, tier.Timing)
	pipe := filepath.Join(t.TempDir(), "pipe") // the program's child holds it open while it lives
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	fd, err := syscall.Open(pipe, syscall.O_RDONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer syscall.Close(fd)
	program := script(t, "sleep 600 >'"+pipe+"'\ntrue")
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	began, late, done := time.Now(), time.After(time.Minute), make(chan error, 1)
	go func() {
		_, _, err := Detect(ctx, program, "off", Sandbox{Off: true}) // the script writes to the pipe
		done <- err
	}()
	select {
	case err := <-done:
		if err == nil || !strings.Contains(err.Error(), "gave no response in time") {
			t.Error(err)
		}
	case <-late:
		t.Fatal("Detect waits for the program")
	}
	// WaitDelay would be a second: its sleep is ended too.
	tier.AtMost(t, "giving up a program that hangs", time.Since(began), 900*time.Millisecond)
	for {
		if _, err := syscall.Read(fd, make([]byte, 1)); err == nil { // end of file
			return
		}
		select {
		case <-time.After(10 * time.Millisecond):
		case <-late:
			t.Fatal("the program's child lives on")
		}
	}
}

func TestWhyThereIsNoHardwareIsOneLine(t *testing.T) {
	f := func(program, hardware string, want ...string) {
		t.Helper()
		tools, why, err := Detect(t.Context(), program, hardware, Sandbox{})
		if err != nil {
			t.Fatal(err)
		}
		if why == nil || tools.Hardware != "" || strings.Contains(why.Error(), "\n") {
			t.Fatalf("%s: %v", hardware, why)
		}
		for _, w := range want {
			if !strings.Contains(why.Error(), w) {
				t.Errorf("%s: %v, without %s", hardware, why, w)
			}
		}
	}
	f(imitation(t, "h264_nvenc", "h264_qsv", "h264_vaapi"), "auto", "nvenc: ", "; qsv: ", "; vaapi: ") // no device, or it fails
	f(imitation(t, "libx264", "h264_vaapi"), "auto", "nvenc: this FFmpeg has no h264_nvenc; qsv: this FFmpeg has no h264_qsv; vaapi: ")
	f(imitation(t, "libx264"), "vaapi", "vaapi: this FFmpeg has no h264_vaapi")
	f(imitation(t, "libx264"), "cuda", `no "cuda"`)
}

// A machine's first render node may be that of a card without an encoder.
func TestEachRenderNodeIsTried(t *testing.T) {
	dev := t.TempDir()
	for _, node := range []string{"renderD128", "renderD129"} {
		if err := os.MkdirAll(filepath.Join(dev, "dri", node), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	find := func(node, sei string) (*Tools, error) {
		tools := &Tools{encoders: map[string]bool{"h264_vaapi": true}, Program: script(t, `case "$*" in
*"-h encoder=h264_vaapi") echo "-sei <flags> (default `+sei+`)" ;;
*/`+node+`*) ;;
*) echo "no usable entrypoint" >&2; exit 1 ;;
esac`)}
		return tools, tools.findHardware(t.Context(), "auto", dev)
	}
	for sei, drops := range map[string]bool{"identifier+timing": true, "identifier+timing+a53_cc": false} {
		if tools, why := find("renderD129", sei); why != nil || filepath.Base(tools.Device) != "renderD129" || tools.DropsCaptions != drops {
			t.Errorf("%s: %+v, %v", sei, tools, why)
		}
	}
	if _, why := find("renderD130", ""); why == nil || strings.Count(why.Error(), ": no usable entrypoint") != 2 {
		t.Error(why)
	}
}
