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

	"github.com/chromedp/chromedp/kb"

	"weir/bench/internal/fixture/chromium"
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
	story(t, tier.Admin, tier.Edge, tier.Timing)
	tier.Need(t, "ffmpeg")
	h := site{edges: 2, origin: "channels: {news: {input: 'test:320x180', ladder: [144p]}}\nencoder: {hardware: 'off'}\n"}.build(t)
	h.file("origin.token", pageOriginToken+"\n")
	h.setAdminKeys("origin", "token_file: origin.token", pageOriginToken)
	h.setAdminKeys("e1", "origins: ["+h.admin["origin"]+"], origin_token_file: origin.token, trust_local: true", pageEdgeToken)
	h.setAdminKeys("e2", "trust_local: true", pageEdgeToken)
	p := chromium.Visit(t, "about:blank")
	for _, part := range []struct {
		name string
		run  func(*testing.T, *house, *chromium.Page)
	}{{"edge", watchFromAnEdge}, {"cluster", runClusterFromPage}, {"login", outliveALogin}, {"large", browseLargeAudience},
		{"pair", lookAtAPair}, {"fleet", runAFleet}, {"origin", runOriginFromPage}} {
		t.Run(part.name, func(t *testing.T) {
			p := p.In(t)
			part.run(t, h, p)
			// No text became markup, and no URL has a token.
			p.Holds(`!document.querySelector('img, iframe') && !location.href.includes('token-') &&
				performance.getEntriesByType('resource').every(r => !r.name.includes('token-') && !r.name.includes(localStorage['weir.login'] ?? ' '))`)
		})
	}
}

const hasPicture = `[...document.querySelectorAll('.thumbnail canvas')].some(c => c.getContext('2d').getImageData(0, 0, c.width, c.height).data.some((v, i) => i % 4 < 3 && v > 128))`

// watchFromAnEdge reads without a token, as admin.trust_local allows, and logs in to watch.
func watchFromAnEdge(t *testing.T, h *house, p *chromium.Page) {
	// An edge that does not know its origins' channels says so, and claims nothing about them.
	p.Go(h.admin["e2"])
	p.Shows("All is well", "set admin.origins")
	p.Holds(`!/first channel|Channels live/.test(document.body.innerText)`)

	p.Go(h.admin["e1"])
	p.ShowsIn(".figures", "Channels live 1 of 1", "Edges alive 2", "Stalling – no reports yet")
	p.ShowsIn(".tiles", "news")
	p.Click("Viewers")
	p.Holds(`document.activeElement.localName === 'main'`)
	p.Click("Errors")
	// A viewer of the other edge reports an error, in markup.
	eventually(t, 30*time.Second, "the viewer is counted", func() error {
		if err := reportAsViewer(h, 1, pageMarkup); err != nil {
			return err
		}
		return holdsText(t, h.admin["e1"]+"/api/v1/viewers", "onerror")
	})
	p.ShowsIn("table", pageMarkup, "e2")
	p.Shows("Viewers 1", "Peak: 1 at")

	p.Click("Machines")
	p.Shows("All members of this zone agree")

	// By keyboard: find the channel, open it, and go back.
	p.Click("Overview")
	p.Shows("On air")
	p.Keys("/")
	p.Holds(`location.hash.startsWith('#/channels') && document.activeElement.type === 'search'`)
	p.Keys(kb.Backspace + "ne")
	p.ShowsIn("table", "news")
	p.Keys(kb.Enter)
	p.Holds(`location.hash === '#/channels/news' && document.activeElement.localName === 'main'`)
	p.Shows("log in to watch")
	p.Click("Log in")
	p.Holds(`document.activeElement.name === 'name'`)
	// The field takes the focus once more after the dialog's first frame.
	p.Holds(`new Promise((done) => requestAnimationFrame(() => setTimeout(done, 0, true)))`)
	p.Keys(kb.Tab + kb.Tab + "wrong" + kb.Enter)
	p.ShowsIn("dialog .field", "not an admin token")
	p.Holds(`document.activeElement.value === 'wrong'`)
	p.Keys(kb.Escape)
	p.Holds(`!document.querySelector('dialog') && document.activeElement.innerText === 'Log in' && location.hash === '#/channels/news'`)
	p.LogIn(pageEdgeToken)
	p.Plays()
	p.Keys(kb.Escape)
	p.Holds(`/^#\/channels(\?|$)/.test(location.hash)`)
	p.Click("Overview")
	p.Holds(hasPicture)
	p.Holds(fmt.Sprintf(`localStorage['weir.login'] && !JSON.stringify(localStorage).includes(%q)`, pageEdgeToken))
	p.Holds(`sessionStorage.copied = localStorage['weir.login'], true`)
	p.Click("Log out")
	p.Shows("Log in")
	p.Holds(`localStorage.length === 0 && !` + hasPicture)
	p.Holds(`fetch('api/v1/node', {headers: {Authorization: 'Bearer ' + sessionStorage.copied}}).then(r => { window.ofCopy = r.status }), window.ofCopy === 401`)
}

// runClusterFromPage comes from /debug/cluster, looks up who owns a URL, drains an edge and purges.
func runClusterFromPage(t *testing.T, h *house, p *chromium.Page) {
	p.Go(h.admin["e1"] + "/debug/cluster")
	const edges, owners = "table[aria-label=edges] tr", "table[aria-label=owners] tr"
	p.Shows("All members of this zone agree")
	p.ShowsIn(edges, "e1 (this edge) alive", "e2 alive takes viewers at http://")
	p.Holds(cellsOf("edges", "Share of keys") + `.every(text => text.startsWith('50 %'))`)
	p.ShowsIn("table[aria-label=origins]", strings.TrimPrefix(h.admin["origin"], "http://"))
	p.Fill("Path or URL", "/live/a/main/index.m3u8?_HLS_msn=3")
	p.Click("Look up")
	p.Shows("The playlist /live/a/main/index.m3u8?_HLS_msn=3 is ranked by /live/a/main/index.m3u8 (a playlist and its variants for delivery directives have one owner)")
	p.Holds(cellsOf("owners", "Rank") + `.join() === '1,2'`)
	p.Screenshots("machines")
	p.Accessible()

	// The first change asks for a login, and is then sent.
	p.ClickIn("e2", "Drain…")
	p.Click("Drain edge")
	p.LogIn(pageEdgeToken)
	p.Shows("e2 is drained")
	awaitText(t, h.admin["e2"]+"/api/v1/cluster", `"draining": true`)
	p.ShowsIn(edges, "draining", "takes no redirected viewers; it is drained", "viewers left")
	p.Holds(cellsOf("edges", "Share of keys") + `.map(parseFloat).join() === '100,0'`)
	p.ShowsIn(owners, "e1 (this edge) 1", "e2 –")
	p.ClickIn("e2", "Undrain…")
	p.Click("Undrain edge")
	p.Shows("e2 is undrained")
	awaitText(t, h.admin["e2"]+"/api/v1/cluster", `"draining": false`)

	p.Click("Purge…")
	p.Fill("What", "Everything")
	p.Fill("Type “everything”", "all")
	p.Click("Purge")
	p.ShowsIn("dialog", "to purge all that the edges have")
	p.Screenshots("purge")
	p.Accessible()
	p.Fill("What", "A channel")
	p.Fill("Channel", "news")
	p.Click("Purge")
	p.Shows("Purged on 2 of 2 edges")
	awaitText(t, h.admin["e2"]+"/api/v1/purge", `"value": "news"`)

	p.Fill("Path or URL", "<b>x</b>"+pageMarkup)
	p.Click("Look up")
	p.Shows("it is neither a path that begins with / nor a URL")
	p.Click("Log out")
	p.Shows("Log in")
}

// cellsOf returns a JavaScript expression for the texts in a column of a table.
func cellsOf(table, column string) string {
	return fmt.Sprintf(`[...document.querySelectorAll('table[aria-label=%s] td[data-label=%q]')].map(td => td.innerText.replace(/\s+/g, ' '))`, table, column)
}

// runOriginFromPage opens a link of the first page on an origin's own listener, and then loses the origin.
func runOriginFromPage(_ *testing.T, h *house, p *chromium.Page) {
	p.Go(h.admin["origin"] + "/#channel=news")
	p.Holds(`location.hash === '#/channels/news'`)
	p.LogIn(pageOriginToken)
	p.Plays()
	p.Click("Viewers")
	p.Shows("Edges count the viewers")
	p.Click("Machines")
	p.Shows("Role origin")
	p.Hides("Purge")
	p.Click("Overview")
	p.Shows("All is well", "Channels live 1", "Ingest")
	p.Hides("Stalling")
	h.nodes["origin"].kill()
	p.Shows("The node does not respond", "Channels live 1")
	p.Hides("All is well")
	p.Screenshots("unreachable")
}

func holdsText(t *testing.T, url, want string) error {
	if text, err := get(t.Context(), url); !strings.Contains(text, want) {
		return fmt.Errorf("no %s in %s: %v", want, text, err)
	}
	return nil
}

// awaitText waits until the response at a URL has a text in it.
func awaitText(t *testing.T, url, want string) {
	t.Helper()
	eventually(t, 10*time.Second, url, func() error { return holdsText(t, url, want) })
}

// setAdminKeys adds keys to the admin section of a node that runs. token is its admin token from then on.
func (h *house) setAdminKeys(node, keys, token string) {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, node+".yaml"))
	if err != nil {
		h.t.Fatal(err)
	}
	h.file(node+".yaml", strings.Replace(string(text), "admin: {", "admin: {"+keys+", ", 1))
	_ = h.nodes[node].cmd.Process.Signal(syscall.SIGHUP)
	h.eventually(10*time.Second, node+" reloads", func() error {
		config := send(h.t, "GET", h.admin[node]+"/debug/config", nil, "Authorization", "Bearer "+token)
		if !strings.Contains(config.body, "origin.token") && !strings.Contains(config.body, "trust_local: true") {
			return fmt.Errorf("not yet: status %d", config.status)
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
			line = strings.TrimSpace(line)
			if line != "" && line[0] != '#' {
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
