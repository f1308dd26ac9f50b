package e2e

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	"weir/bench/tier/manual"
)

// The recipe of docs/reference/access.md for cookies plays in a browser as it is typed. A page of another site
// plays with a cookie once cors.origins names it, and reads nothing before, whatever cookie there is.
func TestPagePlaysByCookie(t *testing.T) {
	story(t, tier.Players, tier.Docs)
	header := manual.Use(t, "docs/reference/access.md", "http", "By cookie")
	page := manual.Use(t, "docs/reference/access.md", "html", "By cookie")
	tier.Need(t, chromium.Program())
	port := testport.Loopback(t, 2)
	var secure []string
	h := buildWith(t, 2, func(h *house, edge int) string {
		h.selfSigned("tls", "edge.example.com")
		secure = append(secure, port())
		return fmt.Sprintf("tls: {listen: %s, cert_file: tls.pem, key_file: tls.key}\n", secure[edge]) +
			[]string{"", "cors: {origins: [https://www.named.test]}\n"}[edge]
	})
	live := h.clip(t, "news")
	for range 6 {
		if err := live.Step(t.Context()); err != nil {
			t.Fatal(err)
		}
	}

	cookie := strings.TrimSpace(strings.TrimPrefix(header, "Set-Cookie:"))
	cookie = strings.Replace(cookie, "TOKEN", h.token, 1)
	if !strings.Contains(cookie, "SameSite=Lax") {
		t.Fatalf("the recipe is another one: %s", maskedText(cookie))
	}
	site := http.NewServeMux()
	site.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		if r.Host == "www.example.com" {
			w.Header().Set("Set-Cookie", cookie)
			fmt.Fprint(w, "<!DOCTYPE html>", page)
		}
	})
	site.HandleFunc("/hls.min.js", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, "../../../ui/node_modules/hls.js/dist/hls.min.js")
	})
	site.HandleFunc("/ticket", func(w http.ResponseWriter, r *http.Request) { // for pages of other sites
		w.Header().Set("Set-Cookie", strings.Replace(cookie, "SameSite=Lax", r.URL.Query().Get("for"), 1))
	})
	pages := httptest.NewTLSServer(site)
	defer pages.Close()
	here := pages.Listener.Addr().String()
	b := open(t, "https://www.example.com/", chromedp.Flag("ignore-certificate-errors", true), chromedp.Flag("host-resolver-rules",
		"MAP tv.example.com "+secure[0]+", MAP edge1.example.com "+secure[0]+", MAP edge2.example.com "+secure[1]+", MAP www.example.com "+here+", MAP *.test "+here+", MAP * ~NOTFOUND"))

	say := func(script string) string {
		t.Helper()
		out, err := chromedp.Run(b.ctx, chromedp.Evaluate[string](script))
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	eventually(t, 20*time.Second, "the recipe plays", func() error {
		if said := say(`(() => { const v = document.getElementById('video'); v.muted = true; v.play().catch(() => 0); return String(v.currentTime > 1 && v.videoWidth > 0); })()`); said != "true" {
			return errors.New("no picture moves")
		}
		return nil
	})

	// read is what a page gets of a playlist that it asks for with cookies.
	read := func(edge int, before string) (said string) {
		t.Helper()
		say(fmt.Sprintf(`window.said = ''; (async () => { %s; const r = await fetch('https://edge%d.example.com/live/news/index.m3u8', {credentials: 'include'});
			return r.status + ' ' + (await r.text()).slice(0, 7); })().then((s) => { said = s; }, () => { said = 'nothing'; }); ''`, before, edge))
		eventually(t, 10*time.Second, "an answer", func() error {
			said = say("said")
			if said == "" {
				return errNotYet
			}
			return nil
		})
		return said
	}
	ticket := func(kind string) string {
		return `await fetch('https://www.example.com/ticket?for=` + url.QueryEscape(kind) + `', {credentials: 'include', mode: 'no-cors'})`
	}
	is := func(what, got, want string) {
		t.Helper()
		if got != want {
			t.Errorf("%s: read %q, want %q", what, got, want)
		}
	}
	b.navigate("https://www.named.test/")
	is("not named", read(1, ticket("SameSite=None; Partitioned")), "nothing")
	is("named", read(2, ""), "200 #EXTM3U")
	b.navigate("https://www.evil.test/")
	is("a page that another one's cookie is not for", read(2, ""), "nothing")
	is("a page with a cookie for all sites", read(1, ticket("SameSite=None")), "nothing")
}
