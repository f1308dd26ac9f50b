package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An operator logs in by the link of weir login, makes and revokes links, and finds all that under Changes. A colleague
// can only look, and another site can do nothing through the operator's browser.
func TestLinksAndChangesInChromium(t *testing.T) {
	story(t, tier.Admin)
	const readOnly = "reader-token-0123456789"
	keys := filepath.Join(t.TempDir(), "admin.keys")
	if err := os.WriteFile(keys, []byte("bob "+readOnly+" read-only\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n := served.Start(t, served.Options{Weir: weirBinary, Config: "edge: {admin: {tokens_file: " + keys + "}}"})
	link, err := n.Command("login").Output()
	if err != nil || strings.Contains(string(link), n.Token) {
		t.Fatalf("weir login prints %s: %v", link, err)
	}
	opens := func(url string, want int) {
		t.Helper()
		resp, err := http.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: %d, want %d", url, resp.StatusCode, want)
		}
	}
	p := chromium.Visit(t, strings.TrimSpace(string(link)))
	p.Shows("Logged in as")
	p.ClickIn("Changes", "Links")
	p.Shows("There are no links")
	p.Screenshots("no-links")

	p.Click("Make a link")
	p.Fill("Opens", "One channel")
	p.Fill("Channel", "News")
	p.Fill("Viewer", "<b>carol</b>")
	p.Fill("Valid for", "Another number of days")
	p.Fill("Days", "2")
	p.Fill("Concurrent streams", "2")
	p.Click("Make the link")
	p.ShowsIn(".field small.bad", "is not a name")
	p.Screenshots("make-link")
	p.Fill("Channel", "news")
	p.Click("Make the link")
	carol := p.Value("M3U list")
	if code := p.Value("Embed code"); !strings.HasPrefix(code, `<iframe src="`+n.Viewers+"/embed/live/news?token=ey") {
		t.Errorf("the embed code is %s", code)
	}
	opens(p.Value("Player page"), 200)
	if url := p.Value("DASH URL"); url != strings.Replace(p.Value("HLS URL"), ".m3u8", ".mpd", 1) {
		t.Errorf("the DASH URL is %s", maskedText(url))
	}
	for _, format := range []string{"HLS URL", "DASH URL"} {
		if url := p.Value("Steady " + format); url != strings.Replace(p.Value(format), "/index.", "/steady.", 1) {
			t.Errorf("the steady %s is %s", format, maskedText(url))
		}
	}
	if url := p.Value("Simple DASH URL"); url != strings.Replace(p.Value("DASH URL"), "/index.", "/simple.", 1) {
		t.Errorf("the simple DASH URL is %s", maskedText(url))
	}
	if url := p.Value("HLS in MPEG-TS URL"); url != strings.Replace(p.Value("HLS URL"), "/index.", "/ts.", 1) {
		t.Errorf("the URL of HLS in MPEG-TS is %s", maskedText(url))
	}
	p.Screenshots("link")
	p.Click("Done")
	p.Click("Make a link")
	p.Fill("Viewer", "dave")
	p.Click("Make the link")
	dave := p.Value("M3U list")
	p.Click("Done")
	opens(carol, 200)
	p.ClickIn("<b>carol</b>", "Revoke…")
	p.Click("Revoke")
	p.ShowsIn("tr", "Channel news <b>carol</b> revoked", "Everything dave valid")
	opens(carol, 403)
	opens(dave, 200)
	p.Screenshots("links")

	p.Click("Revocations")
	for _, c := range [][2]string{{"dvae", `No viewer or link is known as "dvae"`}, {"dave", "dave Viewer in force"}} {
		p.Click("Add a revocation")
		p.Fill("Viewer", c[0])
		p.Fill("Keep it for", "7 days")
		if c[0] == "dave" {
			p.Screenshots("revoke")
		}
		p.Click("Revoke")
		p.Shows(c[1])
	}
	opens(dave, 403)
	p.ClickIn("dave", "Lift…")
	p.Click("Lift")
	p.ShowsIn("tr", "dave Viewer lifted")
	opens(dave, 200)
	p.Screenshots("revocations")

	p.Click("Machines")
	p.Click("Purge…")
	p.Fill("Channel", "news")
	p.Click("Purge")
	p.Shows("Purged on 1 of 1 edges")
	p.Click("Changes")
	p.ShowsIn("tr", "Make a link channel news for <b>carol</b>", "failed: bad request", "Lift a revocation subject dave", "admin 127.0.0.1")
	p.Screenshots("changes")
	p.Fill("Search changes", "dvae")
	p.Hides("carol")

	triesFromAnotherSite(t, p, n)

	p.Go(n.Admin + "/#/changes")
	p.Shows("Logged in as")
	p.Holds(`document.querySelectorAll('tbody tr').length === 8`) // as before
	p.Holds(`(localStorage.clear(), true)`)
	p.Go(n.Admin + "/#/links")
	p.LogIn(readOnly)
	p.ShowsIn("tr", "Everything dave valid")
	p.Holds(`[...document.querySelectorAll('main button')].every(b => b.disabled) && !document.body.innerHTML.includes('eyJ')`)
}

// triesFromAnotherSite opens a second tab of the logged-in browser at a page that sends changes to the node by a form,
// by fetch, and through a frame.
func triesFromAnotherSite(t *testing.T, p *chromium.Page, n *served.Node) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `<!doctype html><iframe name="target"></iframe>
<form method="post" enctype="text/plain" target="target" action="%[1]s/api/v1/revocations"><input name='{"subject":"dave' value='"}'></form>
<script>
const loaded = (frame) => new Promise((done) => { frame.onload = done; });
const sent = (path, options) => fetch('%[1]s' + path, {method: 'POST', credentials: 'include', ...options}).then((r) => r.type, () => 'blocked');
async function run() {
  const posted = loaded(document.querySelector('iframe'));
  document.forms[0].submit();
  await posted;
  const page = Object.assign(document.createElement('iframe'), {src: '%[1]s/#/links'});
  const framed = loaded(page);
  document.body.append(page);
  await framed;
  return [
    await sent('/api/v1/purge', {mode: 'no-cors', body: '{"everything":true}'}),
    await sent('/api/v1/login', {mode: 'no-cors', body: '{"code":"X"}'}),
    await sent('/api/v1/purge', {headers: {Authorization: 'Bearer x'}, body: '{"everything":true}'}),
    await sent('/api/v1/links', {method: 'GET'}),
  ].join(' ');
}
</script>`, n.Admin)
	}))
	defer site.Close()
	tab, closeTab := chromedp.NewContext(p.Tab)
	defer closeTab()
	if err := chromedp.Do(tab, chromedp.Navigate(site.URL)); err != nil {
		t.Fatal(err)
	}
	if got, err := chromedp.Run(tab, chromedp.Evaluate[string](`run()`, chromedp.EvalAwaitPromise)); got != "opaque opaque blocked blocked" {
		t.Errorf("the other site's requests are %q: %v", got, err)
	}
	// Chromium shows its own error page in a frame that the page's policy forbids.
	tree, err := chromedp.Call(tab, page.GetFrameTree, cdp.Empty{})
	if err != nil {
		t.Fatal(err)
	}
	if frames := tree.FrameTree.ChildFrames; len(frames) != 2 || !strings.HasPrefix(frames[1].Frame.URL, "chrome-error:") {
		t.Errorf("the operator's page is not refused in a frame: %+v", frames[len(frames)-1].Frame)
	}
	// The form, the first fetch and the last have arrived without a token, and no attempt to log in was used up.
	p.Holds(`fetch('/metrics').then(r => r.text()).then(m => m.includes('refusals_total{reason="admin_token"} 3\n') && m.includes('refusals_total{reason="login_code"} 0\n'))`)
}
