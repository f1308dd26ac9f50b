package player

import (
	"crypto/sha256"
	"encoding/base64"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weir/internal/transport/web"
	"weir/ui"
)

// builtHandler serves the pages as the build has made them.
func builtHandler(t *testing.T) *Handler {
	if _, err := fs.Stat(ui.Files(), "player"); err != nil {
		t.Skip("the pages are not built: run make pages")
	}
	return newHandler(t, Options{Files: ui.Files()})
}

// filesOf returns the names of the files that a page makes a browser load, in their order, and their URLs.
func filesOf(html string) (names, urls []string) {
	for _, m := range regexp.MustCompile(`"(/play/files/\w+/([^"]+))"`).FindAllStringSubmatch(html, -1) {
		names, urls = append(names, m[2]), append(urls, m[1])
	}
	return names, urls
}

// The engine comes beside main.js instead of a round trip after it, and a page that needs none does not pay for it.
func TestAPagePreloadsOnlyTheEngineThatItNeeds(t *testing.T) {
	h, htmlOf := builtHandler(t), map[string]string{}
	f := func(path, agent string, scripts ...string) {
		t.Helper()
		resp, html := send(t, h, "GET tv"+path, "User-Agent", agent)
		if names, _ := filesOf(html); !slices.Equal(names, append([]string{"main.css"}, scripts...)) {
			t.Errorf("%s loads %v", path, names)
		}
		if hasEarly := inlineScript.MatchString(html); hasEarly != (scripts[0] == "start.js") {
			t.Errorf("%s has an inline script: %v", path, hasEarly)
		}
		if other, seen := htmlOf[resp.Get("ETag")]; seen && other != html || resp.Get("Vary") != "User-Agent" {
			t.Errorf("a cache would take another page for %s: %v", path, resp.Header)
		}
		htmlOf[resp.Get("ETag")] = html
	}
	const android, iPhone = "Mozilla/5.0 (Linux; Android 10; K)", "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X)"
	f("/play/live/news?token=x", android, "start.js")
	f("/embed/vod/sintel?%zz", android, "start.js")
	f("/play/live/news?start=1800000000", android, "main.js", "hls.js")
	f("/play/live/news?token=x&format=dash", android, "main.js", "shaka.js")
	f("/embed/live/news?autoplay=0", android, "main.js")
	f("/play/live/news", iPhone, "main.js")
	f("/play/", android, "main.js")
}

// inlineScript matches early.js in a page, with the path of the other files.
var inlineScript = regexp.MustCompile(`(?s)<script data-files="([^"]+)">(.+?)</script>`)

// A browser would block the script otherwise, and the first frame would come half a second later.
func TestThePolicyAllowsOnlyThePagesOwnInlineScript(t *testing.T) {
	h := builtHandler(t)
	h.subPath = func(*web.Request) string { return "/tv" }
	resp, html := send(t, h, "GET tv/play/live/news")
	m := inlineScript.FindStringSubmatch(html)
	if m == nil || !strings.HasPrefix(m[1], "/tv/play/files/") {
		t.Fatalf("the page is %s", html)
	}
	sum := sha256.Sum256([]byte(m[2]))
	want := "script-src 'self' 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "';"
	if policy := resp.Get("Content-Security-Policy"); !strings.Contains(policy, want) {
		t.Errorf("the policy %q lacks %q", policy, want)
	}
}

// Otherwise main.js may arrive behind the engine, and the first playlist is requested only then.
func TestThePagesOwnScriptIsSentBeforeTheLibraries(t *testing.T) {
	h := builtHandler(t)
	for name, want := range map[string]string{"main.css": "u=0", "main.js": "u=0", "hls.js": "u=4", "controls.js": "u=4"} {
		if resp, _ := send(t, h, "GET tv/play/files/"+name); resp.Get("Priority") != want {
			t.Errorf("%s has the priority %q, want %q", name, resp.Get("Priority"), want)
		}
	}
	req := &web.Request{Method: "GET", Host: "tv", Path: "/play/files/main.js"}
	if resp, _ := h.Start(req, func() { t.Error("main.js waits for a goroutine") }); resp == nil || resp.Status != 200 {
		t.Errorf("main.js is not sent at once: %v", resp)
	}
}

// A returning viewer gets the operator's new choice, though their browser has kept the page.
func TestThePageHasTheOperatorsLatency(t *testing.T) {
	h := builtHandler(t)
	before, html := send(t, h, "GET tv/play/live/news")
	if !strings.Contains(html, `data-latency="auto"`) {
		t.Errorf("by default: %s", html)
	}
	h.Set(Settings{Hosts: h.settings.Load().Hosts, Latency: "steady"})
	after, html := send(t, h, "GET tv/play/live/news", "If-None-Match", before.Get("ETag"))
	if !strings.Contains(html, `data-latency="steady"`) {
		t.Errorf("after a reload: %d %s", after.Status, html)
	}
	if again, _ := send(t, h, "GET tv/play/live/news", "If-None-Match", after.Get("ETag")); again.Status != 304 {
		t.Errorf("a revalidation has status %d", again.Status)
	}
}

// A browser that revalidates its copy of the page learns that segments may now come from a CDN.
func TestThePolicyAllowsACDN(t *testing.T) {
	h := builtHandler(t)
	before, _ := send(t, h, "GET tv/play/live/news")
	h.Set(Settings{Hosts: h.settings.Load().Hosts, HasCDN: true})
	after, _ := send(t, h, "GET tv/play/live/news", "If-None-Match", before.Get("ETag"))
	if after.Status != 200 || !strings.HasSuffix(after.Get("Content-Security-Policy"), "connect-src *; media-src blob: data: *") {
		t.Errorf("%d with %v", after.Status, after.Header)
	}
}

// On a line of 1.3 Mbit/s, each 16 kB more delay the first frame by a tenth of a second.
func TestTheFirstFrameNeedsFewBytes(t *testing.T) {
	h := builtHandler(t)
	for coding, budget := range map[string]int{"br": 170_000, "gzip": 208_000} {
		_, html := send(t, h, "GET tv/play/live/news")
		_, urls := filesOf(html)
		files := inlineScript.FindStringSubmatch(html)[1]
		urls = append(urls, files+"main.js", files+"hls.js")
		total := len(html)
		for _, url := range urls {
			resp, body := send(t, h, "GET tv"+url, "Accept-Encoding", coding)
			if resp.Get("Content-Encoding") != coding || !strings.HasSuffix(resp.Get("Cache-Control"), "immutable") {
				t.Errorf("%s has %v", url, resp.Header)
			}
			total += len(body)
		}
		t.Logf("%s: %d bytes", coding, total)
		if total > budget {
			t.Errorf("with %s, the page and %v have %d bytes, want at most %d", coding, urls, total, budget)
		}
	}
}
