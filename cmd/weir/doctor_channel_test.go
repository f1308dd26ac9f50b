package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// Days before a match, an operator gets the same answer on the first machine and on an edge in another zone, which has no
// origin's API. It follows a drain, and is no without an origin.
func TestTheDoctorJudgesTwoZonesAtEitherMachine(t *testing.T) {
	tier.Long(t)
	tier.Need(t, "ffmpeg")
	configWith := func(bandwidth string) string {
		file := filepath.Join(t.TempDir(), "weir.yaml")
		if err := os.WriteFile(file, []byte("edge: {overload: {bandwidth: "+bandwidth+"}}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	first := newMember(t).start("serve", "--config", configWith("100MB"))
	first.do("channel", "add", "final", "--input", "test:160x90", "--ladder", "720p", "--start", "2099-05-25T19:00:00Z", "--end", "2099-05-25T21:00:00Z")
	edge := newMember(t).start("join", first.invite("edge"), "--name", "edge2", "--zone", "ams", "--config", configWith("200MB"))
	ask := func(viewers string, more ...string) []string {
		return append([]string{"doctor", "--channel", "final", "--bitrate", "7Mbit/s", "--viewers", viewers}, more...)
	}

	// 90 % of 800 Mbit/s are 102 viewers, and the copy for the other zone takes the place of one.
	for _, m := range []*member{first, edge} {
		m.says("Yes: the service can carry 101 viewers of final with zone ams lost, and you expect 100.\n", ask("100")...)
		code, out, errs := m.try(ask("1k")...)
		for _, want := range []string{"No: ", "2 edges can carry 307 viewers", "the origin has no spare", "the input has no spare", "2099-05-25 21:00 UTC", "snapshot"} {
			if code != exitFail || !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
				t.Errorf("want %q, got %d %s%s", want, code, out, errs)
			}
		}
		m.refuses("there is no channel fnial", "doctor", "--channel", "fnial", "--viewers", "1")
	}
	var byLadder api.Headroom
	first.must(json.Unmarshal([]byte(first.do("doctor", "--channel", "final", "--viewers", "1", "--json")), &byLadder))
	if !byLadder.Carries || byLadder.BitRate != 3_028_000 {
		t.Errorf("by the ladder: %+v", byLadder)
	}

	edge.do("cluster", "drain")
	first.says("not counted while draining: edge2", ask("100")...)
	first.kill()
	edge.says("no origin has described the channel", ask("100")...)
}
