package e2e

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

const mainMemory = "/catalog/viewer/v1/profiles/main/memory"

// With keys alone, a television logs in by a code, zaps, plays yesterday's programme, and begins an episode with other
// subtitles. A phone continues it through another edge, also while the origin and its database are dead.
func TestATelevisionBeginsWhatAPhoneContinues(t *testing.T) {
	story(t, tier.App)
	s := startSmallService(t)
	edge := s.joinEdge(t)
	tv, phone := newTelevision(t), newPhone(t)
	tv.Allow(edge) // the app turns to it while the first machine is dead

	if len(phone.obstaclesToInstalling()) == 0 {
		t.Error("this Chromium would install an empty page, so it cannot judge the app")
	}
	tv.Go(s.Viewers + "/play/")
	code := chromium.Await[string](tv.Page, `/\w+-\w+/.exec(document.querySelector('output').textContent)?.[0]`)
	tv.examine("code")
	phone.Go(edge + "/play/link")
	phone.logIn()
	phone.Fill("Code", code)
	phone.Click("Confirm")
	phone.Shows("Your TV is logged in.")

	tv.zaps(tv.examine)
	tv.replaysYesterday(tv.examine)
	position := tv.beginsAnEpisode(tv.examine)
	s.awaits(t, edge, mainMemory, fmt.Sprintf(`"position":%d,`, position))
	s.awaits(t, edge, mainMemory, `"subtitles":"es"`) // they were chosen after the pause, and may arrive later

	phone.Go(edge + "/play/")
	phone.Shows("Continue watching")
	phone.examine("home")
	if obstacles := phone.obstaclesToInstalling(); len(obstacles) > 0 {
		t.Errorf("the app cannot be installed: %s", obstacles)
	}
	phone.Click("Resume")
	phone.watches("Hatching", "/vod/")
	phone.beganAt(position)
	phone.reads("Buenos días")
	phone.Holds(`navigator.mediaSession.metadata.title === 'Hatching' && navigator.mediaSession.metadata.artist === 'Dragons'`)
	phone.pausesAt()
	phone.examine("episode")
	phone.Holds(theVideo + `.buffered.end(` + theVideo + `.buffered.length - 1) > 299`) // so the edge has it too

	s.Kill()
	phone.push(keyForward)
	position = phone.pausesAt()
	phone.Click("Favourite")
	phone.Holds(`!localStorage.removeItem('weir-account')`)
	phone.Go(edge + "/play/")
	phone.logIn()
	phone.Shows("Continue watching", "Favourites", "Harbour")
	phone.Click("Resume")
	phone.watches("Hatching", "/vod/")
	phone.beganAt(position)
	position = phone.pausesAt()

	s.options.Args = []string{"--admin", strings.TrimPrefix(s.Admin, "http://"), "--http", strings.TrimPrefix(s.Viewers, "http://")}
	s.Node = served.Start(t, s.options)
	s.awaits(t, s.Viewers, mainMemory, fmt.Sprintf(`"position":%d,`, position))
	s.awaits(t, s.Viewers, mainMemory, `"kind":"series"`)

	// The next episode starts by itself, in the same floating window and with the same subtitles.
	phone.Holds(theVideo + `.currentTime = 297.5`) // its duration may grow a little with the last segment
	phone.Shows("Next episode in 3 s")
	phone.examine("next")
	phone.press("pip-button")
	phone.Holds(`!!document.pictureInPictureElement`)
	phone.press("play-button")
	phone.watches("First Flight", "/vod/")
	phone.reads("Buenos días")
	phone.Holds(`!!document.pictureInPictureElement`)
}

// On a busy device, subtitles can arrive before the browser has opened the MediaSource or loaded their track element.
func TestSubtitlesWaitForASlowBrowser(t *testing.T) {
	story(t, tier.App)
	s := startSmallService(t)
	for name, delay := range map[string]string{
		"source": `const {set} = Object.getOwnPropertyDescriptor(HTMLMediaElement.prototype, 'src')
			Object.defineProperty(HTMLMediaElement.prototype, 'src', {set(url) { setTimeout(() => set.call(this, url), 3000) }})`,
		"track": `Object.defineProperty(HTMLTrackElement.prototype, 'src', {set(url) {
				Object.defineProperty(this, 'readyState', {value: this.NONE, configurable: true})
				this.onload = () => delete this.readyState
				setTimeout(() => this.setAttribute('src', url), 3000)
			}})`,
	} {
		t.Run(name, func(t *testing.T) {
			phone := newPhone(t)
			phone.atEachLoad(t, `{`+delay+`}`)
			phone.Go(s.Viewers + s.link)
			phone.Shows("Dragons")
			phone.Holds(fmt.Sprintf(`fetch(%q, {method: 'POST', body: JSON.stringify({languages: {subtitles: 'es', at: Date.now()}})})
				.then((response) => response.ok)`, s.link+mainMemory))
			phone.Go(chromium.Await[string](phone.Page, `[...document.links].find((a) => a.textContent.includes('Dragons'))?.href`))
			phone.Holds(`Object.values(localStorage).join().includes('"subtitles":"es"')`)
			phone.Holds(`[...document.links].filter((a) => a.textContent.includes('Hatching')).some((a) => !a.click())`)
			phone.watches("Hatching", "/vod/")
			phone.Holds(`document.querySelector('track[srclang=es]').readyState === HTMLTrackElement.LOADED`)
			phone.reads("Buenos días")
		})
	}
}

// The same evening works without the APIs and the scripts' selectors that Chromium 79 or Safari 14 lacks, also with DASH.
func TestTheAppNeedsNoNewerAPIs(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "node")
	removal, err := exec.CommandContext(t.Context(), "node", "../../../ui/tools/age.js").Output()
	if err != nil {
		t.Fatal(err)
	}
	s := startSmallService(t)
	tv := newTelevision(t)
	// The test itself counts frames.
	tv.atEachLoad(t, `{const {getVideoPlaybackQuality} = HTMLVideoElement.prototype;`+string(removal)+
		`;Object.assign(HTMLVideoElement.prototype, {getVideoPlaybackQuality})}`)
	tv.Go(s.Viewers + s.link)
	tv.Holds(`![].at && !''.replaceAll && !AbortSignal.timeout && !window.structuredClone && !navigator.mediaSession`)
	unexamined := func(string) {} // axe-core needs a newer browser
	tv.zaps(unexamined)
	tv.replaysYesterday(unexamined)
	position := tv.beginsAnEpisode(unexamined)

	tv.Go(chromium.Await[string](tv.Page, `location.href`) + "?format=dash")
	tv.watches("Hatching", "/vod/")
	tv.Holds(`!!` + thePlayback + `.shaka.value`)
	tv.beganAt(position)
	tv.reads("Buenos días")
}

func (d viewersDevice) obstaclesToInstalling() (ids []string) {
	d.t.Helper()
	result, err := chromedp.Call(d.Tab, page.GetInstallabilityErrors, struct{}{})
	if err != nil {
		d.t.Fatal(err)
	}
	for _, obstacle := range result.InstallabilityErrors {
		ids = append(ids, obstacle.ErrorID)
	}
	return ids
}

// zaps changes the channel by its key, by digits and by the list, starts a programme over, and returns to Home.
func (d viewersDevice) zaps(examine func(view string)) {
	d.Shows("On now")
	examine("home")
	d.Keys("1")
	d.watches("One", "/live/one/index")
	d.Holds(theVideo + `.clientWidth === 1920 && ` + theVideo + `.clientHeight === 1080`)
	d.push(keyChannelUp)
	d.watches("Two", "/live/two/index")
	d.Keys("31")
	d.watches("Nature", "/live/nature/index")
	d.push(keyUp)
	d.focuses("Nature")
	examine("channels")
	d.selects(keyUp, "One")
	d.watches("One", "/live/one/index")

	d.push(keyPause, keyDown, keyUp)
	d.Holds(control("time-range") + `.mediaCurrentTime > 3600`)
	examine("live")
	d.Holds(`document.querySelector('weir-video').timeshift.now % 1200 > 15`) // a programme that has just begun stays live
	d.selects(keyRight, "Start over")
	d.watches("One", "/live/one/@")
	d.Holds(`!` + theVideo + `.paused`)
	d.Holds(thePlayback + `.date % 1200 < 60`)
	d.push(keyPause, keyDown, keyBack, keyBack)
	d.Shows("On now")
}

func (d viewersDevice) replaysYesterday(examine func(view string)) {
	d.opens("Guide")
	d.ShowsIn(".epg-slot", "Harbour")
	d.push(keyDown, keyDown)
	d.focuses("Harbour")
	d.push(keyRewind)
	d.focuses("Harbour")
	start := chromium.Await[int](d.Page, `[+document.activeElement.id.split('/').pop()].find((start) => start < Date.now() / 1000 - 20 * 3600)`)
	examine("guide")
	d.push(keyOK)
	d.focuses("Play")
	d.push(keyOK)
	d.Shows("Go live")
	d.watches("", fmt.Sprintf("/@%d-%d/", start, start+1200))
	d.Holds(fmt.Sprintf(`Math.abs(%s.date - %s.currentTime - %d) < 10`, thePlayback, theVideo, start))
	d.push(keyOK)
	d.Holds(theVideo + `.paused`)
	examine("yesterday")
	d.push(keyBack)
}

// beginsAnEpisode returns the position at which it has paused.
func (d viewersDevice) beginsAnEpisode(examine func(view string)) int {
	d.opens("Series")
	d.ShowsIn(".card", "Dragons")
	d.selects(keyDown, "Dragons")
	d.focuses("Play")
	examine("series")
	d.push(keyOK)
	d.watches("Hatching", "/vod/")
	d.push(keyForward, keyRight, keyRight, keyLeft, keyPause, keyUp)
	d.focuses("Hatching")
	examine("episodes")
	d.push(keyBack, keyDown)
	d.selects(keyRight, "Subtitles")
	d.focuses("Off")
	examine("subtitles")
	d.selects(keyDown, "Español")
	d.reads("Buenos días")
	d.Holds(theVideo + `.currentTime >= 40`)
	examine("episode")
	return d.pausesAt()
}
