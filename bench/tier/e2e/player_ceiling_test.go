package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// A viewer's picture follows the operator's cap down and up without a new load, also if they have chosen a quality.
func TestTheAppFollowsACeiling(t *testing.T) {
	story(t, tier.App, tier.Timing)
	t.Run("channel", func(t *testing.T) {
		followCeiling(t, houseWithRelay(t), "live/news", "caps: ['news:90p']")
	})
	t.Run("video", func(t *testing.T) {
		followCeiling(t, houseWithFilm(t), "vod/film", "max_height: 90p")
	})
}

// A segment of low-latency DASH arrives as slowly as it is encoded. A viewer's picture still follows their line.
func TestLowLatencyDASHFollowsTheLine(t *testing.T) {
	story(t, tier.App)
	h := houseWithRelay(t)
	s := spectate(t, h.edges[0]+"/play/live/news?format=dash&token="+h.token)
	limit := func(rules ...*network.Conditions) {
		t.Helper()
		params := network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: rules}
		if _, err := chromedp.Call(s.Tab, network.EmulateNetworkConditionsByRule, params); err != nil {
			t.Fatal(err)
		}
	}
	s.Holds(theVideo + `.videoHeight === 180`)
	limit(&network.Conditions{URLPattern: "http://*:*/*.m4s*", DownloadThroughput: 200_000 / 8, UploadThroughput: -1})
	s.Holds(theVideo + `.videoHeight === 90`)
	s.playsOn(100)
	limit()
	s.Holds(theVideo + `.videoHeight === 180`)
	s.playsOn(100)
	s.Holds(thePlayback + `.shaka.value.getStats().estimatedBandwidth > 1e6`)
}

// houseWithRelay has the channel news, of low latency in 180p and 90p. Its video is encoded beforehand, and is pushed by
// the clock. An encoder would fall behind on a busy machine, and a player that keeps stalling does not rise.
func houseWithRelay(t *testing.T) *house {
	t.Helper()
	h := keyedHouse(t, "none")
	file := filepath.Join(h.dir, "news.mp4")
	plays(t, launch(t, "ffmpeg making a file", smokeFFmpeg("-f lavfi -i testsrc2=s=320x180:r=10:d=10 -map 0 -map 0 -s:v:1 160x90 "+
		"-b:v:0 200k -b:v:1 60k -pix_fmt yuv420p -preset ultrafast -g 20", file)), smokeBound, true)
	launch(t, "ffmpeg pushing news", smokeFFmpeg("-re -stream_loop -1 -i "+file+" -re -f lavfi -i "+smokeAudio+" -map 0 -map 1 -c:v copy -c:a aac -b:a 32k "+
		"-f dash -streaming 1 -ldash 1 -seg_duration 2 -frag_type duration -frag_duration 0.5 -use_template 1 -use_timeline 0 -hls_playlist 1 -window_size 10",
		"-adaptation_sets", "id=0,streams=v id=1,streams=a", "-method", "PUT", h.ingest+"/ingest/k/"+publishKey+"/news/x.mpd"))
	h.awaitListed("news", 3)
	return h
}

// houseWithFilm has the video film, of 400 s in 180p and 90p.
func houseWithFilm(t *testing.T) *house {
	t.Helper()
	h := keyedHouse(t, "none")
	file := filepath.Join(h.dir, "film.mp4")
	args := strings.Fields("-v error -f lavfi -i testsrc=s=320x180:r=10:d=400 -pix_fmt yuv420p -preset ultrafast")
	if said, err := exec.CommandContext(t.Context(), "ffmpeg", append(args, file)...).CombinedOutput(); err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, said)
	}
	h.operate("vod", "add", file)
	return h
}

// failFirstRequest fails the page's own request for the multivariant playlist or the MPD, so that the engine repeats it.
const failFirstRequest = `{
	const usual = fetch;
	window.fetch = (url, init) => window.failed || !/\/index\.(m3u8|mpd)/.test(url) ? usual(url, init) :
		Promise.resolve(window.failed = new Response('', {status: 502}));
}`

// shortBuffer keeps hls.js from loading all of a small video at once.
const shortBuffer = `Object.defineProperty(window, 'Hls', {get: () => window.engine, set(engine) {
	engine.DefaultConfig.maxMaxBufferLength = 8;
	window.engine = engine;
}})`

// A viewer who starts under a cap loads no segment above it, and gets the better picture without a new load when it goes.
func TestTheAppStartsUnderACeilingAndRises(t *testing.T) {
	story(t, tier.App)
	const free, capped = "player:", "quality: {max_height: 90p}\nplayer:"
	higherSegment := requested(`/180p/(?![^?]*\.m3u8)`)
	// rises runs start under the cap with each engine, and then lifts the cap.
	rises := func(t *testing.T, h *house, start func(s spectator, open func(path string))) (viewers []spectator) {
		h.reload(t, "e1", free, capped)
		for _, format := range []string{"hls", "dash"} {
			s := spectate(t, "about:blank")
			s.atEachLoad(t, `performance.setResourceTimingBufferSize(10000)`)
			s.atEachLoad(t, shortBuffer)
			start(s, func(path string) {
				s.Go(h.edges[0] + path + "?format=" + format + "&token=" + h.token)
				s.playsOn(10)
				if chromium.Await[[1]bool](s.Page, "["+higherSegment+"]")[0] {
					t.Errorf("with %s, %s has requested a segment above the cap", format, path)
				}
			})
			s.Holds(theVideo + `.onemptied = () => window.emptied = true, true`)
			viewers = append(viewers, s)
		}
		h.reload(t, "e1", capped, free)
		for _, s := range viewers {
			s.Holds(theVideo + `.videoHeight === 180 && ` + higherSegment)
		}
		return viewers
	}
	t.Run("video", func(t *testing.T) {
		viewers := rises(t, houseWithFilm(t), func(s spectator, open func(string)) {
			open("/embed/vod/film")
			s.atEachLoad(t, failFirstRequest)
			open("/play/vod/film")
			s.Holds(`!!window.failed`)
		})
		for _, s := range viewers {
			s.Holds(`!window.emptied`)
		}
	})
	// On a busy machine a channel stalls, and then does not rise by itself. So the viewer chooses the quality.
	t.Run("channel", func(t *testing.T) {
		h := keyedHouse(t, "none", `news: {input: ["test:320x180@10"], ladder: [180p, 90p]}`)
		h.awaitListed("news", 3)
		rises(t, h, func(s spectator, open func(string)) {
			open("/play/live/news")
			s.choose("rendition", "180p")
		})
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
