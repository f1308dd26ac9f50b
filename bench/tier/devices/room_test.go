package devices

import (
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"weir/bench/internal/fixture/xvfb"
	"weir/bench/tier"
)

// A room has a screen and a speaker for one player, and notes what they give out.
type room struct {
	t   *testing.T
	dir string   // the player's home
	env []string // leads a program to the screen and the speaker

	mu      sync.Mutex // guards moments
	moments record
}

func newRoom(t *testing.T) *room {
	t.Helper()
	tier.Need(t, "pulseaudio")
	dir, err := os.MkdirTemp("", "") // t.TempDir may be too long for the path of a Unix socket
	must(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	screen := xvfb.Start(t, width, height)
	r := &room{t: t, dir: dir, env: []string{"DISPLAY=" + screen.Display, "PULSE_SERVER=unix:" + filepath.Join(dir, "pulse.socket")}}
	r.attend(screen, r.startSpeaker())
	return r
}

// command returns a program that plays in the room. A test that fails prints the end of its output.
func (r *room) command(name string, args ...string) *exec.Cmd {
	r.t.Helper()
	log, err := os.CreateTemp(r.dir, "log")
	must(r.t, err)
	r.t.Cleanup(func() {
		log.Close()
		if text, _ := os.ReadFile(log.Name()); r.t.Failed() && len(text) > 0 {
			r.t.Logf("%s has said:\n%s", name, text[max(0, len(text)-1500):])
		}
	})
	cmd := exec.Command(name, args...)
	cmd.Env = append([]string{"PATH=" + os.Getenv("PATH"), "HOME=" + r.dir, "XDG_RUNTIME_DIR=" + r.dir}, r.env...)
	cmd.Stdout, cmd.Stderr = log, log
	return cmd
}

// startSpeaker returns the samples of a sink that plays by the clock, as a sound card does.
func (r *room) startSpeaker() (sound *os.File) {
	r.t.Helper()
	pipe, socket := filepath.Join(r.dir, "sound"), filepath.Join(r.dir, "pulse.socket")
	tier.Launch(r.t, r.command("pulseaudio", "-n", "--exit-idle-time=-1", "--use-pid-file=no", "--realtime=no", "--high-priority=no", "--disable-shm", "--log-level=error",
		"-L", fmt.Sprintf("module-pipe-sink file=%s use_system_clock_for_timing=yes format=s16le rate=%d channels=2", pipe, sampleRate),
		"-L", "module-native-protocol-unix auth-anonymous=1 socket="+socket))
	tier.Await(r.t, "PulseAudio", func() error {
		_, err := os.Stat(socket)
		return err
	})
	sound, err := os.Open(pipe)
	must(r.t, err)
	return sound
}

// attend notes each moment until the test ends.
func (r *room) attend(screen *xvfb.Screen, sound *os.File) {
	var attending sync.WaitGroup
	attending.Go(func() {
		for r.t.Context().Err() == nil {
			m, err := perceive(screen, sound)
			if err != nil {
				r.t.Error("the room:", err)
				return
			}
			r.mu.Lock()
			r.moments = append(r.moments, m)
			r.mu.Unlock()
		}
	})
	r.t.Cleanup(func() {
		attending.Wait()
		sound.Close()
	})
}

// perceive listens for one glance, and then looks.
func perceive(screen *xvfb.Screen, sound *os.File) (m moment, err error) {
	left := make([]int16, sampleRate*glance/time.Second)
	stereo := make([]byte, 4*len(left))
	if err := sound.SetReadDeadline(time.Now().Add(2 * time.Minute)); err != nil {
		return m, err
	}
	if _, err := io.ReadFull(sound, stereo); err != nil {
		return m, err
	}
	for i := range left {
		left[i] = int16(binary.LittleEndian.Uint16(stereo[4*i:]))
	}
	upper, err := screen.Row(height/2 - band/2)
	if err != nil {
		return m, err
	}
	lower, err := screen.Row(height/2 + band/2)
	if err != nil {
		return m, err
	}
	return moment{seen: readLabel(upper, lower), heard: readTone(left)}, nil
}

// record returns all moments so far.
func (r *room) record() record {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clip(r.moments)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
