package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/bench/tier"
)

const (
	pageEdgeToken   = "e2e-admin-token-0123456789"
	pageOriginToken = "e2e-origin-admin-token-0123456789"
	pageMarkup      = "<img src=x onerror=alert(1)>"
)

// findKey is the key for the search field. chromedp types its character even where a page prevents that.
const findKey = "/" + kb.Backspace

// An operator opens the page of one edge in Chromium, under its strict policy, and runs the whole cluster
// from it. All parts share one cluster and one browser.
func TestTheOperatorsPageInChromium(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	tier.Need(t, "ffmpeg")
	if _, err := os.Stat("../../../cmd/weir/node/admin/vendor/licences.txt"); err != nil {
		t.Fatalf("uPlot and hls.js are not installed (make deps): %v", err)
	}
	h := site{edges: 2, origin: "channels: {news: {input: 'test:320x180', ladder: [144p]}}\nencoder: {hardware: 'off'}\n"}.build(t)
	h.file("origin.token", pageOriginToken+"\n")
	h.setAdminKeys("origin", "token_file: origin.token")
	h.setAdminKeys("e1", "origins: ["+h.admin["origin"]+"], origin_token_file: origin.token")
	b := open(t, "about:blank")
	logFailedScripts(b)
	for _, part := range []struct {
		name string
		run  func(*house, operatorPage)
	}{{"edge", runClusterFromPage}, {"thousand", browseThousandChannels}, {"pair", lookAtAPair}, {"origin", runOriginFromPage}} {
		t.Run(part.name, func(t *testing.T) { part.run(h, operatorPage{&browser{t: t, ctx: b.ctx}}) })
	}
}

func runClusterFromPage(h *house, p operatorPage) {
	p.visit(h.admin["e1"], 1440, 900)
	p.shows("#channels", "news", "live", "144p", "need the admin token")
	p.shows("#members", "e1", "e2", "alive")
	p.holds(`!document.querySelector('#channels canvas')`)

	// A viewer of the other edge reports an error, in markup.
	eventually(p.t, 15*time.Second, "the viewer is on the page", func() error {
		if err := reportAsViewer(h, 1, pageMarkup); err != nil {
			return err
		}
		return p.check(fmt.Sprintf(`document.querySelector('#figures dd').firstChild.data === '1' && document.querySelector('#errors').textContent.includes(%q)`, pageMarkup))
	})
	p.holds(`document.querySelector('#chart canvas') && document.querySelector('#reading').textContent.startsWith('peak 1 ')`)

	// By keyboard: find the channel, and unlock.
	p.keys(findKey + "ne" + kb.Enter)
	p.shows("#channel", "news", "Renditions", "on air", "test:320x180")
	p.holds(`document.activeElement.id === 'channel' && location.hash === '#channel=news'`)
	p.press("#lock")
	p.keys("wrong" + kb.Enter)
	p.shows("#refused", "not the token")
	p.press("#cancel")
	p.press("#lock")
	p.keys(pageEdgeToken + kb.Enter)
	p.plays()
	p.screenshot("desktop")

	p.confirm("#channel [data-do=purge]", "", "Purged on 2 of 2 edges")
	p.confirm("nav [data-do=revoke]", kb.Tab+"mallory", "Revoked on 2 of 2 edges")
	p.fetches(h.admin["e2"]+"/api/v1/revocations", `"value": "mallory"`)
	p.confirm("[data-do=drain][data-arg=e2]", "", "e2 is drained")
	p.fetches(h.admin["e2"]+"/api/v1/cluster", `"draining": true`)
	p.confirm("[data-do=undrain][data-arg=e2]", "", "e2 is undrained")
	p.fetches(h.admin["e2"]+"/api/v1/cluster", `"draining": false`)
	p.press("#lock")
	p.shows("#lock", "Unlock")
	p.holds(`sessionStorage.length === 0 && document.querySelector('video').hidden`)
	p.stayedWithin()
}

// browseThousandChannels looks at a large cluster from another machine, on a desktop and on a phone.
func browseThousandChannels(h *house, p operatorPage) {
	p.visit(serveLargeCluster(p.t, h), 1440, 900)
	p.shows("#warnings", "needs the admin token")
	p.holds(`document.querySelector('main').hidden`)
	p.press("#lock")
	p.keys(pageEdgeToken + kb.Enter)
	p.shows("#pager", "1–12 of 1,000")
	p.shows("#channels", "rendition 720p has stopped", "players stall")
	p.shows("#cells", "final", "e2", "25 %")
	p.shows("#errors", pageMarkup)
	p.shows("#networks", "198.51.0.0/16")
	p.holds(hasPicture + ` && document.querySelectorAll('*').length < 1500`)
	p.holds(`(c => c.getContext('2d').getImageData(c.width / 4, 0, 1, c.height).data.some((v, i, all) => i % 4 === 2 && all[i + 1] > 200 && v > all[i - 2] + 100))(document.querySelector('#chart canvas'))`) // the history is drawn
	p.press("#theme")
	p.holds(`getComputedStyle(document.body).backgroundColor === 'rgb(243, 245, 247)'`)
	p.wholeScreenshot("desktop-light")
	p.press("#theme")
	p.holds(`getComputedStyle(document.body).backgroundColor === 'rgb(15, 20, 25)'`)
	p.wholeScreenshot("desktop-dark")

	// The focus stays on a channel while its row moves.
	p.focus("button.name[data-arg=final]")
	p.holds(`(document.querySelector('[data-do=sort][data-arg=stalling]').click(), true)`)
	p.holds(`document.querySelector('th[aria-sort]').textContent === 'Stalling' && document.activeElement.dataset.arg === 'final'`)
	p.press("[data-do=sort][data-arg=viewers]")
	p.press("[data-do=turn][data-arg='1']")
	p.shows("#pager", "13–24 of 1,000")
	p.keys(findKey + "local-99")
	p.shows("#count", "11 of 1,000")
	p.keys(strings.Repeat(kb.Backspace, 8))

	// The quickest of some updates is what the page costs; the others waited for the processor.
	const budget = 100 * time.Millisecond
	p.shows("#pager", "of 1,000")
	quickest := time.Hour
	for end := time.Now().Add(40 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		ms, err := chromedp.Run(p.ctx, chromedp.Evaluate[float64](`performance.getEntriesByName('render')[0].duration`))
		if err != nil {
			p.t.Fatal(err)
		}
		if quickest = min(quickest, time.Duration(ms*1e6)); quickest <= budget || !tier.Timed() || time.Now().After(end) {
			break
		}
	}
	tier.AtMost(p.t, "an update with 1,000 channels", quickest, budget)

	p.do(chromedp.EmulateViewport(390, 844, chromedp.EmulateScale(2), chromedp.EmulateMobile, chromedp.EmulateTouch))
	const fits = `document.documentElement.scrollWidth <= 390 && ['channels', 'members'].every(id => document.getElementById(id).scrollWidth <= 370)`
	p.holds(fits + ` && (scrollTo(0, 0), true)`)
	p.screenshot("phone-dark")
	p.press("#theme")
	p.press("button.name[data-arg=final]")
	p.plays()
	p.holds(fits)
	p.wholeScreenshot("phone-light")
	p.stayedWithin()
}

// runOriginFromPage ends a channel from an edge's page, and resumes it from the origin's own.
func runOriginFromPage(h *house, p operatorPage) {
	p.visit(h.admin["e1"]+"/#channel=news", 1440, 900)
	p.confirm("[data-do=end]", pageEdgeToken, "news is ended")
	p.fetches(h.admin["origin"]+"/api/v1/channels/news", `"state": "ended"`)
	p.shows("#channel-state", "ended")

	p.visit(h.admin["origin"]+"/#channel=news", 1440, 900)
	p.shows("#figures", "Encoders on air", "Disk")
	p.holds(`['#audience', '#cluster', '#matrix', 'nav [data-do=purge]'].every(s => document.querySelector(s).hidden)`)
	p.confirm("[data-do=resume]", pageOriginToken, "news is resumed")
	p.shows("#channel-state", "live")
	p.plays()
	p.screenshot("desktop")
	p.stayedWithin()
	h.nodes["origin"].kill()
	p.shows("#warnings", "has not answered since")
}

// logFailedScripts logs at the end of the test why Chromium could not load scripts.
func logFailedScripts(b *browser) {
	failed := make(chan string, 100)
	err := chromedp.Listen(b.ctx, func(ev any) {
		if e, ok := ev.(*network.EventLoadingFailed); ok && e.Type == network.ResourceTypeScript && len(failed) < cap(failed) {
			failed <- e.ErrorText
		}
	})
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		for len(failed) > 0 {
			b.t.Log("a script did not load:", <-failed)
		}
	})
}

// setAdminKeys adds keys to the admin section of a node that runs.
func (h *house) setAdminKeys(node, keys string) {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, node+".yaml"))
	if err != nil {
		h.t.Fatal(err)
	}
	h.file(node+".yaml", strings.Replace(string(text), "admin: {", "admin: {"+keys+", ", 1))
	_ = h.nodes[node].cmd.Process.Signal(syscall.SIGHUP)
	h.eventually(10*time.Second, node+" reloads", func() error {
		config, err := h.get(h.admin[node] + "/debug/config")
		if !strings.Contains(config, "origin.token") {
			return fmt.Errorf("not yet: %v", err)
		}
		return nil
	})
}

// reportAsViewer fetches the newest segment of news from an edge, and reports an error by CMCD.
func reportAsViewer(h *house, edge int, code string) error {
	dir := strings.TrimSuffix(h.url(edge, "news"), "index.m3u8")
	url := dir + "index.m3u8"
	for range 3 { // the multivariant playlist, a media playlist, a segment
		text, err := h.get(url + "?CMCD=sid%3D%22page%22")
		if err != nil {
			return err
		}
		base := url[:strings.LastIndex(url, "/")+1]
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				url = base + line
			}
		}
	}
	resp, err := http.Post(dir+"_cmcd", "application/cmcd", strings.NewReader(fmt.Sprintf(`e=e,ec=(%q),sid="page",ts=%d,v=2`, code, time.Now().UnixMilli())))
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// An operatorPage is a browser with the operator's page in it. Its methods wait for what they expect.
type operatorPage struct{ *browser }

func (p operatorPage) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	if err := chromedp.Do(p.ctx, steps...); err != nil {
		p.t.Fatal(err)
	}
}

// visit opens a page, and from then on notes its exceptions and what its policy refuses.
func (p operatorPage) visit(url string, width, height int64) {
	p.t.Helper()
	p.do(chromedp.Navigate("about:blank"), chromedp.EmulateViewport(width, height), chromedp.Navigate(url))
	p.holds(`!document.getElementById('loading')`)
	p.holds(`(window.faults = [], addEventListener('error', e => faults.push(e.message)), addEventListener('unhandledrejection', e => faults.push(String(e.reason))),
		new ReportingObserver(all => faults.push(...all.map(r => JSON.stringify(r.body))), {types: ['csp-violation'], buffered: true}).observe(), true)`)
}

func (p operatorPage) check(condition string) error {
	got, err := chromedp.Run(p.ctx, chromedp.Evaluate[string](`(`+condition+`) ? '' : 'faults: ' + window.faults + '\n' + document.body.innerText.slice(0, 2500)`))
	if err == nil && got != "" {
		err = fmt.Errorf("%s", got)
	}
	return err
}

func (p operatorPage) holds(condition string) {
	p.t.Helper()
	eventually(p.t, 15*time.Second, condition, func() error { return p.check(condition) })
}

func (p operatorPage) shows(selector string, texts ...string) {
	p.t.Helper()
	for _, text := range texts {
		p.holds(fmt.Sprintf(`document.querySelector(%q).innerText.includes(%q)`, selector, text))
	}
}

func (p operatorPage) keys(keys string) { p.t.Helper(); p.do(chromedp.KeyEvent(keys)) }

func (p operatorPage) focus(selector string) {
	p.t.Helper()
	p.holds(fmt.Sprintf(`(document.querySelector(%q)?.focus(), document.activeElement.matches(%[1]q))`, selector))
}

// press presses a button by keyboard.
func (p operatorPage) press(selector string) { p.t.Helper(); p.focus(selector); p.keys(kb.Enter) }

// confirm opens the dialog of a button, types into it, and confirms it.
func (p operatorPage) confirm(button, typed, done string) {
	p.t.Helper()
	p.press(button)
	p.holds(`document.querySelector('dialog').open`)
	p.keys(typed)
	p.press("#confirm")
	p.shows("#toast", done)
}

const hasPicture = `[...document.querySelectorAll('#channels canvas')].some(c => c.getContext('2d').getImageData(0, 0, 144, 80).data.some((v, i) => i % 4 < 3 && v > 128))`

func (p operatorPage) plays() {
	p.t.Helper()
	p.holds(`document.querySelector('video').getVideoPlaybackQuality().totalVideoFrames > 10 && ` + hasPicture)
}

// fetches waits until the answer at a URL has a text in it.
func (p operatorPage) fetches(url, want string) {
	p.t.Helper()
	eventually(p.t, 10*time.Second, url, func() error {
		if text, err := get(p.t.Context(), url); !strings.Contains(text, want) {
			return fmt.Errorf("no %s in %s: %v", want, text, err)
		}
		return nil
	})
}

// stayedWithin checks that nothing failed, no text became markup, and no request had another host or a token in its URL.
func (p operatorPage) stayedWithin() {
	p.t.Helper()
	if err := p.check(`faults.length === 0 && !document.querySelector('img, iframe') && !location.href.includes('token-') &&
		performance.getEntriesByType('resource').every(r => r.name.startsWith(location.origin + '/') && !r.name.includes('token-'))`); err != nil {
		p.t.Error(err)
	}
}

func (p operatorPage) wholeScreenshot(name string) {
	p.t.Helper()
	png, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
	if err == nil {
		err = os.WriteFile(filepath.Join(artefacts(p.t), name+".png"), png, 0o644)
	}
	if err != nil {
		p.t.Errorf("screenshot: %v", err)
	}
}
