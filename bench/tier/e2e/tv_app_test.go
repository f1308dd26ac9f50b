package e2e

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// behindSwitch returns the URL of a proxy before a service, which fails the requests whose paths begin with a text.
func (s *service) behindSwitch() (site string, fail func(prefix string)) {
	g := newGate(s.t, s.Viewers)
	return g.url, func(prefix string) {
		g.on("", nil)
		if prefix != "" {
			g.on("^"+prefix, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "Bad Gateway", http.StatusBadGateway) })
		}
	}
}

// writeTVApp returns the directory that weir tv-app has filled.
func writeTVApp(t *testing.T, site string) string {
	t.Helper()
	dir := t.TempDir()
	if out, err := exec.CommandContext(t.Context(), weirBinary, "tv-app", site, "--out", dir).CombinedOutput(); err != nil {
		t.Fatalf("weir tv-app: %v\n%s", err, out)
	}
	return dir
}

func TestLGsPackagerAcceptsTheApp(t *testing.T) {
	story(t, tier.App)
	packager, err := filepath.Abs("judge-webos/node_modules/@webos-tools/cli/bin/ares-package.js")
	if err != nil {
		t.Fatal(err)
	}
	needPackage(t, packager)
	dir := writeTVApp(t, startListed(t, 2, 1).Viewers)
	run := func(args ...string) string {
		t.Helper()
		cmd := exec.CommandContext(t.Context(), "node", append([]string{packager}, args...)...)
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+t.TempDir())
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("ares-package %s: %v\n%s", args, err, out)
		}
		return string(out)
	}
	run("webos")
	made, _ := filepath.Glob(filepath.Join(dir, "*_1.0.0_all.ipk"))
	if len(made) != 1 {
		t.Fatalf("the packages are %q", made)
	}
	if info := run("--info-detail", made[0]); !strings.Contains(info, `"disableBackHistoryAPI": true`) {
		t.Errorf("the package has:\n%s", info)
	}
}

// samsungsAPI is there only for the package's own page. A model throws for a key that it lacks.
const samsungsAPI = `if (location.protocol === 'file:') window.tizen = {
	tvinputdevice: {registerKey(name) {
		if (name === 'MediaPlayPause') throw new DOMException(name, 'InvalidValuesError')
		localStorage.keys = (localStorage.keys ?? '') + name + ' '
	}},
	application: {getCurrentApplication: () => ({exit: () => window.exited = true})},
}`

// The package waits for the service, opens it, and exits when the viewer confirms Return at Home.
func TestTheAppForTizen(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 2, 1)
	site, fail := s.behindSwitch()
	launcher := "file://" + writeTVApp(t, site) + "/tizen/index.html"
	keyReturn := remoteKey{code: 10009}
	tv := newTelevision(t)
	tv.posesAs(onTizen)
	tv.atEachLoad(t, samsungsAPI)
	tv.Allow(site)

	fail("/")
	tv.Go(launcher)
	tv.Shows("TV "+markup, "The service cannot be reached", "Call "+markup)
	tv.focuses("Try again")
	tv.push(keyRight, keyLeft) // Headless Chromium gives a page the focus only at its first key.
	tv.expects(`getComputedStyle(document.activeElement).backgroundColor`, "rgb(242, 244, 248)")
	tv.examine("launcher")
	tv.expects(`['0', '9', 'ChannelUp', 'PreviousChannel', 'MediaPlay', 'MediaStop'].filter((name) => !localStorage.keys.split(' ').includes(name))`, "")
	tv.push(keyRight, keyOK)
	tv.Holds(`window.exited`)

	tv.Go(launcher)
	tv.Shows("The service cannot be reached")
	fail("")
	tv.Holds(`document.querySelector('output')`)
	tv.Click("Log in with a password")
	tv.Fill("Name", "ann")
	tv.Fill("Password", annsPassword)
	tv.Click("Log in")
	tv.Shows("On now")
	tv.opens("Movies")
	tv.Holds(`location.search === '?view=movies'`)
	tv.Click("Home")
	tv.Shows("On now")
	tv.push(keyReturn)
	tv.focuses("Exit")
	tv.examine("exit")
	tv.push(keyReturn)
	tv.Shows("On now")
	tv.push(keyReturn)
	tv.focuses("Exit")
	tv.push(keyOK)
	tv.Holds(`window.exited`)
}

// The screen saver stays away while a title plays. Where the service's pages lack Samsung's API, they darken in its place.
func TestSamsungsScreenSaverSparesATitleThatPlays(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	dir := writeTVApp(t, s.Viewers) + "/tizen"
	const webapis = `window.webapis = {appcommon: {
		AppCommonScreenSaverState: {SCREEN_SAVER_OFF: 0, SCREEN_SAVER_ON: 1},
		setScreenSaver: (state) => localStorage.saver = (localStorage.saver ?? '') + state,
	}}`
	// A television resolves $WEBAPIS itself.
	if err := os.MkdirAll(dir+"/$WEBAPIS/webapis", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir+"/$WEBAPIS/webapis/webapis.js", []byte(webapis), 0o600); err != nil {
		t.Fatal(err)
	}
	tv := newTelevision(t)
	tv.posesAs(onTizen)
	tv.atEachLoad(t, samsungsAPI)
	tv.Go(s.Viewers + s.link)
	tv.Shows("On now")
	tv.Go("file://" + dir + "/index.html")
	tv.Shows("On now")
	tv.push(remoteKey{code: 10009})
	tv.focuses("Exit")
	tv.push(keyOK)
	tv.Holds(`window.exited`)
	tv.expects(`localStorage.saver`, "01")

	// The test takes over the guard's interval, to let minutes pass.
	tv.atEachLoad(t, `{
		const real = setInterval
		window.setInterval = (tick, ms) => String(tick).includes('"dark"') ? window.pass = (seconds) => Array.from({length: seconds}, tick) : real(tick, ms)
	}`)
	const isDark = `getComputedStyle(document.body, '::after').content !== 'none'`
	tv.Go(s.Viewers + "/play/live/one")
	tv.watches("One", "/live/one/")
	tv.expects(`Array.from({length: 200}, () => pass(1, `+theVideo+`.currentTime += 0.001)) && `+isDark, "false")
	tv.pausesAt()
	tv.expects(`pass(100) && `+isDark, "false")
	tv.expects(`pass(20) && `+isDark, "true")
	tv.push(keyPlay)
	tv.expects(isDark, "false")

	tv.atEachLoad(t, webapis)
	tv.Go(s.Viewers + "/play/live/one")
	tv.watches("One", "/live/one/")
	tv.expects(`pass(1) && localStorage.saver`, "0")
	tv.pausesAt()
	tv.expects(`pass(200) && [localStorage.saver, `+isDark+`]`, "01,false")
}

// In the package, Back is a key, and at Home it is passed to webOS. A set that is too old for the app says so.
func TestTheAppForWebOS(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 2, 1)
	launcher := "file://" + writeTVApp(t, s.Viewers) + "/webos/index.html"
	tv := newTelevision(t)
	tv.atEachLoad(t, `window.exits = 0; window.PalmSystem = {platformBack: () => exits++}`)
	tv.Go(s.link)
	tv.Shows("On now")
	tv.Go(launcher)
	tv.Shows("On now")
	tv.opens("Movies")
	tv.Holds(`location.search === '?view=movies'`)
	tv.push(keyBack)
	tv.Shows("On now")
	tv.expects(`exits`, "0")
	tv.push(keyBack)
	tv.expects(`exits`, "1")

	tv.posesAs(strings.Replace(onWebOS, "Chrome/87", "Chrome/68", 1))
	tv.Go(launcher)
	tv.Shows("This television is too old for the app")
	tv.push(keyBack)
	tv.expects(`exits`, "1")
}

// In a television's browser, a step back in the history closes what is open, then goes up, and at Home leaves the app.
func TestBackAsAStepInTheHistory(t *testing.T) {
	story(t, tier.App)
	s := startListed(t, 3, 1)
	tv := newTelevision(t)
	stepTo := func(url string) {
		t.Helper()
		tv.Holds(`!void history.back()`)
		tv.Holds(fmt.Sprintf(`location.href.endsWith(%q) && !document.querySelector('.side-panel')`, url))
	}
	tv.Go(s.link)
	tv.Shows("On now")
	tv.opens("Live")
	tv.Click("Group 2") // which replaces the view's URL
	list := chromium.Await[string](tv.Page, `location.search.includes('Group') && location.search`)
	tv.Keys("2")
	tv.ShowsIn(".player h1", "Channel 2")
	tv.push(keyChannelUp)
	tv.ShowsIn(".player h1", "Channel 3")
	tv.push(keyUp)
	tv.Holds(`!!document.querySelector('.side-panel')`)
	// Without a key between them, the first step closes the list, and the second leaves a button.
	for _, first := range []string{"", `document.querySelector('.screen-actions button').focus();`} {
		tv.Holds(`new Promise((done) => { onpopstate = () => done(true); ` + first + ` history.back() })`)
		tv.Holds(`history.state.spare && location.href.endsWith('/live/c3') && !document.querySelector('.side-panel')`)
	}
	stepTo(list)
	stepTo("/play/")
	tv.Shows("On now")
	tv.push(keyUp)
	stepTo("about:blank")
}
