package e2e

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// A spyProxy stands before an edge. It notes the requests for the player's pages and files, and can refuse one
// file, or leave one request without an answer.
type spyProxy struct {
	url string

	mu      sync.Mutex // guards the fields below
	seen    []string   // such as "main.js 200 br"
	refused string
	ignored string // the file whose next request hangs
}

func newSpyProxy(t *testing.T, edge string) *spyProxy {
	target, err := url.Parse(edge)
	if err != nil {
		t.Fatal(err)
	}
	d, proxy := &spyProxy{}, httputil.NewSingleHostReverseProxy(target)
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy.ModifyResponse = func(r *http.Response) error {
		d.mu.Lock()
		defer d.mu.Unlock()
		name := path.Base(r.Request.URL.Path)
		if name == d.refused {
			return errNotYet
		}
		// The browser decides by itself when it reads the manifest and the icons.
		dest := r.Request.Header.Get("Sec-Fetch-Dest")
		if strings.HasPrefix(r.Request.URL.Path, "/play/") && dest != "manifest" && dest != "image" {
			d.seen = append(d.seen, strings.TrimSpace(fmt.Sprint(name, " ", r.StatusCode, " ", r.Header.Get("Content-Encoding"))))
		}
		return nil
	}
	d.url = serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !d.ignores(path.Base(r.URL.Path)) {
			proxy.ServeHTTP(w, r)
			return
		}
		select {
		case <-r.Context().Done():
		case <-t.Context().Done():
		}
	}))
	return d
}

func (d *spyProxy) refuse(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refused = name
}

func (d *spyProxy) ignore(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ignored = name
}

func (d *spyProxy) ignores(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if name != d.ignored {
		return false
	}
	d.ignored = ""
	return true
}

// saw checks the responses since its last call, in any order.
func (d *spyProxy) saw(t *testing.T, want ...string) {
	t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	slices.Sort(d.seen)
	if !slices.Equal(d.seen, slices.Sorted(slices.Values(want))) {
		t.Errorf("the edge has sent %q, want %q", d.seen, want)
	}
	d.seen = nil
}

// atEachLoad runs a script in each page that the tab opens from now on.
func (s spectator) atEachLoad(t *testing.T, script string) {
	t.Helper()
	if _, err := chromedp.Call(s.Tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: script}); err != nil {
		t.Fatal(err)
	}
}

// fetched returns an expression for the timing of the page's request for a script.
func fetched(name string) string {
	return fmt.Sprintf(`performance.getEntriesByType('resource').find((r) => r.name.endsWith('/%s'))`, name)
}

// The video plays and messages show without the controls, which come later. The catalogue fetches the scripts ahead, and
// a returning viewer only revalidates the page. A script that fails or hangs is requested again.
func TestThePlayerLoadsFirstWhatPlayingNeeds(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, "channels: {sport: {title: Sport}}\n") // with one channel, the app would be just that
	h.push(t, "news")
	h.awaitListed("news", 3)
	s, query := spectate(t, "about:blank"), "?token="+h.sign("--path /live/")
	s.atEachLoad(t, `addEventListener('loadeddata', () => { window.first ??= performance.now(); }, true)`)

	// Each spyProxy has a port of its own, and so starts with an empty cache.
	d := newSpyProxy(t, h.edges[0])
	s.Go(d.url + "/play/live/news" + query)
	s.Holds(control("play-button"))
	s.playsOn(10)
	s.Holds(fetched("main.js") + `.startTime >= performance.getEntriesByType('resource').find((r) => r.name.includes('.m3u8')).startTime`)
	// On a busy machine the player stops waiting for its first frame.
	if early := chromium.Await[[]float64](s.Page, `[Math.min(first, 5000) - `+fetched("controls.js")+`.startTime]`)[0]; early > 0 {
		t.Errorf("the controls were requested %.0f ms before the first frame", early)
	}
	d.saw(t, "news 200", "main.css 200 br", "start.js 200 br", "main.js 200 br", "hls.js 200 br", "hls-formats.js 200 br",
		"controls.js 200 br", "controls.css 200 br", "en.json 200 br")
	s.Go(d.url + "/play/live/news" + query)
	s.Holds(control("play-button"))
	d.saw(t, "news 304")

	d = newSpyProxy(t, h.edges[0])
	s.Go(d.url + "/play/" + query)
	s.Shows("On now")
	s.Holds(`new Promise((done) => requestAnimationFrame(() => setTimeout(done, 0, true)))`) // Preact adds listeners after it has painted
	s.Keys(kb.ArrowDown)
	s.Holds(fetched("controls.js") + ` && !window.Hls`)
	d.saw(t, "play 200", "main.css 200 br", "main.js 200 br", "app.js 200 br", "app.css 200 br", "en.json 200 br", "hls.js 200 br", "controls.js 200 br")
	s.Click("news")
	s.Holds(control("play-button"))
	d.saw(t, "hls-formats.js 200 br", "controls.css 200 br")

	d = newSpyProxy(t, h.edges[0])
	d.refuse("controls.js")
	s.Go(d.url + "/play/live/news")
	s.Shows("You need a link to watch")
	s.Screenshots("message-without-controls")
	s.Go(d.url + "/embed/live/news" + query + "&autoplay=0")
	s.Do(chromedp.MouseClickXY(s.point(`document.querySelector('button.start')`, 0.5)))
	s.playsOn(10)
	s.Go(d.url + "/embed/live/news" + query)
	s.playsOn(10)
	s.Holds(theVideo + `.clientWidth === innerWidth && ` + theVideo + `.clientHeight === innerHeight && !customElements.get('media-controller')`)
	s.Screenshots("video-without-controls")
	d.refuse("")
	s.press("play-button")
	s.Holds(theVideo + `.paused`)

	d = newSpyProxy(t, h.edges[0])
	d.refuse("hls.js")
	s.Go(d.url + "/embed/live/news" + query)
	d.refuse("")
	s.playsOn(10)

	// During an upgrade, the page may come from one edge and its files from an older one.
	d = newSpyProxy(t, h.edges[0])
	d.refuse("start.js")
	s.Go(d.url + "/embed/live/news" + query)
	s.playsOn(10)

	// The event load would wait for the script that hangs, and so would s.Go.
	d = newSpyProxy(t, h.edges[0])
	d.ignore("hls.js")
	s.Allow(d.url)
	s.Holds(fmt.Sprintf(`setTimeout(() => location.assign(%q))`, d.url+"/embed/live/news"+query))
	s.Holds(control("play-button") + ` && document.querySelector('.spinner')?.checkVisibility({opacityProperty: true})`)
	s.Screenshots("spinner")
	s.playsOn(10)
}

// The viewer's choice comes before the link's, and that before the operator's. The menu works by mouse and by keys, on a
// phone, and where the page may store nothing.
func TestViewersAndOperatorsChooseTheLatency(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	h := playerHouse(t, "")
	h.push(t, "news")
	h.awaitListed("news", 3)
	news := h.edges[0] + "/play/live/news?token=" + h.sign("--path /live/")
	s := spectate(t, news)
	const menu = `document.querySelector('#latency-menu')`
	chosen := func(want string) {
		t.Helper()
		if got := chromium.Await[string](s.Page, menu+`?.checkedItems.map((item) => item.text).join()`); got != want {
			t.Errorf("the menu has chosen %q, want %q", got, want)
		}
	}
	chosen("Automatic")
	h.reload(t, "e1", "serve: true", "serve: true, latency: steady")
	s.Go(news + "&latency=constructor")
	chosen("Steady playback")
	s.Go(news + "&latency=lowest")
	chosen("Lowest latency")
	s.Holds(`document.querySelector('.back').search.endsWith('&latency=lowest')`)

	s.Resize(320)
	s.press("chrome-menu-button")
	s.Holds(`!` + menu + `.hidden && !` + menu + `.getAnimations().length && [` + menu + `, ...` + menu + `.items, ` + control("fullscreen-button") + `].every((e) => {
		const box = e.getBoundingClientRect(), player = document.querySelector('.player').getBoundingClientRect();
		return box.left >= player.left && box.right <= player.right && box.top >= player.top;
	})`)
	(&browser{t: t, ctx: s.Tab}).screenshot("menu")
	s.pick("chrome", "Automatic")
	s.playsOn(10)
	s.Go(news + "&latency=lowest")
	chosen("Automatic")

	s.atEachLoad(t, `Object.defineProperty(window, 'localStorage', {get() { throw new DOMException('denied', 'SecurityError'); }})`)
	s.Go(news)
	chosen("Steady playback")
	s.Holds(`!void ` + control("chrome-menu-button") + `.focus()`)
	s.Keys(kb.Enter)
	s.Holds(menu + `.contains(document.activeElement)`)
	s.Keys(kb.ArrowDown + kb.Enter)
	s.Holds(menu + `.hidden && document.activeElement.ariaLabel === 'Latency' && document.activeElement.role === 'button'`)
	chosen("Lowest latency")
	s.playsOn(10)
}
