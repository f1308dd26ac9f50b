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
	tier.Need(t, "ffmpeg")
	const player = "judge-shaka/node_modules/shaka-player/dist/shaka-player.compiled.js"
	if _, err := os.Stat(player); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal("Shaka is not installed, and CI installs it")
		}
		t.Skip("Shaka is not installed (make node-tools)")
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
		bestOfThree(t, func() []string { return shakaPlays(t, page.URL, h.url(0, "live"), "http/1.1") })
	})
	t.Run("HTTP/2", func(t *testing.T) {
		bestOfThree(t, func() []string { return shakaPlays(t, page.URL, encrypted[0]+h.path("live"), "h2") })
		h.sawNoAbuse(t, "e1")
	})
}

// shakaPlays is one run, whose answers must all come by protocol, and returns what disturbed the viewer.
func shakaPlays(t *testing.T, page, src, protocol string) (missed []string) {
	t.Helper()
	const length = 20 * time.Second
	b := open(t, "about:blank", chromedp.Flag("ignore-certificate-errors", true))
	defer b.close()
	seen := watchAnswers(t, b, src)
	if err := chromedp.Do(b.ctx, chromedp.Navigate(page+"/?src="+url.QueryEscape(src))); err != nil {
		t.Fatal(err)
	}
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
	b.startSampling()
	time.Sleep(length)
	s, run := state(), &lowRun{name: "Shaka, " + protocol, series: b.samples()}
	run.first, run.stalls = deref(s.FirstFrame), s.Stalls
	run.figures()
	run.keep(t, "shaka")
	b.screenshot("shaka")
	if s.Gaps > 0 || len(s.Errors) > 0 {
		missed = append(missed, fmt.Sprintf("%s jumped over %d gaps, errors %q", s.Engine, s.Gaps, s.Errors))
	}
	if n := len(run.series); n < 70 {
		missed = append(missed, fmt.Sprintf("only %d samples", n))
	} else if played := run.series[n-1].Time - run.series[0].Time; played < 19 {
		missed = append(missed, fmt.Sprintf("%.1f s were played in 20", played))
	}
	if s.Frames < 550 || s.Dropped > s.Frames/10 {
		missed = append(missed, fmt.Sprintf("%d frames, %d of them dropped, in 20 s of 30 a second", s.Frames, s.Dropped))
	}
	t.Logf("%s: %d frames, %d dropped, %d stalls", s.Engine, s.Frames, s.Dropped, s.Stalls)
	return append(missed, seen.verdict(t, protocol, length)...)
}
