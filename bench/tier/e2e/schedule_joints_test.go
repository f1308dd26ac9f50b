package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// Three videos with B-frames follow each other without a discontinuity, one of them with another init segment. Browsers
// play a whole round of them without a hole, in the clear and encrypted.
func TestBrowsersPlayJoinedProgrammes(t *testing.T) {
	story(t, tier.Players)
	h := keyedHouse(t, "none", "tv: {}", "pay: {}")
	for name, timing := range map[string]string{"red": "r=25:d=4", "green": "r=25:d=3", "blue": "r=30:d=3.8"} {
		readyMade(t, filepath.Join(h.dir, name), "testsrc2=s=160x90:"+timing, "160x90")
		h.operate("vod", "add", filepath.Join(h.dir, name))
	}
	const round, frames = 10.8, 100 + 75 + 114
	h.reload(t, "origin", "tv: {}\n  pay: {}", "tv: {schedule: [red, green, blue]}\n  pay: {schedule: [red, green, blue], encryption: cbcs}")
	for _, channel := range []string{"tv", "pay"} {
		h.awaitListed(channel, 7)
		if list, err := h.get(h.link("/live/" + channel + "/160x90/index.m3u8")); err != nil || strings.Contains(list, "#EXT-X-DISCONTINUITY\n") {
			t.Fatalf("%s: %v\n%s", channel, err, list)
		}
		j := openJury(t)
		var all []juror
		for engine, file := range map[string]string{"hlsjs": "index.m3u8", "dashjs": "index.mpd", "shaka": "index.mpd"} {
			all = append(all, j.play(engine, h.link("/live/"+channel+"/"+file), ""))
		}
		var firsts []finding
		for _, p := range all {
			firsts = append(firsts, p.playsOn(1))
			ask[int](p, `(video.jumps = 0, video.addEventListener('seeking', () => video.jumps++), 0)`)
		}
		for i, p := range all {
			for _, share := range []float64{0.3, 0.6, 1} {
				p.until("a round", func(f finding) bool {
					return f.Time > firsts[i].Time+share*round && float64(f.Frames-firsts[i].Frames) > share*frames
				})
			}
			if jumps, ranges := ask[int](p, `video.jumps`), ask[int](p, `video.buffered.length`); jumps > 0 || ranges != 1 {
				t.Errorf("%s has jumped %d times, and buffers %d ranges: %+v", p.name, jumps, ranges, p.finding())
			}
		}
		j.close()
	}
	b := openPlayers(t)
	evaluate[bool](b, fmt.Sprintf("play(%q)", h.url(0, "tv")))
	var viewers []filmViewer
	eventually(t, time.Minute, "both players show a round", func() (err error) {
		viewers, err = chromedp.Run(b.ctx, chromedp.Evaluate[[]filmViewer](`viewers.map(v => v())`))
		for _, v := range viewers {
			if !v.Failed && (v.Time < round+1 || v.Frames < frames) {
				return fmt.Errorf("%+v", viewers)
			}
		}
		return err
	})
	if _, faults := viewers[0].sorted(); len(faults) > 0 {
		t.Errorf("Chromium's own player: %q", faults)
	}
}
