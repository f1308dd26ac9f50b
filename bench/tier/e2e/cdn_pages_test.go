package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
)

// playerPage is a page with hls.js as people write it, of another host than the stream's:
// localhost, where the stream comes from 127.0.0.1. It tells the server how it plays (CMCD) in
// fields of its own, so that the browser asks for each file whether it may.
const playerPage = `<!doctype html><video id="video" muted autoplay></video><script src="/hls.min.js"></script><script>
const video = document.getElementById('video'), at = new URLSearchParams(location.search)
window.errors = []
const hls = new Hls({cmcd: {useHeaders: true}, xhrSetup: x => { if (at.get('key')) x.setRequestHeader('Authorization', 'Bearer ' + at.get('key')) }})
hls.on(Hls.Events.ERROR, (_, e) => errors.push(e.details + ' ' + (e.response ? e.response.code : '') + (e.fatal ? ' fatal' : '')))
hls.loadSource(at.get('src'))
hls.attachMedia(video)
</script>`

// servePlayer serves the page and returns its URL, on localhost.
func servePlayer(t *testing.T) string {
	t.Helper()
	script, err := os.ReadFile("../../../ui/node_modules/hls.js/dist/hls.min.js")
	if err != nil {
		t.Fatalf("hls.js (make deps): %v", err)
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/":
			w.Header().Set("Content-Type", "text/html; charset=utf-8")
			_, _ = w.Write([]byte(playerPage))
		case "/hls.min.js":
			w.Header().Set("Content-Type", "text/javascript")
			_, _ = w.Write(script)
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return strings.Replace(s.URL, "127.0.0.1", "localhost", 1) + "/"
}

// hls.js on a page of another host plays from an origin, with the key that this one wants, and
// through a cache of another make: no browser lets it read what does not say that it may.
func TestPagesOfOtherHostsPlayWithoutAnEdge(t *testing.T) {
	story(t, tier.Players, tier.Timing)
	tier.Need(t, "ffmpeg", "nginx")
	h := build(t, 0)
	h.encode(t, "live", transport, separate)
	h.eventually(20*time.Second, "the channel", func() error { _, err := h.get(h.origin + "/live/live/360p/index.m3u8"); return err })
	p := newTap(t, h.origin)
	listen := testport.Loopback(t, 1)()
	startNginx(t, t.TempDir(), listen, p.addr)
	eventually(t, 30*time.Second, "nginx answers", func() error { _, err := get(t.Context(), "http://"+listen+"/live/live/index.m3u8"); return err })
	page := servePlayer(t)
	f := func(name, query string) {
		t.Run(name, func(t *testing.T) {
			b := open(t, page+"?"+query)
			type seen struct {
				Time   float64  `json:"time"`
				Errors []string `json:"errors"`
			}
			var at seen
			eventually(t, 30*time.Second, "it plays for ten seconds", func() (err error) {
				if at, err = chromedp.Run(b.ctx, chromedp.Evaluate[seen](`({time: video.played.length ? video.currentTime - video.played.start(0) : 0, errors})`)); err == nil && at.Time < 10 {
					err = fmt.Errorf("%+v", at)
				}
				return err
			})
			tier.AtMost(t, name+": errors of the player", len(at.Errors), 0)
			if len(playerFaults(at.Errors)) > 0 {
				t.Errorf("hls.js met errors: %q", at.Errors)
			}
		})
	}
	f("origin", "key="+pullKey+"&src="+h.origin+"/live/live/index.m3u8")
	f("nginx", "src=http://"+listen+"/live/live/index.m3u8")
}

// pages of other hosts may read what a cache answers, its errors too; that they ask whether they
// may for each file is not passed on.
func pages(t *testing.T, base string, p *tap) {
	t.Helper()
	f := func(path string, status int) {
		t.Helper()
		resp, _ := askCDN(t, base+path, "Origin", "https://player.example")
		if got := resp.Header.Values("Access-Control-Allow-Origin"); resp.StatusCode != status || len(got) != 1 || got[0] != "*" {
			t.Errorf("%s: %d, Access-Control-Allow-Origin %q", path, resp.StatusCode, got)
		}
		if !strings.Contains(resp.Header.Get("Access-Control-Expose-Headers"), "Content-Range") {
			t.Errorf("%s: pages do not see what range it is", path)
		}
	}
	f("index.m3u8", 200)
	f("144p/pages.ts", 404)
	f("144p/pages.ts", 404) // kept

	req, err := http.NewRequestWithContext(t.Context(), http.MethodOptions, base+"144p/preflight.ts", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Origin", "https://player.example")
	req.Header.Set("Access-Control-Request-Method", "GET")
	req.Header.Set("Access-Control-Request-Headers", "cmcd-request,range,traceparent")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	h := resp.Header
	if resp.StatusCode != 204 || h.Get("Access-Control-Allow-Origin") != "*" || !strings.Contains(h.Get("Access-Control-Allow-Methods"), "GET") ||
		!strings.Contains(h.Get("Access-Control-Allow-Headers"), "cmcd-request,range,traceparent") {
		t.Errorf("a browser that asks whether it may: %d %v", resp.StatusCode, h)
	}
	if all, _, _ := p.count("preflight.ts"); all != 0 {
		t.Error("the origin was asked whether a page may play")
	}
	p.forget("pages.ts")
}
