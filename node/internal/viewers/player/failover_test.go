package player

import (
	"regexp"
	"strings"
	"testing"
)

// A returning viewer of a cluster can open the page without its edge. The page of a lone edge prepares nothing.
func TestOnlyAClustersPageOutlivesItsEdge(t *testing.T) {
	h := builtHandler(t)
	f := func(s Settings, marks, caching string, fields ...string) string {
		t.Helper()
		s.Hosts = h.settings.Load().Hosts
		h.Set(s)
		resp, html := send(t, h, "GET tv/play/", fields...)
		tag := regexp.MustCompile("<html" + marks + " lang").FindString(html)
		hasWorker := strings.Contains(resp.Get("Content-Security-Policy"), "worker-src 'self'")
		if tag == "" || resp.Get("Cache-Control") != caching || hasWorker != s.Steered {
			t.Errorf("%.100s with %v", html, resp.Header)
		}
		return tag
	}
	f(Settings{}, "", "no-cache")
	f(Settings{Steered: true}, " data-cluster", "no-cache", "Sec-Fetch-Dest", "document")
	f(Settings{Steered: true}, " data-cluster", "no-cache", "X-Forwarded-For", "192.0.2.1")
	f(Settings{Steered: true, HasCDN: true}, " data-cluster data-cdn", "no-cache", "Sec-Fetch-Dest", "document")
	if policy := new(bundle).policy(&Settings{MayRedirect: true}); !strings.Contains(policy, "connect-src *") {
		t.Errorf("a page from before the first join could follow no redirect: %s", policy)
	}
	const stamped, cached = ` data-cluster data-stamp="\w+"`, "private, max-age=2592000"
	open := f(Settings{Steered: true}, stamped, cached)
	if f(Settings{Steered: true, FrameOrigins: []string{"https://a.example"}}, stamped, cached) == open {
		t.Error("a cached page would keep its old policy")
	}
	h.alone = func() bool { return true }
	f(Settings{Steered: true}, ` data-cluster="alone"`, "no-cache")
	f(Settings{Steered: true, HasCDN: true}, ` data-cluster="alone" data-cdn`, "no-cache")
}
