package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// The service worker's copy has the files with a version in their path, also once the browser's cache has dropped them.
func TestTheWorkerServesTheVersionedScripts(t *testing.T) {
	story(t, tier.App)
	h := pairOfEdges(t)
	g := newGate(t, h.edges[0])
	g.on("weir-edges.json", sendText(fmt.Sprintf(`{"edges": [{"url": %q, "check": "/weir-edge", "proof": "ab"}]}`, h.edges[1])))
	page := g.url + "/play/live/news?token=" + h.token
	s := spectate(t, page)
	s.Allow(h.edges[1])
	s.Holds(isPrepared + ` && navigator.serviceWorker.ready.then(Boolean)`)
	s.Go("about:blank")
	if _, err := chromedp.Call(s.Tab, network.ClearBrowserCache, cdp.Empty{}); err != nil {
		t.Fatal(err)
	}
	g.on("", dropConnection)
	s.Go(page)
	s.Holds(control("play-button") + ` && !!window.Hls && document.styleSheets[0].cssRules.length`)
}

// An edge redirects a video's segments to a CDN, at the same path. The player does not take the CDN for its edge.
func TestThePlayerTellsACDNFromItsEdge(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none")
	h.addTone("tone", 90)
	withEachEngine(t, h, func(t *testing.T, engine string, open func(string, ...*gate) spectator) {
		if engine == "native" {
			return // Chromium's own player takes segments from another host only with the attribute crossorigin.
		}
		first, edge, cdn := newGate(t, h.edges[0]), newGate(t, h.edges[0]), newGate(t, h.edges[0])
		first.on(startingPath, edge.takeOver)
		edge.on(`\.m4s$`, cdn.takeOver)
		s := open("/embed/vod/tone", first, edge, cdn)
		s.playsOn(20)
		s.Holds(`!!window.weirParts?.failover`)
		s.Holds(`(` + theVideo + `.currentTime = 70)`)
		s.playsOn(20)
		for range 5 {
			s.Holds(passSeconds(15))
			time.Sleep(2 * time.Second)
		}
		s.Holds(fmt.Sprintf("%s.edge === %q", thePlayback, edge.url))
		if all := cdn.asked(""); len(all) == 0 || len(all) != len(cdn.asked(`\.m4s\?`)) {
			t.Errorf("the CDN was asked for %v", all)
		}
	})
}

// A viewer has the page open when the operator adds a CDN. The page reloads itself to get the policy that allows that.
func TestAPageThatItsPolicyBlocksReloadsOnce(t *testing.T) {
	story(t, tier.App)
	h := site{edges: 1, more: func(*house, int) string { return "player: {serve: true}\nsteering: {redirect: false}\n" }}.build(t)
	g, cdn := newGate(t, h.edges[0]), newGate(t, h.edges[0])
	cdn.on("", sendText("segment"))
	b := open(t, g.url+"/embed/live/news") // the browser reports what a policy blocks, which would fail a spectator
	holds := func(condition string) {
		t.Helper()
		eventually(t, 30*time.Second, condition, func() error {
			ok, err := chromedp.Run(b.ctx, chromedp.Evaluate[bool](condition, chromedp.EvalAwaitPromise))
			if err == nil && !ok {
				return errNotYet
			}
			return err
		})
	}
	reaches := fmt.Sprintf(`fetch(%q).then(() => true, () => false)`, cdn.url+"/1.m4s")
	holds(`!!window.weirModules && ` + reaches + `.then((reached) => !reached)`)
	g.await(t, "^HEAD /embed/", 1) // the policy is still the same

	entry := fmt.Sprintf("cdn: {providers: [{name: main, kind: weir, host: %q, key: %s, pull_key: %s}]}\n", cdn.url, strings.Repeat("k", 32), strings.Repeat("p", 32))
	h.reload(t, "e1", "player:", entry+"player:")
	holds(reaches)
	if loads := g.asked("^GET /embed/"); len(loads) != 2 {
		t.Errorf("the page was loaded by %v, want twice", loads)
	}
}

// An operator adds a CDN that is not set up yet, reads what is wrong with it, and replaces its pull key.
func TestAnOperatorAddsAndChecksACDN(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	cdn := newGate(t, n.Viewers)
	cdn.on("", http.NotFound)
	p := chromium.Visit(t, n.LoginLink())
	p.Click("Viewers")
	p.ShowsIn(".tabs", "Edges Countries")

	p.Click("Settings")
	p.Click("Add a CDN")
	p.Fill("Name", "main")
	p.Fill("Kind", "weir")
	p.Fill("Host", cdn.url+"/path")
	p.Fill("Monthly limit", "2TiB")
	p.Shows("Enter your own key", "Weir-CDN-Key")
	key, pullKey := p.Value("Key"), p.Value("Pull key")
	p.Screenshots("add")
	p.Accessible()
	p.Click("Add CDN")
	p.ShowsIn("dialog", "has a path")
	p.Fill("Host", cdn.url)
	p.Click("Add CDN")
	p.ShowsIn("table[aria-label=CDNs]", "weir's token Overflow failed")
	p.Screenshots("settings")

	p.Click("Check")
	p.ShowsIn("dialog", cdn.url+" has failed the check")
	p.ShowsIn("dialog li small", "404")
	p.Screenshots("check")
	p.Accessible()
	p.Click("Close")

	exported := func(secrets ...string) string {
		t.Helper()
		p.Click("Export as YAML…")
		yaml := p.Value("weir.yaml")
		p.Click("Close")
		for _, secret := range secrets {
			if !strings.Contains(yaml, secret) {
				t.Errorf("the export lacks %s:\n%s", secret, yaml)
			}
		}
		return yaml
	}
	p.ClickIn("main", "Edit…")
	p.Shows("Leave it empty to keep")
	p.Holds(fmt.Sprintf(`[document.body.innerHTML, ...[...document.querySelectorAll('input, textarea')].map((e) => e.value)]
		.every((text) => !text.includes(%q) && !text.includes(%q))`, key, pullKey))
	p.Fill("Use", "Always")
	p.Click("Make a random pull key")
	p.Shows("Also accept the former pull key")
	newPullKey := p.Value("Pull key")
	p.Click("Save")
	p.ShowsIn("table[aria-label=CDNs]", "Always")
	exported(key, pullKey, newPullKey)
	p.ClickIn("main", "Edit…")
	p.Shows("first drop the former one")
	p.Hides("Make a random pull key")
	p.Click("Also accept the former pull key")
	p.Click("Save")
	p.Hides("Edit main")
	if strings.Contains(exported(key, newPullKey), pullKey) {
		t.Error("the former pull key is still accepted")
	}

	p.Click("Viewers")
	p.Click("CDNs")
	p.ShowsIn("table[aria-label=CDNs]", "Always failed", "404", "0 % of 2.0 TiB")
	p.Screenshots("viewers")
	p.Accessible()

	p.Click("Settings")
	p.ClickIn("main", "Edit…")
	p.Fill("Monthly limit", "50TB")
	p.Click("Save")
	p.Hides("Edit main")
	p.Click("Viewers")
	p.Click("CDNs")
	p.ShowsIn("table[aria-label=CDNs]", "0 % of 50 TB")

	p.Click("Settings")
	p.ClickIn("main", "Remove…")
	p.Click("Remove CDN")
	p.Shows("There are no CDNs")
}

// The tab has the totals of a CDN that is gone.
func TestTheTabOfCDNsShowsWhatTheEdgeHas(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	g := newGate(t, n.Admin)
	g.on(api.CDNsPath, sendText(`{"cdns": [], "days": [{"day": "2027-01-01", "cdn": "gone", "peak": 1200, "hours": 30, "bytes": 3221225472}]}`))
	p := chromium.Visit(t, strings.Replace(n.LoginLink(), n.Admin, g.url, 1))
	p.Click("Viewers")
	p.Click("CDNs")
	p.ShowsIn("[aria-label=days]", "2027-01-01 gone 1,200 30 3.0 GiB")
	p.Screenshots("days")
}

// A CDN that pulls from lost edges holds segments up. The edge then sends them, as the player asks.
func TestThePlayerBypassesASilentCDN(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none", pattern("news", "low_latency: false"))
	h.awaitListed("news", 4)
	first, edge, silent := newGate(t, h.edges[0]), newGate(t, h.edges[0]), newGate(t, h.edges[0])
	first.on(startingPath, edge.takeOver)
	silent.on("", staySilent)
	s := spectate(t, "about:blank")
	for _, g := range []*gate{first, edge, silent} {
		s.Allow(g.url)
	}
	s.atEachLoad(t, `addEventListener("DOMContentLoaded", () => document.documentElement.dataset.cdn = "")`) // as an edge with a CDN says
	s.Go(first.url + "/embed/live/news?token=" + h.token)
	s.playsOn(20)
	s.Holds(`!!window.weirParts?.failover`)
	itself := newGate(t, h.edges[0]).server.Config.Handler
	edge.on(`\.m4s$`, func(w http.ResponseWriter, r *http.Request) {
		if !strings.Contains(r.URL.RawQuery, "weir_direct=1") {
			silent.takeOver(w, r)
			return
		}
		w.Header().Del("Access-Control-Allow-Origin")
		itself.ServeHTTP(w, r)
	})
	starts := len(first.asked(startingPath))
	s.playsOn(10 * beyondTheBuffer)
	if len(silent.asked("")) < 2 || len(edge.asked("weir_direct=1")) == 0 || len(first.asked(startingPath)) > starts {
		t.Errorf("the CDN was asked for %v, and the edge for %v", silent.asked(""), edge.asked(""))
	}
}
