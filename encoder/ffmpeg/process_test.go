package ffmpeg

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench/tier"
)

// script writes a program for the shell.
func script(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	if err := os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// start starts a process whose output is discarded.
func start(t *testing.T, o Options) *Process {
	t.Helper()
	p, err := Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	for _, f := range append(p.Pipes, p.Out) {
		go func() { _, _ = io.Copy(io.Discard, f) }()
	}
	return p
}

// wait returns how a process ended, which it must do soon.
func wait(t *testing.T, p *Process) error {
	t.Helper()
	select {
	case <-p.Ended():
		return p.Wait()
	case <-time.After(time.Minute):
		t.Fatal("the process has not ended")
		return nil
	}
}

// endless has FFmpeg encode video in real time, and write it.
var endless = []string{"-nostdin", "-loglevel", "level+info", "-re", "-f", "lavfi", "-i", "color=size=320x180:rate=25", "-c:v", "libx264", "-preset", "ultrafast", "-f", "mpegts", "pipe:1"}

func TestFFmpegEndsWhenItsInputIsClosed(t *testing.T) {
	p := start(t, Options{Program: "ffmpeg", Input: true, Pipes: 1,
		Args: []string{"-loglevel", "level+info", "-f", "s16le", "-ar", "48000", "-ac", "1", "-i", "pipe:0", "-f", "s16le", "pipe:1", "-f", "s16le", "pipe:3"}})
	if _, err := p.In.Write(make([]byte, 96_000)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-p.Ended():
		t.Fatalf("FFmpeg ended before its input: %v", p.Wait())
	case <-time.After(100 * time.Millisecond):
	}
	_ = p.In.Close()
	if err := wait(t, p); err != nil {
		t.Error(err)
	}
}

func TestKillEndsFFmpegAtOnce(t *testing.T) {
	p := start(t, Options{Program: "ffmpeg", Args: endless})
	p.Kill()
	if err := wait(t, p); err == nil {
		t.Error("Wait of a killed process has no error")
	}
	p.Kill() // has no effect
}

// encoder.ffmpeg may name a script that starts FFmpeg without exec.
func TestKillReachesWhatAScriptStarted(t *testing.T) {
	tier.In(t, tier.Timing)
	said := make(chan Line, 1)
	p := start(t, Options{Program: script(t, "sh -c 'echo up >&2; sleep 600; true'\ntrue"), Line: func(l Line) { said <- l }})
	<-said
	began := time.Now()
	p.Kill()
	_ = wait(t, p) // the child holds the log open, so the process ends only if the signal reaches it
	tier.AtMost(t, "Kill of a script and its child", time.Since(began), 2*time.Second)
}

// An operator shares logs: they must not give the camera away.
func TestNothingThatAProcessSaysHasASecret(t *testing.T) {
	var mu sync.Mutex
	var lines []string
	p := start(t, Options{Program: script(t, `echo "[error] rtsp://admin:hunter2000@host/?token=hunter: refused" >&2; exit 1`),
		Secrets: []string{"hunter", "hunter2000", "r", ""},
		Line: func(l Line) {
			mu.Lock()
			defer mu.Unlock()
			lines = append(lines, l.Text)
		}})
	err := wait(t, p)
	want := "rtsp://admin:***@host/?token=***: refused"
	if err == nil || err.Error() != "FFmpeg: "+want {
		t.Errorf("Wait: %v", err)
	}
	if said := p.Messages(); !slices.Equal(said, []string{want}) {
		t.Errorf("Said: %q", said)
	}
	if len(lines) != 1 || strings.Contains(lines[0], "***") { // the password h264 must not hide a stream's codec from weir
		t.Errorf("Line: %q", lines)
	}
}

// An operator reads why a source cannot be had, where FFmpeg's last line says no more than "Input/output error".
func TestErrorsOfSourcesSayWhatIsWrong(t *testing.T) {
	f := func(want string, lines ...string) {
		t.Helper()
		p := start(t, Options{Program: script(t, "cat >&2 <<'EOF'\n"+strings.Join(lines, "\n")+"\nEOF\nexit 1")})
		if err := wait(t, p); err == nil || err.Error() != "FFmpeg: "+want {
			t.Errorf("%v, want %s", err, want)
		}
	}
	f("tcp: Failed to resolve hostname camera: Name or service not known",
		"[tcp @ 0x55] [error] Failed to resolve hostname camera: Name or service not known", "[rtmp @ 0x55] [error] Cannot open connection tcp://camera:1935?tcp_nodelay=0", "[error] rtmp://camera/live/x: Input/output error")
	f("srt: the other side refuses: Incorrect passphrase",
		"09:45:00.276813/SRT:RcvQ:w1!W:SRT.cn: processAsyncConnectRequest: REJECT reported from HS processing: Incorrect passphrase - not processing further",
		"[srt @ 0x56] [error] Connection to srt://camera:9000 failed: Input/output error", "[error] srt://camera:9000: Input/output error")
	f("srt: Connection to srt://camera:9000 failed: no response (is the port right, and does a firewall let UDP through?)",
		"[srt @ 0x56] [error] Connection to srt://camera:9000 failed: Input/output error", "[error] srt://camera:9000: Input/output error")
	f("libx265: Cannot open libx265 encoder.", "[libx265 @ 0x56] [error] Cannot open libx265 encoder.", "[aac @ 0x56] [warning] 2 frames left in the queue on closing")
	f("Error opening input files: Connection refused", "[error] Error opening input file rtsp://camera/x.", "[fatal] Error opening input files: Connection refused")
	f("AVFilterGraph: No such filter: 'zscale'", "[AVFilterGraph @ 0x56] [error] No such filter: 'zscale'", "[fatal] Error : Filter not found")
	f("the source announces video, but sent no key frame", "[mp4 @ 0x56] [error] dimensions not set")
	f("the reason", "[error] the reason", "[error] ")
	f("signal: killed", "[warning] something that FFmpeg says all day", "EOF", "kill -9 $$", "cat <<'EOF'")
	f("rtsp://camera/***: Connection refused", "[hevc @ 0x56] [error] PPS id out of range: 0", "[error] rtsp://camera/x: Connection refused")
}

// What FFmpeg says over and over does not hide what it said once.
func TestLinesThatDifferInNumbersAreKeptOnce(t *testing.T) {
	p := start(t, Options{Program: script(t, `echo "[error] once" >&2; echo "[warning] Timestamps are unset in a packet for stream 1." >&2; for i in $(seq 50); do echo "[warning] late by $i" >&2; echo "[error] no picture $i" >&2; done`)})
	_ = wait(t, p)
	if said := p.Messages(); !slices.Equal(said, []string{"once", "late by 50", "no picture 50"}) {
		t.Errorf("%q", said)
	}
}

// Of a line without an end only its beginning is kept, and no part of a secret where it is cut.
func TestALineOfAMegabyteBlocksNothing(t *testing.T) {
	const secret = "correct-horse-battery-staple"
	for shift := range len(secret) {
		text := strings.Repeat("x", 100) + secret[:shift]
		if got := mask(text, []string{secret}, true); strings.Trim(got, "x") != "" {
			t.Errorf("%d bytes of the secret at the cut: %s", shift, got)
		}
	}
	p := start(t, Options{Program: script(t, `printf '[error] ' >&2; head -c 1048576 /dev/zero | tr '\0' x >&2; echo >&2; echo '[error] after it' >&2; exit 1`), Secrets: []string{secret}})
	if err := wait(t, p); err == nil || err.Error() != "FFmpeg: after it" {
		t.Errorf("Wait: %v", err)
	}
	if said := p.Messages(); len(said) != 2 || len(said[0]) > 8<<10 || !strings.HasPrefix(said[0], "xxx") {
		t.Errorf("%d lines, the first of %d bytes", len(said), len(said[0]))
	}
}
