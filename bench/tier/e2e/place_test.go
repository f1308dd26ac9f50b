package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

var keyLastChannel = remoteKey{code: 10190}

const theTimeshift = `document.querySelector('weir-video').timeshift`

// pausesAtDate pauses, and returns the Unix seconds of the picture.
func (d viewersDevice) pausesAtDate() float64 {
	d.t.Helper()
	d.pausesAt()
	return chromium.Await[float64](d.Page, thePlayback+`.date`)
}

// beganAtDate checks the Unix seconds of the first frame that has played. A span begins with a whole segment, so the
// picture may be a little earlier.
func (d viewersDevice) beganAtDate(want float64) {
	d.t.Helper()
	got := chromium.Await[float64](d.Page, fmt.Sprintf(`%s.date - %s.currentTime + %[2]s.played.start(0)`, thePlayback, theVideo))
	segment := chromium.Await[float64](d.Page, thePlayback+`.hls.value.latestLevelDetails.targetduration`)
	if got > want+3 || got < want-max(3, segment) {
		d.t.Errorf("on the %s the picture began %.1f s after the place at which the viewer had left", d.name, got-want)
	}
}

// Nobody sees the score by zapping back to a match that they had not seen to its end, or by changing to another device.
func TestAViewerKeepsTheirPlaceOnAChannel(t *testing.T) {
	story(t, tier.App)
	s := startSmallService(t)
	tv, phone := newTelevision(t), newPhone(t)
	tv.Go(s.Viewers + s.link)
	tv.Shows("On now")
	tv.Keys("1")
	tv.watches("One", "/live/one/index")
	tv.Holds(theTimeshift + `.oldest.value`)
	tv.push(keyRewind, keyRewind, keyRewind)
	tv.watches("One", "/live/one/@")
	place := tv.pausesAtDate()
	tv.push(keyChannelUp)
	tv.watches("Two", "/live/two/index")
	tv.push(keyLastChannel)
	tv.watches("One", fmt.Sprintf("/live/one/@%d/", int(place)/60*60)) // others share that span
	tv.beganAtDate(place)
	tv.examine("resumed")

	tv.push(keyDown, keyRight, keyRight)
	tv.Holds(`document.activeElement.localName === 'media-live-button'`)
	tv.push(keyOK)
	tv.watches("One", "/live/one/index")
	tv.Keys("0")
	tv.watches("Two", "/live/two/index")
	tv.push(keyLastChannel)
	tv.watches("One", "/live/one/index")

	start := (time.Now().Unix() - 86400) / 1200 * 1200
	yesterday := fmt.Sprintf("%s/play/live/two?start=%d", s.Viewers, start)
	tv.Go(yesterday)
	tv.watches("Two", fmt.Sprintf("/@%d-", start))
	tv.Shows("Go live")
	tv.push(keyForward, keyForward, keyForward)
	place = tv.pausesAtDate()
	s.awaits(t, s.Viewers, mainMemory, fmt.Sprintf(`"position":%d,"duration":1200`, int64(place)-start))
	tv.Go(s.Viewers + "/play/")
	tv.Shows("Continue watching")
	tv.examine("replay-home")

	phone.Go(s.Viewers + s.link)
	phone.Shows("Continue watching")
	phone.examine("replay-home")
	phone.Click("Resume")
	phone.watches("Two", fmt.Sprintf("/@%d-", start))
	phone.beganAtDate(place)

	// Neither a replay that catch-up has lost nor a finished episode is offered, but the episode that has come since.
	phone.Go(s.Viewers + "/play/?view=history")
	episode := chromium.Await[string](phone.Page, fmt.Sprintf(
		`fetch('%s/catalog/viewer/v1/title?id=series/dragons').then((r) => r.json()).then((d) => d.following.name)`, s.link))
	phone.Holds(fmt.Sprintf(`fetch(%q, {method: 'POST', body: JSON.stringify({history: [
		{kind: 'vod', name: 'one/@%d', position: 60, duration: 1200, at: Date.now()},
		{kind: 'vod', name: %q, series: 'dragons', finished: true, at: Date.now()}]})}).then((response) => response.ok)`,
		s.link+mainMemory, start-2*86400, episode))
	phone.Go(s.Viewers + "/play/")
	phone.ShowsIn(".shelf", "Continue watching", "First Flight", "Harbour")
	phone.Holds(fmt.Sprintf(`!document.querySelector('a[href*="%d"], a[href$="%s"]')`, start-2*86400, episode))
}

// A device that has yet to learn of the place loads the channel live meanwhile, but shows nothing of that.
func TestASlowProfileDoesNotRevealTheScore(t *testing.T) {
	story(t, tier.App)
	s := startSmallService(t)
	phone := newPhone(t)
	phone.Go(s.Viewers + s.link)
	phone.Shows("On now")
	place := time.Now().Unix() - 600
	phone.Holds(fmt.Sprintf(`fetch(%q, {method: 'POST', body: JSON.stringify({history: [{kind: 'live', name: 'one', position: %d, at: Date.now()}]})})
		.then((response) => response.ok)`, s.link+mainMemory, place))
	// The profile comes only after the first frame, and the app's patience lasts until then.
	phone.atEachLoad(t, `{
		const {fetch, setTimeout} = window
		const firstFrame = new Promise((shown) => addEventListener('loadeddata', ({target}) => {
			window.first ??= {live: `+thePlayback+`.source.live, opacity: getComputedStyle(target).opacity}
			shown()
		}, true))
		window.fetch = (url, init) => String(url).includes('/memory') ? firstFrame.then(() => fetch(url, init)) : fetch(url, init)
		window.setTimeout = (act, ms, ...more) => setTimeout(act, [400, 2000].includes(ms) && !window.first ? 180000 : ms, ...more)
	}`)
	phone.Go(s.Viewers + "/play/live/one")
	phone.watches("One", "/live/one/@")
	phone.beganAtDate(float64(place))
	phone.expects(`first.live + ' ' + first.opacity`, "true 0")
	phone.Holds(`getComputedStyle(` + theVideo + `).opacity === '1'`)
}

// At a kick-off the profile may take long, and at the final whistle all viewers return to Home.
func TestAMatchNeitherWaitsForTheProfileNorReadsItAgain(t *testing.T) {
	story(t, tier.App)
	s := startSmallService(t)
	phone := newPhone(t)
	phone.atEachLoad(t, `{
		const {fetch, setTimeout} = window
		const hangs = location.pathname.includes('/live/one')
		window.reads = 0
		window.fetch = (url, init) => {
			if (!String(url).includes('/profiles') || init?.method === 'POST') return fetch(url, init)
			reads++
			return hangs ? new Promise(() => {}) : fetch(url, init).finally(() => window.answers = (window.answers ?? 0) + 1)
		}
		window.setTimeout = (act, ms, ...more) => setTimeout(act, hangs && ms === 2000 ? 180000 : ms, ...more)
	}`)
	phone.Go(s.Viewers + s.link)
	phone.Shows("On now")
	phone.Holds(`window.answers === 2`)
	phone.Holds(`[...document.links].filter((a) => a.pathname.endsWith('/live/one')).some((a) => !a.click())`)
	phone.watches("One", "/live/one/index")
	phone.Holds(`dispatchEvent(new Event('online'))`)
	phone.Holds(`!void history.back()`)
	phone.Shows("On now")
	phone.Holds(`new Promise((done) => setTimeout(done, 300, true))`) // effects run after the next frame
	phone.expects(`reads`, "2")

	phone.Go(s.Viewers + "/play/live/late")
	phone.Holds(`window.answers === 1`)
	phone.Holds(`new Promise((done) => setTimeout(done, 300, true))`)
	phone.Do(chromedp.Reload())
	phone.Holds(`!!document.querySelector('weir-video')`)
	phone.Holds(`dispatchEvent(new Event('pointerdown'))`)
	phone.expects(`reads`, "0")

	phone.Go(s.Viewers + "/play/live/one")
	phone.watches("One", "/live/one/index")
	phone.Holds(`getComputedStyle(` + theVideo + `).opacity === '1'`)
}

// A child can go back to the start of their own programme, though one for adults has come before it.
func TestAChildsBarReachesBackToTheLockedProgramme(t *testing.T) {
	story(t, tier.App)
	end := time.Now().Add(-47 * time.Minute).Truncate(time.Second)
	const layout = "20060102150405 -0700"
	guide := filepath.Join(t.TempDir(), "guide.xml")
	xmltv := fmt.Appendf(nil, `<tv><programme channel="two" start=%q stop=%q><title>Night</title><rating><value>18</value></rating></programme></tv>`,
		end.Add(-time.Hour).Format(layout), end.Format(layout))
	if err := os.WriteFile(guide, xmltv, 0o600); err != nil {
		t.Fatal(err)
	}
	s := startSmallServiceWithEPG(t, guide)
	tv := newTelevision(t)
	tv.Go(s.Viewers + s.link)
	tv.Shows("On now")
	post := func(path, body string) string {
		return fmt.Sprintf(`fetch('%s/catalog/viewer/v1/%s', {method: 'POST', body: '%s'}).then((r) => r.json())`, s.link, path, body)
	}
	tv.Holds(post("pin", `{"pin": "2468"}`))
	s.link = chromium.Await[string](tv.Page, post("profiles", `{"name": "Tim", "age_limit": 6, "unrated": true}`)+`.then((all) => all.profiles[1].link)`)
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/title?id=live/two", "locked_until")
	tv.Holds(fmt.Sprintf(`!localStorage.setItem('weir-account', JSON.stringify({name: 'ann', link: %q}))`, s.link))
	tv.Go(s.Viewers + "/play/live/two")
	tv.watches("Two", "/live/two/index")
	tv.Holds(fmt.Sprintf(`Math.abs(%s.oldest.value - %d) < 10`, theTimeshift, end.Unix()))
	tv.Holds(`!(document.querySelector('weir-video').currentTime = 0)`)
	tv.watches("Two", "/live/two/@")
	tv.beganAtDate(float64(end.Unix()))
}

// taps touches the picture at a share of the screen's width, so many times in quick succession.
func (d viewersDevice) taps(share float64, times int) {
	d.t.Helper()
	at := input.TimeSinceEpoch(time.Now().Unix()) // the taps are quick, even if the machine is slow
	for range times {
		for _, event := range []input.DispatchTouchEventParams{
			{Type: "touchStart", TouchPoints: []*input.TouchPoint{{X: 390 * share, Y: 422}}},
			{Type: "touchEnd", TouchPoints: []*input.TouchPoint{}},
		} {
			event.Timestamp = at
			if _, err := chromedp.Call(d.Tab, input.DispatchTouchEvent, event); err != nil {
				d.t.Fatal(err)
			}
		}
	}
}

// A viewer who has missed a goal sees it again with one finger.
func TestAPhoneSkipsTenSeconds(t *testing.T) {
	story(t, tier.App)
	s := startSmallService(t)
	phone := newPhone(t)
	phone.Do(chromedp.EmulateViewport(390, 844, chromedp.EmulateTouch))
	phone.atEachLoad(t, `ScreenOrientation.prototype.lock = async (to) => { window.turned = to }`)
	phone.Go(s.Viewers + s.link)
	phone.Shows("On now")
	phone.Go(s.Viewers + "/play/vod/harbour?start=100")
	phone.watches("Harbour", "/vod/")
	position := phone.pausesAt()
	standsAt := func(skipped int) {
		t.Helper()
		phone.Holds(fmt.Sprintf(`Math.floor(%s.currentTime) === %d`, theVideo, position+skipped))
	}
	phone.Shows("Start over")
	phone.Click("Back 10 seconds")
	standsAt(-10)
	phone.taps(0.95, 3)
	standsAt(10)
	phone.Click("Forward 10 seconds")
	standsAt(20)
	phone.examine("skips")

	phone.Go(s.Viewers + "/play/live/one")
	phone.watches("One", "/live/one/index")
	phone.Holds(`!!document.querySelector('#skip-back')`)
	live := phone.pausesAtDate()
	phone.taps(0.05, 2)
	phone.Holds(fmt.Sprintf(`!%s.source.live && Math.abs(%s.date + 10 - %f) < 2`, thePlayback, theTimeshift, live))
	phone.Holds(`!document.querySelector('.skipped')`)
	phone.examine("skips-live")
	phone.press("fullscreen-button")
	phone.Holds(`window.turned === 'landscape'`)
}
