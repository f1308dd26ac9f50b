package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// weir encode pushes a channel to two origins. It is killed, and leaves no FFmpeg behind; another one takes over with
// the same file, and viewers of both origins go on without a discontinuity.
func TestAnEncoderTakesOverFromADeadOne(t *testing.T) {
	story(t, tier.Encoder)
	tier.Need(t, "ffmpeg", "ps")
	h := build(t, 1)
	port := testport.Loopback(t, 4)
	view, ingest, admin := port(), port(), port()
	start(t, "second origin", weirBinary, "origin", "--listen", view, "--ingest", ingest, "--admin", admin)
	eventually(t, 20*time.Second, "the second origin", func() error { _, err := get(t.Context(), "http://"+admin+"/-/ready"); return err })
	h.file("encoder.key", publishKey+"\n")
	h.file("channels.yaml", fmt.Sprintf(`
encoder: {origins: [%s, http://%s], key_file: encoder.key}
admin: {listen: %s}
channels:
  news: {input: "test:320x180@25", ladder: [180p, 90p], preset: ultrafast, stall: 1m}
`, h.ingest, ingest, port()))
	encode := func(name string) *process {
		return start(t, name, weirBinary, "encode", "--config", filepath.Join(h.dir, "channels.yaml"))
	}
	first := encode("encoder")
	playlists := []string{h.origin + "/live/news/", "http://" + view + "/live/news/"}
	var segments []*pace
	for _, at := range playlists {
		awaitListed(t, at+"180p/index.m3u8", 3)
		segments = append(segments, measure(t, at+"180p/index.m3u8"))
	}
	w := watchBy(t, bench.Rulebook{}, playlists[0]+"index.m3u8", playlists[1]+"index.m3u8", h.url(0, "news"))
	const length = 12 * time.Second // well beyond what is listed at first
	player := ffmpegReports(t, h.url(0, "news"), length)
	awaitPlayed(t, player, time.Second)

	children := childrenOf(t, first)
	if len(children) < 2 {
		t.Errorf("it runs %d FFmpegs, one to read and one to encode were expected", len(children))
	}
	_ = first.cmd.Process.Kill() // it alone
	eventually(t, 2*time.Second, "no FFmpeg is left", func() error {
		for _, pid := range children {
			if state, _ := exec.Command("ps", "-o", "stat=", "-p", pid).Output(); len(state) > 0 && state[0] != 'Z' {
				return fmt.Errorf("there is %s in state %s", pid, state)
			}
		}
		return nil
	})
	encode("another encoder")
	plays(t, player, 40*time.Second, false)
	if got := played(player); got < length-time.Second { // FFmpeg exits with 0 where a playlist cannot be reloaded
		t.Errorf("FFmpeg ended after %v", got)
	}
	for i, s := range segments {
		awaitFurther(t, playlists[i]+"180p/index.m3u8", 2)
		s.endsWith(t, fmt.Sprint("origin ", i+1), 0)
	}
	w.verdict(t)
}

// childrenOf returns the processes that a process has started.
func childrenOf(t *testing.T, p *process) (pids []string) {
	t.Helper()
	all, err := exec.Command("ps", "-A", "-o", "ppid=,pid=").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(all)) {
		if f := strings.Fields(line); len(f) == 2 && f[0] == strconv.Itoa(p.cmd.Process.Pid) {
			pids = append(pids, f[1])
		}
	}
	return pids
}
