package player

import (
	"strings"
	"testing"

	"weir/internal/transport/web"
)

// Below a proxy's path the page finds its scripts, and a subscriber's link leads to it.
func TestThePagesStayBelowASubPath(t *testing.T) {
	h := builtHandler(t)
	h.routes = subscribersOnly{}
	atRoot, _ := send(t, h, "GET tv/play/live/news")
	h.subPath = func(*web.Request) string { return "/tv" }
	resp, html := send(t, h, "GET tv/play/live/news", "If-None-Match", atRoot.Get("ETag"))
	if resp.Status != 200 || strings.Count(html, `"/tv/play/files/`) != 3 || strings.Contains(html, `"/play/`) {
		t.Errorf("%d %s", resp.Status, html)
	}
	resp, _ = send(t, h, "GET tv/s/ntkkhwwwuamuvh", "Accept", "text/html", "Sec-Fetch-Dest", "document")
	if to := resp.Get("Location"); to != "/tv/play/#link=ntkkhwwwuamuvh" {
		t.Errorf("the link leads to %q", to)
	}
}
