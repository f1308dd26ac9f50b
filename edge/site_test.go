package edge

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/edge/internal/live"
	"weir/token"
)

const publicSite = "https://www.example.com/tv"

func atPublicSite() string { return publicSite }

// askAt requests a target with a Host field.
func askAt(t *testing.T, e *Edge, host, target string, pairs ...string) got {
	t.Helper()
	req := newRequest("GET", target, pairs...)
	req.Host = host
	return ask(t, e, req)
}

// An app that has come through the proxy is led back there, and one in the local network stays with the edge.
func TestListsAndRedirectsFollowThePublicURL(t *testing.T) {
	e := awareEdge(t, live.PlaylistsOptions{}, Options{PublicURL: atPublicSite}, catalogOrigin(listAt(catalogBase, "", true, true)))
	f := func(site, subPath, host string, pairs ...string) {
		t.Helper()
		want(t, "list", askAt(t, e, host, "/playlist.m3u", pairs...).text, listAt(site, "", true, true))
		to := askAt(t, e, host, "/news/archive-1800000000-60.m3u8", pairs...).Get("Location")
		if !strings.HasPrefix(to, subPath+"/live/news/@") {
			t.Errorf("catch-up leads to %q", to)
		}
		if tuner := askAt(t, e, host, "/discover.json", pairs...).text; !strings.Contains(tuner, `"`+site+`/lineup.json"`) {
			t.Errorf("the tuner is %s", tuner)
		}
	}
	f(publicSite, "/tv", "www.example.com")
	f(publicSite, "/tv", "127.0.0.1:8090", "X-Forwarded-For", "192.0.2.7")
	f("http://192.168.1.5:8090", "", "192.168.1.5:8090")
}

// Players resolve neither the time source nor the licence server of an MPD.
func TestAnMPDFollowsThePublicURL(t *testing.T) {
	s := newStudio()
	s.put(newsMPD, `<MPD><Period><Laurl>licence</Laurl></Period><UTCTiming schemeIdUri="s" value="weir-time"/></MPD>`, "Cache-Control", "max-age=1")
	e := awareEdge(t, live.PlaylistsOptions{}, Options{PublicURL: atPublicSite}, s)
	text := askAt(t, e, "www.example.com", newsMPD).text
	for _, name := range []string{"licence", "weir-time"} {
		if !strings.Contains(text, publicSite+"/live/news/"+name) {
			t.Errorf("%s is not at the public URL: %s", name, text)
		}
	}
}

// A browser sends a cookie only below its path, so a renewed token would be lost without the proxy's.
func TestARenewedCookieHasTheSubPath(t *testing.T) {
	src, key, sign := signerOf(t)
	e := newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }, PublicURL: atPublicSite}, &fake{answer: media})
	signed := sign(token.Claims{Expires: time.Now().Add(time.Hour),
		Signed: token.Signed{Container: "regex:.*/live/news/.*", Renew: time.Hour, Transport: 1, Depth: 2}})
	g := askAt(t, e, "www.example.com", "/live/news/s.m4s?URISigningPackage="+signed)
	if c, err := http.ParseSetCookie(g.Get("Set-Cookie")); err != nil || c.Path != "/tv/live/news/" {
		t.Errorf("%d %v: %v", g.Status, c, err)
	}
}
