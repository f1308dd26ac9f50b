package catalog

import (
	"strings"
	"testing"
)

// An app that reaches an open origin through a proxy is led back to the proxy, and any other stays with the origin.
func TestTheListAndCatchUpFollowThePublicURL(t *testing.T) {
	r := newRig(t, Contents{PublicURL: "https://tv.example/tv"})
	f := func(site, subPath string, fields ...string) {
		t.Helper()
		if _, list := r.get("/playlist.m3u", fields...); !strings.Contains(list, `"`+site+`/guide.xml"`) {
			t.Errorf("the list is %s", list)
		}
		resp, _ := r.get("/news/archive-1800000000-60.m3u8", fields...)
		if to := resp.Get("Location"); !strings.HasPrefix(to, subPath+"/live/news/@") {
			t.Errorf("catch-up leads to %q", to)
		}
	}
	f("https://tv.example/tv", "/tv", "X-Forwarded-For", "192.0.2.1")
	f("http://origin:8080", "")
}
