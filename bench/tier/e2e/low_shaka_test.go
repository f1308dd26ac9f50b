package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/tier"
)

// shakaState is what the page of judge-shaka says.
type shakaState struct {
	Engine     string   `json:"engine"`
	Stalls     int      `json:"stalls"`
	Gaps       int      `json:"gaps"` // that it jumped over
	Errors     []string `json:"errors"`
	FirstFrame *float64 `json:"firstFrame"`
	Frames     int      `json:"frames"`
	Dropped    int      `json:"dropped"`
	Playing    bool     `json:"playing"`
}

// Another player, written by others: Shaka plays the channel for 20 seconds in its mode for low
// latency, by parts and blocking reloads, without a gap or an error: over HTTP/1.1 and over HTTP/2.
func TestLowLatencyInShaka(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	tier.Need(t, "ffmpeg")
	const player = "../../../ui/node_modules/shaka-player/dist/shaka-player.compiled.js"
	if _, err := os.Stat(player); err != nil {
		t.Fatalf("Shaka is not installed (make deps): %v", err)
	}
	h, encrypted := buildLow(t, 2)
	h.encodeLow(t, "live", "0.333")
	h.settled(t, 0, "live", 4)
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "judge-shaka/page.html") })
	mux.HandleFunc("/shaka-player.compiled.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, player) })
	page := httptest.NewServer(mux)
	defer page.Close()

	t.Run("HTTP/1.1", func(t *testing.T) {
		shakaPlays(t, page.URL, h.url(0, "live"), "http/1.1")
	})
	t.Run("HTTP/2", func(t *testing.T) {
		shakaPlays(t, page.URL, encrypted[0]+h.path("live"), "h2")
		h.sawNoAbuse(t, "e1")
	})
}

// shakaPlays plays src in a fresh Chromium. All responses must come by protocol.
func shakaPlays(t *testing.T, page, src, protocol string) {
	t.Helper()
	length := lasting(4*time.Second, 20*time.Second)
	b := open(t, "about:blank", chromedp.Flag("ignore-certificate-errors", true))
	defer b.close()
	seen := watchAnswers(t, b, src)
	b.navigate(page + "/?src=" + url.QueryEscape(src))
	state := func() shakaState {
		t.Helper()
		s, err := chromedp.Run(b.ctx, chromedp.Evaluate[shakaState](`(() => { const v = document.getElementById('video'), q = v.getVideoPlaybackQuality();
			return { ...window.weir, frames: q.totalVideoFrames, dropped: q.droppedVideoFrames, playing: !!window.lowLatency && !v.paused && !!window.weir.firstFrame }; })()`))
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	eventually(t, 20*time.Second, "the first frame", func() error {
		if s := state(); !s.Playing {
			return fmt.Errorf("not yet: %+v", s)
		}
		return nil
	})
	run := &lowRun{name: "Shaka, " + protocol, series: b.sampleFor(length)}
	s := state()
	run.first, run.stalls = deref(s.FirstFrame), s.Stalls
	run.figures()
	run.keep(t, "shaka")
	b.screenshot("shaka")
	if len(s.Errors) > 0 || s.Frames == 0 {
		t.Errorf("%s: %d frames, errors %q", s.Engine, s.Frames, s.Errors)
	}
	unplayed, unsampled := run.series.lost()
	tier.AtMost(t, run.name+": gaps jumped", s.Gaps, 0)
	tier.AtMost(t, run.name+": share of time not played", unplayed, 0.05)
	tier.AtMost(t, run.name+": share of samples missing", unsampled, 0.125)
	tier.AtMost(t, run.name+": frames short of 30 a second", max(0, int(30*length.Seconds())-s.Frames), 50)
	tier.AtMost(t, run.name+": share of frames dropped", float64(s.Dropped)/float64(s.Frames), 0.1)
	t.Logf("%s: %d frames, %d dropped, %d stalls", s.Engine, s.Frames, s.Dropped, s.Stalls)
	seen.verdict(t, run.name, protocol, length)
}
