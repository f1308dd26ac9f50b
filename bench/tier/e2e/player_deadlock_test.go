package e2e

import (
	"fmt"
	"net/http"
	"os/exec"
	"sync/atomic"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// A channel passes a discontinuity after the player has loaded its first video, and before the audio's playlist
// arrives. hls.js alone then waits for ever, and the viewer would see no frame.
func TestThePlayerStartsBeforeADiscontinuity(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	const audio, segments = "0", 6
	dir := t.TempDir()
	readyMade(t, dir, fmt.Sprint("color=red:r=25:d=", segments), "160x90")
	var timelines atomic.Int32
	timelines.Store(1)
	audioMayLoad := make(chan struct{})

	mux := judge(t, nil, "")
	mux.Handle("/live/tv/", http.StripPrefix("/live/tv", http.FileServer(http.Dir(dir))))
	mux.HandleFunc("/live/tv/{rendition}/index.m3u8", func(w http.ResponseWriter, r *http.Request) {
		rendition := r.PathValue("rendition")
		if rendition == audio {
			select {
			case <-audioMayLoad:
			case <-r.Context().Done():
				return
			}
		}
		fmt.Fprintln(w, "#EXTM3U\n#EXT-X-VERSION:7\n#EXT-X-TARGETDURATION:1")
		for timeline := range timelines.Load() {
			if timeline > 0 {
				fmt.Fprintln(w, "#EXT-X-DISCONTINUITY")
			}
			fmt.Fprintf(w, "#EXT-X-MAP:URI=\"init_%s.mp4\"\n", rendition)
			for i := range segments {
				fmt.Fprintf(w, "#EXTINF:1,\nindex%d.m4s\n", i)
			}
		}
	})

	base := serve(t, mux)
	p := chromium.Visit(t, base+"/?edge="+base+"&path=/live/tv/index.m3u8")
	p.Holds(`weir.hls?.inFlightFragments.main.state === 'PARSED'`)
	p.Holds(`!!(window.firstEngine = weir.hls)`)
	timelines.Store(2)
	p.Holds(`weir.hls.latestLevelDetails.endCC === 1`)
	close(audioMayLoad)
	b := &browser{t: t, ctx: p.Tab}
	b.showsFrames()
	if evaluate[bool](b, `weir.hls !== firstEngine`) {
		t.Errorf("the player gave up its first start; errors: %q", chromium.Await[[]string](p, `weir.errors`))
	}
}

// playAcrossDiscontinuities has film.html play a channel, with the player's fix for that deadlock in its hls.js.
func (b *browser) playAcrossDiscontinuities(url string) {
	b.t.Helper()
	const ui = "../../../ui/"
	esbuild := exec.Command(ui+"node_modules/.bin/esbuild", ui+"src/deadlock.ts", "--bundle", "--global-name=deadlock")
	esbuild.Stderr = b.t.Output()
	module, err := esbuild.Output()
	if err != nil {
		b.t.Fatalf("bundle deadlock.ts: %v", err)
	}
	evaluate[bool](b, fmt.Sprintf("%s play(%q, deadlock.breakStartDeadlock)", module, url))
}
