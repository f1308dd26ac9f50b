package e2e

import (
	"fmt"
	"path"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

const (
	onTizen   = "Mozilla/5.0 (SMART-TV; LINUX; Tizen 6.5) AppleWebKit/537.36 (KHTML, like Gecko) 85.0.4183.93/6.5 TV Safari/537.36"
	onWebOS   = "Mozilla/5.0 (Web0S; Linux/SmartTV) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/87.0.4280.88 Safari/537.36 WebAppManager"
	onMac     = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/605.1.15 (KHTML, like Gecko) Version/18.3 Safari/605.1.15"
	onAndroid = "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Mobile Safari/537.36"
)

// posesAs gives the next pages a device's User-Agent.
func (d viewersDevice) posesAs(agent string) {
	d.t.Helper()
	if _, err := chromedp.Call(d.Tab, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: agent}); err != nil {
		d.t.Fatal(err)
	}
}

// expects checks the value of an expression at this moment.
func (d viewersDevice) expects(expression, want string) {
	d.t.Helper()
	if got := chromium.Await[[]string](d.Page, `(async () => [String(await (`+expression+`))])()`)[0]; got != want {
		d.t.Errorf("%s is %q, want %q", expression, got, want)
	}
}

// A viewer who has fallen behind live catches up on a phone, which shows that the same pause would change the speed of
// a television or of Safari.
func TestTelevisionsAndSafariKeepTheSpeed(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none", pattern("one", "low_latency: true"))
	h.awaitListed("one", 4)
	d := newPhone(t)
	d.atEachLoad(t, `window.speeds = []; addEventListener('ratechange', ({target}) => target.playbackRate === 1 || speeds.push(target.playbackRate), true)`)
	for format, form := range map[string]string{"hls": `steady\.m3u8`, "dash": `steady\.mpd`} {
		page := h.edges[0] + "/play/live/one?format=" + format + "&token=" + h.token
		for _, agent := range []string{onAndroid, onTizen, onMac} {
			d.posesAs(agent)
			d.Go(page + "&latency=lowest")
			d.playsOn(10)
			d.Holds(`new Promise((done) => { const v = ` + theVideo + `; v.pause(); setTimeout(() => done(!!v.play()), 2500) })`)
			if agent == onAndroid {
				d.Holds(`speeds.length`)
				continue
			}
			d.playsOn(40)
			d.expects(`speeds`, "")
			d.expects(requested(form), "false")
		}
		d.posesAs(onWebOS)
		d.Go(page)
		d.playsOn(1)
		d.expects(requested(form), "true")
	}

	// An iPhone downloads no engine, by which it could measure its line.
	d.posesAs(onMac)
	d.atEachLoad(t, `delete window.MediaSource; location.host && localStorage.clear()`)
	d.Go(h.edges[0] + "/play/live/one?token=" + h.token)
	d.Holds(theVideo + `.src`)
	d.expects(`/\w+\.m3u8/.exec(`+theVideo+`.src)`, "steady.m3u8")
}

// hides tells the page that the viewer has turned to another app, or has come back.
func (d viewersDevice) hides(hidden bool) {
	d.t.Helper()
	d.Holds(fmt.Sprintf(`(Object.defineProperty(document, 'hidden', {value: %v, configurable: true}),
		document.dispatchEvent(new Event('visibilitychange', {bubbles: true})))`, hidden))
}

// requestsForMedia lists those of the next 6 s, which is longer than the player waits before it asks why nothing plays.
const requestsForMedia = `new Promise((done) => {
	const since = performance.now()
	performance.clearResourceTimings()
	setTimeout(() => done(performance.getEntriesByType('resource').filter((r) => r.startTime > since && /\/(live|vod)\//.test(r.name))
		.map((r) => r.name.split('?')[0].split('/').slice(5).join('/'))), 6000)
})`

func TestOnlyATelevisionStopsWhileHidden(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none", pattern("one", "low_latency: true"))
	h.addTone("tone", 40)
	h.awaitListed("one", 8) // enough for the steady distance
	d := newTelevision(t)
	for _, format := range []string{"hls", "dash"} {
		query := "?format=" + format + "&token=" + h.token
		d.Go(h.edges[0] + "/play/live/one" + query)
		d.playsOn(5)
		d.Holds(`document.querySelector('weir-video').timeshift.oldest.value`) // so no search for the DVR's start is under way
		left := chromium.Await[float64](d.Page, thePlayback+`.date`)
		d.hides(true)
		d.expects(requestsForMedia, "")
		d.expects(theVideo+`.readyState`, "0")
		d.hides(false)
		d.playsOn(1)
		d.expects(fmt.Sprintf(`[%s.date - %f].map((skipped) => skipped > 3 || skipped)`, thePlayback, left), "true")

		d.Go(h.edges[0] + "/play/vod/tone" + query + "&start=10")
		d.playsOn(1)
		position := d.pausesAt()
		d.hides(true)
		d.Holds(theVideo + `.readyState === 0`)
		d.hides(false)
		d.Holds(theVideo + `.readyState > 1`)
		d.expects(`[`+theVideo+`].map((v) => [v.paused, Math.floor(v.currentTime)])`, fmt.Sprint("true,", position))
	}

	d.posesAs(onAndroid)
	d.Go(h.edges[0] + "/play/live/one?token=" + h.token)
	d.playsOn(1)
	d.hides(true)
	d.playsOn(30)
}

// A viewer turns to another input during the countdown, and comes back after the kick-off.
func TestATelevisionThatWasHiddenStartsAnEvent(t *testing.T) {
	story(t, tier.App)
	s := startStadium(t, time.Now().Add(time.Hour), time.Now().Add(2*time.Hour), nil)
	s.connectEncoder()
	tv := newTelevision(t)
	tv.atEachLoad(t, `Object.defineProperty(document, 'hidden', {value: true, configurable: true})`)
	s.schedule(time.Now().Add(8*time.Second), time.Now().Add(time.Hour))
	tv.Go(s.eventPage() + "#link=" + path.Base(s.link))
	tv.Holds(thePlayback + `.source.url`)
	tv.expects(requestsForMedia, "")
	tv.hides(false)
	tv.playsOn(smokeRate)
}

// A receiver of AirPlay gets the playlist, and goes on where the viewer is. Without ClearKey, Safari's own player gets
// the title. Chromium's cannot decrypt it either, so the viewer then learns why.
func TestSafariTurnsToItsOwnPlayer(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none", pattern("cbcs", "encryption: cbcs"))
	h.addTone("tone", 40)
	d := newPhone(t)
	d.posesAs(onMac)
	const sources = `[...document.querySelectorAll('video source')].map((s) => /^blob:|\w+\.m3u8$/.exec(s.src))`
	for _, format := range []string{"hls", "dash"} {
		d.Go(h.edges[0] + "/play/vod/tone?start=10&format=" + format + "&token=" + h.token)
		d.playsOn(30)
		d.expects(sources, "blob:,index.m3u8")
		d.expects(theVideo+`.disableRemotePlayback || `+theVideo+`.hasAttribute('src')`, "false")
		d.Holds(`Object.assign(` + theVideo + `, {webkitCurrentPlaybackTargetIsWireless: true}).dispatchEvent(new Event('webkitcurrentplaybacktargetiswirelesschanged'))`)
		d.Holds(`+/index\.m3u8.*#t=(.*)/.exec(` + theVideo + `.src)[1] > 10`)
		d.playsOn(1)
		d.expects(sources, "")
	}

	h.awaitListed("cbcs", 3)
	d.atEachLoad(t, `navigator.requestMediaKeySystemAccess = () => Promise.reject(new DOMException('', 'NotSupportedError'))
		window.nativeLoads = 0
		addEventListener('loadstart', ({target}) => nativeLoads += target.matches('video[src*=".m3u8"]'), true)`)
	d.Go(h.edges[0] + "/play/live/cbcs?token=" + h.token)
	d.Shows("This browser cannot decrypt the stream")
	d.expects(`nativeLoads`, "1")
}
