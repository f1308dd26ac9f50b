package edge

import (
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/placement"
	"weir/edge/reach"
	"weir/internal/protocol/subscriber"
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
			f(malformed, "", func(req *web.Request) { req.Query = signedOriginPrefix + malformed })
		}
		time.Sleep(time.Minute)
		f("too late", "", func(*web.Request) {})
	})
}

// A browser has a page, and follows redirects. It sends its cookie to e1, and to e2 if that is for the whole domain.
type browser struct {
	r       *tierOfEdges
	origin  string
	cookies map[string]string // by host
}

// fetch requests a URL with credentials, and returns the last URL and the response, which the page has to be able to read.
func (b browser) fetch(address string) (*url.URL, got) {
	b.r.t.Helper()
	for origin := b.origin; ; {
		u, _ := url.Parse(address)
		req := requestTo(u.Host, u.RequestURI(), "Sec-Fetch-Mode", "cors")
		if cookie := b.cookies[u.Host]; cookie != "" {
			req.Header.Add("Cookie", cookie)
		}
		isCORS := origin != "http://"+u.Host
		if isCORS {
			req.Header.Add("Origin", origin)
		}
		g := ask(b.r.t, b.r, req)
		if isCORS && (g.Get(web.AllowOrigin) != origin || g.Get("Access-Control-Allow-Credentials") != "true") {
			b.r.t.Errorf("%s may not read %s: %v", origin, address, g.Flatten())
		}
		if g.Status != http.StatusFound {
			return u, g
		}
		address = g.Get("Location")
		if isCORS {
			origin = "null"
		}
	}
}

// play follows the first URI of each playlist down to a segment, and returns who responded to the last request, and how.
func (b browser) play(path string) string {
	b.r.t.Helper()
	u, g := b.fetch("http://e1" + path)
	for g.Status == http.StatusOK && strings.HasSuffix(u.Path, ".m3u8") {
		next, _ := u.Parse(regexp.MustCompile(`(?m)^[^#\n].*`).FindString(g.text))
		u, g = b.fetch(next.String())
	}
	return fmt.Sprint(u.Host, " ", g.Status)
}

func newTierWithSegments(t *testing.T, n int, o Options) *tierOfEdges {
	r := newTierOfEdges(t, n, o)
	r.origin.put(matchPath, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000\nhi/index.m3u8\n")
	r.origin.put("/live/news/hi/index.m3u8", "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n1.ts\n")
	r.origin.put("/live/news/hi/1.ts", "segment")
	return r
}

func TestAPageWithACookieIsHandedOnRatherThanRefused(t *testing.T) {
	tokens, sign := signer(t)
	cookie := "weir_token=" + sign(time.Hour, "/live/")
	for _, listed := range [][]string{nil, {shopOrigin, "http://e1"}} {
		for _, origin := range []string{shopOrigin, "http://e1"} {
			for _, cookies := range []map[string]string{{"e1": cookie}, {"e1": cookie, "e2": cookie}} {
				b := browser{newTierWithSegments(t, 2, Options{Tokens: tokens, CORSOrigins: listed}), origin, cookies}
				b.r.load(60, "e1")
				want(t, "there is room", b.play(matchPath), "e1 200")
				b.r.load(95, "e1")
				want(t, "there is none", b.play(matchPath), "e2 200")
			}
		}
	}
}

func TestAPageWithOtherCookiesIsHandedOnRatherThanRefused(t *testing.T) {
	register := newRegister(t)
	link := register.put(subscriber.Subscriber{Name: "ann"})[0]
	tokens, sign := signer(t)
	good := sign(time.Hour, "/live/")
	f := func(o Options, path string) {
		t.Helper()
		play := func(full ...string) string {
			r := newTierWithSegments(t, 3, o)
			r.tables["e1"].Others = r.tables["e1"].Others[:1]
			r.load(95, full...)
			return browser{r, shopOrigin, map[string]string{"e1": "a=b", "e2": "a=b"}}.play(path)
		}
		want(t, path, play("e1"), "e2 200")
		want(t, "a second hop", play("e1", "e2"), "e3 200")
	}
	f(Options{}, matchPath)
	f(Options{Tokens: tokens}, "/t/"+good+matchPath)
	f(Options{Tokens: tokens}, matchPath+"?token="+good)
	f(Options{Subscribers: register.Copy}, link+matchPath)
}

func TestASteeredMPDKeepsTheMark(t *testing.T) {
	tokens, sign := signer(t)
	prefix, s := "/t/~"+sign(time.Hour, "/live/"), newStudio()
	s.air(10)
	f := launch(t, threeEdges()[:2], Options{Tokens: tokens}, s)
	base := "http://e1.example:8090" + prefix + "/live/news/"
	g := ask(t, f, requestTo("e1.example:8090", prefix+newsMPD, "Origin", "null"))
	want(t, "the MPD", []any{g.Get(web.AllowOrigin), strings.Contains(g.text, base+"</BaseURL>")}, "[null true]")
	for _, name := range []string{"hd/1-10.m4s", placement.SteeringName + "?dash=1"} {
		g = ask(t, f, requestTo("e2.example:8090", prefix+"/live/news/"+name, "Origin", shopOrigin))
		want(t, name, []any{g.Status, g.Get(web.AllowOrigin)}, "[200 "+shopOrigin+"]")
	}
}

func TestACookiesTokenMovesOnlyForPagesThatMayReadWithIt(t *testing.T) {
	tokens, sign := signer(t)
	cookie := "weir_token=" + sign(time.Hour, "/live/")
	f := func(o Options, way string, pairs ...string) {
		t.Helper()
		o.Tokens = tokens
		r := newTierOfEdges(t, 2, o)
		r.load(95, "e1")
		want(t, "way", r.start(matchPath, append(pairs, "Cookie", cookie)...), way)
	}
	const site, mode, hostile = "Sec-Fetch-Site", "Sec-Fetch-Mode", "https://hostile.example"
	listed := Options{CORSOrigins: []string{shopOrigin}}
	f(Options{}, "e1 e2 200", mode, "no-cors", site, "same-site")
	f(listed, "e1 e2 200", mode, "no-cors", site, "cross-site", "Referer", shopOrigin+"/")
	f(listed, "e1 e2 200", "Origin", shopOrigin, site, "cross-site")
	f(Options{QueryAll: true}, "e1 e2 200", mode, "cors", site, "same-origin")
	for _, o := range []Options{{}, listed} {
		f(o, "e1 503", "Origin", hostile, site, "cross-site")
		f(o, "e1 503", "Origin", "null")
		f(o, "e1 503", mode, "no-cors", site, "cross-site", "Referer", hostile+"/")
		f(o, "e1 503", mode, "navigate", site, "cross-site")
	}
	f(listed, "e1 503", "Origin", "https://blog.example.com", site, "same-site")
	f(Options{QueryAll: true}, "e1 503", "Origin", shopOrigin, site, "same-site")
}

// Any page can add the mark to a URL, or use a signed origin that was made for the viewer's address.
func TestAHostilePageReadsNothingByTheViewersCookie(t *testing.T) {
	tokens, sign := signer(t)
	good := sign(time.Hour, "/live/")
	r := newTierOfEdges(t, 2, Options{Tokens: tokens})
	f := func(target, origin, response string) {
		t.Helper()
		g := ask(t, r, requestTo("e2", target, "Origin", origin, "Sec-Fetch-Site", "cross-site", "Cookie", "weir_token="+good))
		want(t, target, fmt.Sprint(g.Status, " ", g.Get(web.AllowOrigin)), response)
	}
	f("/t/~"+matchPath, "null", "403 null")
	f("/t/~old"+matchPath, "https://hostile.example", "403 https://hostile.example")
	f("/t/"+good+matchPath, "null", "200 *")

	r = newTierOfEdges(t, 2, Options{Tokens: tokens, CORSOrigins: []string{shopOrigin}})
	f("/t/~"+good+matchPath, "null", "200 ")
	r.load(95, "e1")
	location := ask(t, r, requestTo("e1", matchPath, "Origin", shopOrigin, "Cookie", "weir_token="+good)).Get("Location")
	f(strings.Replace(strings.TrimPrefix(location, "http://e2"), good, "old", 1), "null", "403 null")
}

func TestAPageWithOtherCookiesStaysWhileThereIsRoom(t *testing.T) {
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
	want(t, "others have room for them", r.fleet["e1"].shared.placement.Governor.RoomElsewhere(70), false)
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

// A proxy may admit viewers by its own cookie. A page of another site must not read what that opens.
func TestTheCORSMarkHasNoEffectBehindAProxy(t *testing.T) {
	r := newTierOfEdges(t, 1, Options{})
	f := func(allowed string, header ...string) {
		t.Helper()
		header = append(header, "Origin", "https://other.example", "Sec-Fetch-Site", "cross-site", "Cookie", "proxy=1")
		want(t, "allowed origin", ask(t, r, requestTo("e1", "/t/~"+matchPath, header...)).Get(web.AllowOrigin), allowed)
	}
	f("https://other.example")
	f("*", "X-Forwarded-For", "192.0.2.1")
}
