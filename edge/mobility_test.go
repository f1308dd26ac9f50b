package edge

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"weir/edge/reach"
	"weir/internal/base/synctest"
	"weir/internal/transport/web"
	"weir/token"
)

const shopOrigin = "https://www.example.com"

func TestAListedPageIsHandedOnRatherThanRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTierOfEdges(t, 2, Options{CORSOrigins: []string{shopOrigin}})
		r.load(60, "e1")
		r.origin.put("/live/sport/index.m3u8", ladder)
		want(t, "there is room", r.start("/live/sport/index.m3u8", "Origin", shopOrigin), "e1 200")
		r.load(95, "e1")
		want(t, "another page", r.start(matchPath, "Origin", "https://other.example"), "e1 503")
		target := strings.TrimPrefix(ask(t, r, requestTo("e1", matchPath, "Origin", shopOrigin)).Get("Location"), "http://e2")
		f := func(what, allowed string, change func(*web.Request)) got {
			t.Helper()
			req := requestTo("e2", target, "Origin", "null")
			change(req)
			g := ask(t, r.fleet["e2"], req)
			want(t, what, g.Get(web.AllowOrigin), allowed)
			return g
		}
		g := f("the page", "null", func(*web.Request) {})
		want(t, "status", g.Status, 200)
		want(t, "caching", g.Get("Cache-Control"), "private, no-store")
		f("its preflight", "null", func(req *web.Request) { req.Method = "OPTIONS" })
		f("its reload", shopOrigin, func(req *web.Request) { req.Header.Set("Origin", shopOrigin) })
		f("another viewer", "", func(req *web.Request) { req.Remote = netip.MustParseAddrPort("203.0.113.9:1") })
		f("another path", "", func(req *web.Request) { req.Path = "/live/news/hi/index.m3u8" })
		f("a later end", "", func(req *web.Request) { req.Query = strings.Replace(req.Query, "=", "=1", 1) })
		for _, malformed := range []string{"", "...", "99999999999.%.."} {
			f(malformed, "", func(req *web.Request) { req.Query = voucherPrefix + malformed })
		}
		r.tables["e1"].Others[0].Legacy = true
		want(t, "an edge of 1.0.0", r.start(matchPath, "Origin", shopOrigin), "e1 503")
		time.Sleep(time.Minute)
		f("too late", "", func(*web.Request) {})
	})
}

func TestAPageWithACookieIsHandedOnWithinItsDomain(t *testing.T) {
	tokens, sign := signer(t)
	own, another := sign(time.Hour, "/live/"), sign(time.Hour, "/")
	r := newTierOfEdges(t, 2, Options{Tokens: tokens})
	r.load(95, "e1")
	f := func(edge, target, origin, cookie string) got {
		return ask(t, r.fleet[edge], requestTo(edge+".example.com", target, "Origin", origin, "Cookie", "weir_token="+cookie))
	}
	want(t, "outside the domain", f("e1", matchPath, shopOrigin, own).Status, 503)
	const site = "http://e2.example.com"
	r.tables["e1"].Others[0].Sites = []string{site}
	target := strings.TrimPrefix(f("e1", matchPath, shopOrigin, own).Get("Location"), site)
	want(t, "the URL has the token", strings.Contains(target, own), false)
	g := f("e2", target, "null", own)
	want(t, "response", []any{g.Status, g.Get(web.AllowOrigin), g.Get("Access-Control-Allow-Credentials")}, "[200 null true]")
	want(t, "a neighbour's cookie", f("e2", target, "null", another).Status, 503)
}

// A player tries again after a 503, and gives up at a 403.
func TestAPageWithAHostOnlyCookieIsToldToRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens, sign := signer(t)
		cookie := "weir_token=" + sign(time.Hour, "/live/")
		r := newTierOfEdges(t, 2, Options{Tokens: tokens})
		r.load(95, "e1")
		const site = "http://e2.example.com"
		r.tables["e1"].Others[0].Sites = []string{site}
		start := func(name, value string) string {
			g := ask(t, r.fleet["e1"], requestTo("e1.example.com", matchPath, "Cookie", cookie, name, value))
			return strings.TrimPrefix(g.Get("Location"), site)
		}
		follow := func(target string, pairs ...string) []any {
			g := ask(t, r.fleet["e2"], requestTo("e2.example.com", target, pairs...))
			return []any{g.Status, g.Get("Retry-After") != "", g.Get(web.AllowOrigin), g.Get("Access-Control-Allow-Credentials")}
		}
		script, video := start("Origin", shopOrigin), start("Sec-Fetch-Mode", "no-cors")
		want(t, "a script", follow(script, "Origin", "null"), "[503 true null true]")
		want(t, "a video element", follow(video), "[503 true * ]")
		want(t, "with a cookie for the domain", follow(video, "Cookie", cookie), "[200 false * ]")
		preflight := requestTo("e2.example.com", script, "Origin", "null")
		preflight.Method = "OPTIONS"
		want(t, "a preflight", ask(t, r.fleet["e2"], preflight).Status, 204)

		for range recentStarts {
			start("Origin", shopOrigin)
		}
		want(t, "others have room for them", r.fleet["e1"].shared.quality.RoomElsewhere(70), false)
		r.tables["e1"].Others[0].Legacy = true
		want(t, "an edge of 1.0.0", start("Sec-Fetch-Mode", "no-cors"), "")
		time.Sleep(time.Minute)
		want(t, "a reload after logging out", follow(video), "[403 false * ]")
	})
}

// A guest would play there, so a cookie that stays behind is no reason for a 503.
func TestAVideoElementNeedsNoCookieThatHasNotAdmittedIt(t *testing.T) {
	var q parsedRequest
	q.Carrier = token.Cookie
	want(t, "a video element", pageOf(requestTo("e1", matchPath, "Cookie", "weir_token=old"), &q).Cookie, "")
	want(t, "a script", pageOf(requestTo("e1", matchPath, "Cookie", "weir_token=old", "Origin", shopOrigin), &q).Cookie, "old")
}

// The other edge would respond with "*", which a browser refuses for a request with credentials.
func TestAPageWithOtherCookiesStays(t *testing.T) {
	r := newTierOfEdges(t, 2, Options{})
	r.load(60, "e1")
	want(t, "with them", r.start(matchPath, "Origin", shopOrigin, "Cookie", "a=b"), "e1 200")
	want(t, "without", r.start(matchPath, "Origin", shopOrigin), "e1 e2 200")
	want(t, "on the edge's own host", r.start(matchPath, "Origin", "http://e1", "Cookie", "a=b"), "e1 e2 200")
}

func TestASignedURLGoesOnlyWhereItIsValid(t *testing.T) {
	tokens, _, sign := signerOf(t)
	r := newTierOfEdges(t, 3, Options{Tokens: tokens})
	r.load(60, "e1")
	f := func(hosts, way string) {
		t.Helper()
		signed := sign(token.Claims{Expires: time.Now().Add(time.Hour), Signed: token.Signed{Container: "regex:http://" + hosts + `/live/.*\.m3u8`}})
		for range recentStarts {
			want(t, "in the query", r.start(matchPath+"?URISigningPackage="+signed), way)
			want(t, "in the path", r.start("/live/news;URISigningPackage="+signed+"/index.m3u8"), way)
		}
	}
	f("e[13]", "e1 e3 200")
	f("e1", "e1 200")
	want(t, "others have room for them", r.fleet["e1"].shared.quality.RoomElsewhere(70), false)
}

func TestAViewerOnIPv6TriesIPv4RatherThanBeingRefused(t *testing.T) {
	tokens, _, sign := signerOf(t)
	f := func(other reach.Target, load, status int, bound ...netip.Prefix) {
		t.Helper()
		r := newTierOfEdges(t, 1, Options{Tokens: tokens})
		other.Name, other.Sites = "e2", []string{"http://192.0.2.2"}
		r.tables["e1"].Others = []reach.Target{other}
		r.load(load, "e1")
		req := requestTo("e1", "/t/"+sign(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Networks: bound})+matchPath)
		req.Remote = netip.MustParseAddrPort("[2001:db8::7]:1")
		want(t, "status", ask(t, r, req).Status, status)
	}
	address := netip.MustParseAddr("192.0.2.2")
	for _, other := range []reach.Target{{Guess: address}, {Given: address}} {
		f(other, 60, 200)
		f(other, 95, 302)
		f(other, 95, 503, netip.MustParsePrefix("2001:db8::/64"))
	}
}
