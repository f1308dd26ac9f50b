package edge

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/token"
)

// TK-02, TK-17 to TK-22: a player starts with a signed URI, gets a cookie, and continues with that after
// the URI has expired. The origin sees neither, and no other viewer gets the cookie.
func TestTK17ToTK22ASignedURIIsFollowedByACookie(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, key, signed := signerOf(t)
		sign := func(depth int) string {
			return signed(token.Claims{Expires: time.Now().Add(10 * time.Second),
				Signed: token.Signed{Container: "regex:http://edge/live/news/.*", Renew: 30 * time.Second, Transport: 1, Depth: depth}})
		}
		origin := &fake{answer: media}
		e := newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }}, origin)
		raw := sign(2)
		cookieOf := func(g got) *http.Cookie {
			t.Helper()
			c, err := http.ParseSetCookie(g.Get("Set-Cookie"))
			if g.Status != 200 || err != nil || c.Name != token.SignedName || !c.HttpOnly || g.Get("Cache-Control") != "private, no-store" {
				t.Fatalf("%d %v: %v", g.Status, g.Flatten(), err)
			}
			return c
		}
		var cookie *http.Cookie
		for _, target := range []string{"/live/news/s.m4s?URISigningPackage=" + raw, "/live/news/s.m4s;URISigningPackage=" + raw, "/;URISigningPackage=" + raw + "/live/news/s.m4s"} {
			cookie = cookieOf(get(t, e, target, "Host", "edge"))
			if cookie.Path != "/live/news/" || cookie.MaxAge != 30 || cookie.Value == raw {
				t.Errorf("%s: %v", target, cookie)
			}
		}
		if g := get(t, e, "/live/news/s.m4s", "Cookie", cookie.Name+"="+cookie.Value); g.Status != 200 || g.Get("Set-Cookie") != "" {
			t.Errorf("a cookie that is new is renewed: %d %v", g.Status, g.Flatten())
		}
		for range 10 {
			time.Sleep(20 * time.Second)
			cookie = cookieOf(get(t, e, "/live/news/s.m4s", "Host", "edge", "Cookie", cookie.Name+"="+cookie.Value))
		}
		if g := get(t, e, "/live/news/s.m4s?URISigningPackage="+raw, "Cookie", cookie.Name+"="+cookie.Value); g.Status != 200 {
			t.Errorf("reloaded by its first URI, with a good cookie: %d %s", g.Status, g.text)
		}
		if g := get(t, e, "/live/news/s.m4s?URISigningPackage="+raw, "Host", "edge"); g.Status != 403 || !strings.HasPrefix(g.text, "token_expired") {
			t.Errorf("the URI itself: %d %s", g.Status, g.text)
		}
		if g := get(t, e, "/live/sport/s.m4s", "Host", "edge", "Cookie", cookie.Name+"="+cookie.Value); g.Status != 403 || g.Get("Set-Cookie") != "" {
			t.Errorf("another channel: %d %s", g.Status, g.text)
		}
		if g := get(t, e, "/live/news/s.m4s?URISigningPackage="+sign(4), "Host", "edge"); g.Status != 200 || g.Get("Set-Cookie") != "" {
			t.Errorf("a path that is not so deep: %d %v", g.Status, g.Flatten())
		}
		plain := signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
		if g := get(t, e, "/t/"+plain+"/live/news/s.m4s"); g.Get("Set-Cookie") != "" || strings.Contains(g.Get("Cache-Control"), "no-store") {
			t.Errorf("somebody else: %v", g.Flatten())
		}
		if origin.count() != 1 || origin.asked[0].Path != "/live/news/s.m4s" || origin.asked[0].Query != "" || origin.asked[0].Header.Has("Cookie") {
			t.Errorf("the origin was asked %d times, first %+v", origin.count(), origin.asked[0])
		}
	})
}

// With cdnistt 2 the renewed token is sent in redirects only.
func TestRedirectRenewsToken(t *testing.T) {
	src, key, signed := signerOf(t)
	raw := signed(token.Claims{Expires: time.Now().Add(time.Hour), Signed: token.Signed{Container: "regex:.*", Renew: 30 * time.Second, Transport: 2}})
	for to, want := range map[string]string{"https://cdn.example/a": "https://cdn.example/a?URISigningPackage=", "/b?x=1#y": "/b?x=1&URISigningPackage="} {
		e := newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }}, &fake{answer: answering(302, "", "Location", to, "Cache-Control", "max-age=60")})
		for range 2 {
			g := get(t, e, "/a.ts?URISigningPackage="+raw)
			if at := g.Get("Location"); !strings.HasPrefix(at, want) || strings.Contains(at, raw) || strings.HasSuffix(to, "#y") != strings.HasSuffix(at, "#y") || g.Get("Cache-Control") != "private, no-store" {
				t.Errorf("%d %v", g.Status, g.Flatten())
			}
		}
	}
	local := signed(token.Claims{Expires: time.Now().Add(time.Hour), Signed: token.Signed{Container: "regex:http://edge/.*", Renew: 30 * time.Second, Transport: 2}})
	e := newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }}, &fake{answer: answering(302, "", "Location", "https://elsewhere.example/a")})
	if g := get(t, e, "/a.ts?URISigningPackage="+local); g.Get("Location") != "https://elsewhere.example/a" {
		t.Errorf("a token goes where it opens nothing: %v", g.Flatten())
	}
	e = newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }}, &fake{answer: media})
	if g := get(t, e, "/l/seg1.m4s?URISigningPackage="+raw); g.Status != 200 || g.Get("Set-Cookie") != "" || strings.Contains(g.Get("Cache-Control"), "no-store") {
		t.Errorf("no redirect: %v", g.Flatten())
	}
}

// Over TLS the cookie also works in pages of other sites, partitioned by page as browsers require.
func TestRenewedCookieIsPartitioned(t *testing.T) {
	src, key, signed := signerOf(t)
	e := newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }}, &fake{answer: media})
	raw := signed(token.Claims{Expires: time.Now().Add(time.Minute), Signed: token.Signed{Container: "regex:https://edge/.*", Renew: time.Minute, Transport: 1}})
	req := newRequest("GET", "/a.m4s?URISigningPackage="+raw, "Host", "edge")
	req.TLS = true
	c, err := http.ParseSetCookie(flat(ask(t, e, req)).Get("Set-Cookie"))
	if err != nil || !c.Secure || !c.Partitioned || c.SameSite != http.SameSiteNoneMode {
		t.Errorf("%+v, %v", c, err)
	}
}
