package e2e

import (
	"fmt"
	"regexp"
	"strconv"
	"syscall"
	"testing"
	"time"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// Boxes and mpv keep their one response while a lone weir serve restarts with its channel, and the next process still holds
// the subscriber to their right.
func TestEndlessMPEGTSRunsOnThroughARestart(t *testing.T) {
	story(t, tier.Players)
	tier.Need(t, "ffmpeg", "mpv")
	n := served.Start(t, served.Options{Weir: weirBinary})
	weir := commandsOf(t, n)
	n.AwaitLog("found FFmpeg")
	weir("channel", "add", "tv", "--input", "test:160x90@25", "--ladder", "90p:100kbit/s", "--set", "preset=ultrafast")
	channel := linkIn(n, weir("subscribers", "add", "ann", "--streams", "0")) + "/live/tv/"
	eventually(t, time.Minute, "the channel", func() error { _, err := get(t.Context(), channel+"index.m3u8"); return err })

	boxes := []*receiver{receive(t, "HTTP/1.1", channel+"index.ts"), receive(t, "HTTP/1.0", channel+"index.ts")}
	mpv := start(t, "mpv", "mpv", "--no-config", "--vo=null", "--ao=null", "--term-status-msg=at=${=time-pos};", channel+"index.ts")
	reaches := func(position time.Duration) {
		eventually(t, time.Minute, "mpv plays", func() error {
			times := regexp.MustCompile(`at=(\d+)`).FindAllStringSubmatch("at=0"+mpv.tail(500), -1)
			at, err := strconv.Atoi(times[len(times)-1][1])
			if err != nil || time.Duration(at)*time.Second < position {
				return fmt.Errorf("it is at %d s of %v", at, position)
			}
			return nil
		})
	}
	reaches(time.Second)

	n.Signal(syscall.SIGUSR2)
	n.AwaitLog(`go on after the restart" streams=3(?s:.*)msg=ready`)
	for _, box := range boxes {
		box.awaitFrames(100)
	}
	reaches(boxes[0].verdict().Lasts)

	weir("subscribers", "suspend", "ann")
	for _, box := range boxes {
		_ = box.awaitEnd() // HTTP/1.0 cannot tell a cut
		box.isFlawless()
	}
}
