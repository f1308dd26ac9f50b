package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// newsListing has a programme at every time of day.
const newsListing = `title: "News ` + markup + `", programmes: [{title: Morning, start: "00:00", length: 12h}, {title: Evening, start: "12:00", length: 12h}]`

// pushRedThenBlue pushes a channel that is red for its first seconds, and then blue.
func (h *house) pushRedThenBlue(seconds int) *process {
	return h.push(h.t, "news", "-vf", fmt.Sprintf("drawbox=t=fill:c=blue,drawbox=t=fill:c=red:enable='lt(t,%d)'", seconds),
		"-g", "25", "-hls_segment_type", "fmp4")
}

// A viewer waits for a channel, which starts by itself. They go back in its DVR and return to live. It plays on after
// its encoder and its edge were killed, and ends when the link is revoked.
func TestThePlayerFollowsAChannel(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, "store: {dir: data, keep_free: 16MiB}\nchannels: {news: {dvr: 1h, window: 8s, "+newsListing+"}}\n")
	s := spectate(t, h.edges[0]+"/play/live/news?token="+h.sign("--path /live/news/ --subject ann"))
	s.Shows("This channel is not on air", "News "+markup, "Morning", "Evening")
	s.Holds(senses + ` && !(video.loop = false)`)
	encoder := h.pushRedThenBlue(8)
	s.playsOn(25)
	s.Holds(`colour(video, 20, 20) === 'blue' && ` + control("time-range") + `?.mediaSeekableEnd > 14`)
	h.eventually(20*time.Second, "the edge counts one viewer and their start", func() error {
		var all struct{ Channels []channelAudience }
		text, err := h.viewersAPI("e1")
		if err == nil {
			err = json.Unmarshal([]byte(text), &all)
		}
		if c := all.Channels; err == nil && (len(c) != 1 || c[0].Viewers != 1 || c[0].Quality.Starts != 1 || c[0].Quality.Bitrate == nil || c[0].Quality.Latency == nil) {
			err = fmt.Errorf("it says %s", text)
		}
		return err
	})

	const frame = `[document.querySelector('.preview canvas')].find((c) => c.checkVisibility({opacityProperty: true}))`
	s.point(control("time-range"), 0.95)
	s.Holds(`colour(` + frame + `, 20, 20) === 'blue'`)
	x, y := s.point(control("time-range"), 0.05)
	s.Holds(`colour(` + frame + `, 20, 20) === 'red'`)
	(&browser{t: t, ctx: s.Tab}).screenshot("thumbnail")
	s.Do(chromedp.MouseClickXY(x, y))
	s.Holds(`colour(video, 20, 20) === 'red' && document.querySelector('.shifted') && !` + control("live-button") + `.mediaTimeIsLive`)
	s.press("play-button")
	s.Holds(`video.paused`)
	s.Screenshots("dvr")
	s.press("live-button")
	s.Holds(`colour(video, 20, 20) === 'blue' && !video.paused && !document.querySelector('.shifted') && ` + control("live-button") + `.mediaTimeIsLive`)
	if n := h.metric("e1", `weir_viewers{channel="news"`); n != 1 {
		t.Errorf("the player and its thumbnails are %v viewers", n)
	}

	encoder.kill()
	s.Shows("This channel is not on air")
	s.Screenshots("off-air-with-dvr")
	s.Do(chromedp.MouseClickXY(s.point(control("time-range"), 0.02)))
	s.Holds(`colour(video, 20, 20) === 'red'`)
	s.playsOn(10)
	s.press("live-button")
	s.Shows("This channel is not on air")
	h.pushRedThenBlue(1000)
	s.Holds(`colour(video, 20, 20) === 'red'`)
	s.playsOn(50)

	h.nodes["e1"].kill()
	s.Shows("The server does not respond")
	h.restartEdge()
	s.playsOn(25)

	h.weir("token", "revoke", "--subject", "ann", "--admin", h.admin["e1"], "--admin-token", filepath.Join(h.dir, "admin.token"))
	s.Shows("This link has been revoked")
	s.Holds(`video.readyState === 0`)
}

// Each refusal has plain words, at the start and in the middle of playing, with hls.js and on an iPhone.
func TestThePlayerSaysWhyNothingPlays(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, `channels: {idle: {input: ["test:160x90@10"], on_demand: true, preset: ultrafast, ladder: [90p]}}`+"\nencoder: {hardware: off}\n")
	h.push(t, "news")
	s := spectate(t, h.edges[0]+"/play/")
	s.Shows("You need a link to watch")
	all := h.sign("--path /live/ --path /vod/")
	for path, words := range map[string]string{
		"/embed/live/news":                   "You need a link to watch",
		"/play/live/news?token=" + all[:100]: "This link is not valid",
		"/play/vod/sintel?token=" + h.token:  "This link is for something else",
		"/play/live/sport?token=" + all:      "There is no channel with this name",
		"/play/vod/sintel?token=" + all:      "There is no video with this name",
	} {
		s.Go(h.edges[0] + path)
		s.Shows(words)
	}
	s.Go(h.edges[0] + "/play/live/idle?token=" + all)
	s.playsOn(10)

	h.awaitListed("news", 3)
	news := h.edges[0] + "/embed/live/news?token="
	s.Go(news + h.sign("--path /live/ --subject ann --streams 1 --session phone"))
	s.playsOn(10)
	other := h.edges[0] + "/t/" + h.sign("--path /live/ --subject ann --streams 1 --session tv") + "/live/news/index.m3u8"
	h.eventually(20*time.Second, "the second device ends the first", func() error {
		if _, err := h.get(other); err != nil || !strings.Contains(chromium.Await[string](s.Page, `document.body.innerText + '.'`), "Too many streams") {
			return fmt.Errorf("not yet: %v", err)
		}
		return nil
	})
	s.Screenshots("streams")

	for _, engine := range []string{"blob:", "http:"} {
		if engine == "http:" {
			if _, err := chromedp.Call(s.Tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: "delete window.MediaSource"}); err != nil {
				t.Fatal(err)
			}
		}
		s.Go(news + h.sign("--path /live/ --subject "+engine))
		s.playsOn(10)
		s.Holds(theVideo + `.src.startsWith('` + engine + `')`)
		h.weir("token", "revoke", "--subject", engine, "--admin", h.admin["e1"], "--admin-token", filepath.Join(h.dir, "admin.token"))
		s.Shows("This link has been revoked")
		s.Go(news + h.sign("--path /live/ --ttl 4s")) // on a quiet machine it expires while it plays
		s.Shows("This link has expired")
	}
}

// An iframe on another site starts muted without a click and without cookies, until a reload names other sites.
func TestThePlayerFillsAnIframeOnAnotherSite(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, "")
	h.push(t, "news")
	h.awaitListed("news", 1)
	site := strings.Replace(serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `<iframe src="%s/embed/live/news?token=%s%s" style="width: 100%%; aspect-ratio: 16/9; border: 0"></iframe>`, h.edges[0], h.token, r.URL.RawQuery)
	})), "127.0.0.1", "localhost", 1)
	// Without web security the site can look into its iframe.
	b := open(t, "about:blank", chromedp.Flag("autoplay-policy", "document-user-activation-required"), chromedp.Flag("test-third-party-cookie-phaseout", true),
		chromedp.Flag("disable-web-security", true), chromedp.Flag("disable-site-isolation-trials", true))
	holds := func(condition string) {
		t.Helper()
		h.eventually(20*time.Second, condition, func() error {
			ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](`!!((video) => `+condition+`)((frames[0] ?? window).document.querySelector('video'))`))
			if err == nil && !ok {
				err = errNotYet
			}
			return err
		})
	}
	const plays = `video.muted && video.getVideoPlaybackQuality().totalVideoFrames > 10`
	b.navigate(h.edges[0] + "/play/live/news?token=" + h.token)
	holds(plays)
	b.navigate(site)
	holds(plays + ` && video.ownerDocument.body.innerText.includes('Turn the sound on')`)
	b.screenshot("muted")
	holds(plays + ` && video.clientWidth === frames[0].innerWidth && video.clientHeight === frames[0].innerHeight`)

	b.navigate(site + "?&autoplay=0")
	holds(`video && !video.src`)
	b.screenshot("iframe")
	if err := chromedp.Do(b.ctx, chromedp.MouseClickXY(640, 360)); err != nil {
		t.Fatal(err)
	}
	holds(`!video.muted && video.getVideoPlaybackQuality().totalVideoFrames > 10`)

	h.reload(t, "e1", "serve: true", "serve: true, frame_origins: [https://www.example.com]")
	b.navigate(site)
	holds(`frames[0].location.protocol === 'chrome-error:'`)
	if n := h.metric("e1", `weir_player_requests_total{kind="embed"}`); n != 3 {
		t.Errorf("the edge has counted %v iframes", n)
	}
	h.reload(t, "e1", "serve: true", "serve: false")
	if r := send(t, "GET", h.edges[0]+"/play/", nil); r.status != http.StatusForbidden {
		t.Errorf("without the player: %d", r.status)
	}
}

// With a cold cache, the first frame comes within a second of the navigation.
func TestThePlayersFirstFrame(t *testing.T) {
	story(t, tier.App, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, "store: {dir: data, keep_free: 16MiB}\nvod: {preset: ultrafast, segment: 2s}\n")
	h.onDisk(t)
	h.weir("vod", "add", h.twoLanguages(), "--admin", h.admin["origin"], "--admin-token", filepath.Join(h.dir, "admin.token"))
	encoder := h.encode(t, "news", fmp4, persistent)
	s := spectate(t, "about:blank")
	_, err := chromedp.Call(s.Tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: `
		addEventListener('loadstart', ({target}) => target.requestVideoFrameCallback?.((_, frame) => { window.first ??= frame.expectedDisplayTime; }), true)`})
	if err != nil {
		t.Fatal(err)
	}
	token, loads := h.sign("--path /live/ --path /vod/"), 1
	if tier.Timed() {
		loads = 5
	}
	firsts := map[string][]float64{}
	load := func(title string) {
		if _, err := chromedp.Call(s.Tab, network.ClearBrowserCache, struct{}{}); err != nil {
			t.Fatal(err)
		}
		s.Go(h.edges[0] + "/play/" + title + "?token=" + token)
		firsts[title] = append(firsts[title], chromium.Await[float64](s.Page, `window.first`)/1000)
	}
	// A viewer's device runs no encoder, so ours pauses during each load.
	for i := range loads {
		h.awaitListed("news", 3+i)
		wake := freeze(t, encoder)
		load("live/news")
		wake()
	}
	encoder.kill()
	for range loads {
		load("vod/tones")
	}
	for title, all := range firsts {
		t.Logf("%s: first frames %.2f s", title, all)
		tier.AtMost(t, title+": first frame after the navigation, s", slices.Max(all), 1)
	}
	// Each load needs the styles, main.js and hls.js. The controls may follow before the next one.
	if n := h.metric("e1", `weir_player_requests_total{kind="file"}`); int(n) < 3*2*loads {
		t.Errorf("%v requests for scripts and styles in %d loads: the cache was not cold", n, 2*loads)
	}
}
