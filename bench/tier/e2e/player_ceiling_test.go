package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/chromium"
	"weir/bench/tier"
)

// A viewer's picture follows the operator's cap down and up without a new load, also if they have chosen a quality.
func TestTheAppFollowsACeiling(t *testing.T) {
	story(t, tier.App, tier.Timing)
	t.Run("channel", func(t *testing.T) {
		if !tier.Timed() {
			t.Skip("on a busy machine the encoder falls behind, and a player that stalls does not rise: run make timing")
		}
		h := keyedHouse(t, "none", `news: {input: ["test:320x180@10"], ladder: [180p, 90p]}`)
		h.awaitListed("news", 3)
		followCeiling(t, h, "live/news", "caps: ['news:90p']")
	})
	t.Run("video", func(t *testing.T) {
		h := keyedHouse(t, "none")
		file := filepath.Join(h.dir, "film.mp4")
		args := strings.Fields("-v error -f lavfi -i testsrc=s=320x180:r=10:d=400 -pix_fmt yuv420p -preset ultrafast")
		if said, err := exec.CommandContext(t.Context(), "ffmpeg", append(args, file)...).CombinedOutput(); err != nil {
			t.Fatalf("ffmpeg: %v: %s", err, said)
		}
		h.operate("vod", "add", file)
		followCeiling(t, h, "vod/film", "max_height: 90p")
	})
}

// followCeiling plays a title of 180p and 90p with both engines, while a setting of quality comes and goes.
func followCeiling(t *testing.T, h *house, title, setting string) {
	var viewers []spectator
	for _, format := range []string{"hls", "dash"} {
		viewers = append(viewers, spectate(t, h.edges[0]+"/play/"+title+"?format="+format+"&token="+h.token))
	}
	allHold := func(condition string) {
		t.Helper()
		for _, s := range viewers {
			s.Holds(condition)
		}
	}
	free, capped := "player:", "quality: {"+setting+"}\nplayer:"
	follow := func(name string, height int, bar time.Duration, from, to string) {
		t.Helper()
		allHold(`!(window.stalls = 0)`)
		h.reload(t, "e1", from, to)
		began := time.Now()
		allHold(fmt.Sprintf("%s.videoHeight === %d", theVideo, height))
		tier.AtMost(t, name, time.Since(began), bar)
		stalls := 0
		for _, s := range viewers {
			stalls += chromium.Await[[1]int](s.Page, `[stalls]`)[0]
		}
		tier.AtMost(t, name+", stalls", stalls, 0)
	}
	allHold(theVideo + `.videoHeight === 180 && !` + theVideo + `.paused && ` + control("play-button"))
	if strings.HasPrefix(title, "vod/") { // hls.js would have all of so small a video in its buffer
		viewers[0].Holds(thePlayback + `.hls.value.config.maxMaxBufferLength = 8`)
		viewers[0].Holds(thePlayback + `.hls.value.nextLevel = -1`)
		viewers[0].playsOn(30)
	}
	allHold(`!void Object.assign(` + theVideo + `, {onwaiting: () => window.stalls++, onemptied: () => window.emptied = true})`)
	follow("down", 90, 20*time.Second, free, capped)
	follow("up", 180, 35*time.Second, capped, free)
	for _, s := range viewers {
		s.choose("rendition", "180p")
		s.playsOn(30)
	}
	follow("down from a choice", 90, 20*time.Second, free, capped)
	for _, s := range viewers {
		s.choose("rendition", "90p")
		s.playsOn(10)
		s.choose("rendition", "180p")
		s.playsOn(50)
	}
	allHold(theVideo + `.videoHeight === 90`)
	follow("up to a choice", 180, 35*time.Second, capped, free)
	allHold(`!window.emptied`)
}
