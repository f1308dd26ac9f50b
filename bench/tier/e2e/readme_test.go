package e2e

import (
	"os"
	"os/exec"
	"regexp"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// The README's first command builds weir and plays the demo's channel.
func TestTheReadmesFirstCommandPlays(t *testing.T) {
	command := manual.Use(t, "README.md", "sh", "make demo")
	story(t, tier.Docs)
	tier.Need(t, "make", "ffmpeg")
	cmd := exec.Command("bash", "-ec", command)
	cmd.Dir, cmd.Env = manual.Root(), append(os.Environ(), "MAKEFLAGS=", "TMPDIR="+t.TempDir())
	found := regexp.MustCompile(`(?m)^ffplay (\S+)\n`).FindStringSubmatch(startDemo(t, cmd).tail(1 << 20))
	if found == nil {
		t.Fatal("the demo has printed no channel")
	}
	plays(t, ffmpegPlays(t, found[1], 2*time.Second), time.Minute, true)
}
