package edge

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/edge/internal/playlistio"
	"weir/edge/internal/visits"
	"weir/internal/protocol/streams"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/token"
)

// listAt returns the catalogue's list with site before each path and query behind it.
func listAt(site, query string, news, bunny bool) string {
	text := `#EXTM3U url-tvg="@/guide.xml?" x-tvg-url="@/guide.xml?"` + "\n"
	if news {
		text += `#EXTINF:-1 tvg-id="news" tvg-logo="http://origin:80800/a.png" catchup-source="@/live/news/~{utc}-{utcend}/index.m3u8?",News` +
			"\n@/live/news/index.m3u8?\n"
	}
	if bunny {
		text += `#EXTINF:597 tvg-logo="@/vod/bunny/poster.jpg?" media="true",Bunny` + "\n@/vod/bunny/index.m3u8?\n"
	}
	return strings.NewReplacer("@", site, "?", query, "~", "@").Replace(text)
}

const catalogBase = "http://origin:8080"

// catalogOrigin answers as weir's origin does, with that list.
func catalogOrigin(list string) *fake {
	return &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
		text, mark, kind := "text of "+req.Path, "1", "application/json"
		if req.Path == "/playlist.m3u" {
			text, mark, kind = list, catalogBase, "audio/x-mpegurl; charset=utf-8"
		}
		resp := web.NewResponse(200, web.String(text), "Content-Type", kind, "Weir-Catalog", mark, "Vary", "Accept-Encoding", "ETag", `"1"`,
			"Cache-Control", "max-age=10, stale-if-error=604800")
		if web.AcceptsGzip(&req.Header) {
			var b bytes.Buffer
			z := gzip.NewWriter(&b)
			_, _ = z.Write([]byte(text))
			_ = z.Close()
			resp.Body = web.Bytes(b.Bytes())
			resp.Header.Set("Content-Encoding", "gzip")
		}
		return resp, nil
	}}
}

// textOf returns the text of an answer, whether it is compressed or not.
func (g got) textOf(t *testing.T) string {
	t.Helper()
	if g.Get("Content-Encoding") != "gzip" {
		return g.text
	}
	text, err := playlistio.Gunzip([]byte(g.text), 64<<20)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var catalogPaths = []string{"/catalog.json", "/catalog/2.json", "/catalog/tags/news/1.json", "/guide.xml", "/playlist.m3u", "/vod/bunny/poster.jpg"}

// All viewers share one copy, whatever their token, host and coding, and still have it hours after the origin has died.
func TestBrowsingSurvivesADeadOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		origin := catalogOrigin(listAt(catalogBase, "", true, true))
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, origin)
		browse := func(host string, pairs ...string) {
			t.Helper()
			prefix := "/t/" + sign(time.Hour, "/live/news/", "/catalog.json", "/catalog/", "/guide.xml", "/vod/bunny/poster.jpg")
			for _, path := range catalogPaths {
				req := newRequest("GET", prefix+path, pairs...)
				req.Host = host
				text := "text of " + path
				if path == "/playlist.m3u" {
					text = listAt("http://"+host+prefix, "", true, false)
				}
				if g := ask(t, e, req); g.Status != 200 || g.textOf(t) != text || len(pairs) == 0 && g.text != text {
					t.Errorf("%s: %d %q", path, g.Status, g.text)
				}
			}
		}
		browse("a.example", "Accept-Encoding", "gzip")
		browse("b.example:8090")
		want(t, "requests to the origin", origin.count(), len(catalogPaths))
		want(t, "lists taken for HLS", counted(e, "weir_edge_playlists_total"), 0)
		origin.answer = unreachable
		time.Sleep(20 * time.Hour)
		browse("[2001:db8::1]:8090")
		browse("a.example", "Accept-Encoding", "gzip")
	})
}

// An app plays what its list names, with no more than the list's URLs.
func TestTheListHasTheViewersTokenInEachURL(t *testing.T) {
	src, _, sign := signerOf(t)
	hour := time.Now().Add(time.Hour)
	all := sign(token.Claims{Expires: hour, Paths: []string{"/"}, Most: token.Quality{Height: 720}})
	films := sign(token.Claims{Expires: hour, Paths: []string{"/vod/"}, Until: time.Now().Add(-time.Hour)})
	cdn := sign(token.Claims{Expires: hour, Signed: token.Signed{Container: "regex:http://edge/live/.*"}})
	none := sign(token.Claims{Expires: hour, Paths: []string{"/live/new"}})
	for _, queryAll := range []bool{false, true} {
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src, QueryAll: queryAll}, catalogOrigin(listAt(catalogBase, "", true, true)))
		f := func(text, target string, pairs ...string) {
			t.Helper()
			g := get(t, e, target, pairs...)
			if g.Status != 200 || g.textOf(t) != text || g.Get("Cache-Control") != "private, no-cache" || g.Get("ETag") == "" || g.Get("ETag") == `"1"` {
				t.Errorf("%d %v\n%s\nwant\n%s", g.Status, flat(g), g.textOf(t), text)
			}
		}
		inPath := listAt("http://edge/t/"+all, "", true, true)
		f(inPath, "/t/"+all+"/playlist.m3u")
		f(inPath, "/playlist.m3u", "Authorization", "Bearer "+all, "Accept-Encoding", "gzip")
		f(inPath, "/playlist.m3u?token=old", "Cookie", "weir_token="+all)
		f(inPath, "/t/"+all+"/playlist.m3u", "X-Forwarded-Host", "other.example", "X-Forwarded-Proto", "https") // of no trusted proxy
		f(listAt("http://edge", "?token="+all, true, true), "/playlist.m3u?token="+all)
		f(listAt("http://edge", "", true, true), "/playlist.m3u", "Cookie", "weir_token="+all, "Sec-Fetch-Dest", "empty")
		f(listAt("http://edge", "", true, true), "/playlist.m3u", "Cookie", "weir_token="+all, "Referer", "http://edge/")
		f(listAt("http://edge", "", false, true), "/playlist.m3u", "Cookie", "weir_token="+films, "Sec-Fetch-Dest", "empty")
		f(listAt("http://edge/t/"+films, "", false, true), "/t/"+films+"/playlist.m3u")
		f(listAt("http://edge/t/"+none, "", false, false), "/t/"+none+"/playlist.m3u")
		f(listAt("http://edge", "?URISigningPackage="+cdn, true, false), "/playlist.m3u?URISigningPackage="+cdn)
		f(listAt("http://edge/t/"+cdn, "", true, false), "/playlist.m3u;URISigningPackage="+cdn)
		want(t, "status of HEAD", ask(t, e, newRequest("HEAD", "/t/"+none+"/playlist.m3u")).Status, 200)
		want(t, "status of a channel", get(t, e, "/t/"+none+"/live/news/index.m3u8").Status, 403)
		for _, path := range catalogPaths {
			want(t, path+" without a token", get(t, e, path).Status, 403)
			want(t, path+" with an expired one", get(t, e, path+"?token="+sign(token.Claims{Expires: time.Now().Add(-time.Hour), Paths: []string{"/"}})).Status, 403)
		}
	}
}

// The host of one viewer is in no list of another, and cannot add lines or attributes.
func TestTheListNamesTheHostThatWasAsked(t *testing.T) {
	e := newEdge(t, Options{}, catalogOrigin(listAt(catalogBase, "", true, true)))
	f := func(host string, tls bool, site string) {
		t.Helper()
		req := newRequest("GET", "/playlist.m3u")
		req.Host, req.TLS = host, tls
		g := ask(t, e, req)
		if site == "" && g.Status != 400 || site != "" && (g.text != listAt(site, "", true, true) || g.Get("Cache-Control") != "private, no-cache") {
			t.Errorf("%q: %d %s", host, g.Status, g.text)
		}
	}
	f("one.example", false, "http://one.example")
	f("two.example:8443", true, "https://two.example:8443")
	proxied := newEdge(t, Options{Clients: limit.New(limit.Rules{Proxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}})}, catalogOrigin(listAt(catalogBase, "", true, true)))
	want(t, "behind a proxy", get(t, proxied, "/playlist.m3u", "X-Forwarded-Host", "tv.example, inner", "X-Forwarded-Proto", "https").text,
		listAt("https://tv.example", "", true, true))
	for _, host := range []string{"", `a" x="`, "a/b", "a b", "a@b", "a,b", "a|b", strings.Repeat("a", 300)} {
		f(host, false, "")
	}
}

// An app that has the list or the cues gets 304 until they change, and never on the strength of another viewer's tag.
func TestPrivateCopiesAreRevalidated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		origin := catalogOrigin(listAt(catalogBase, "", true, true))
		e := newEdge(t, Options{Tokens: src}, origin)
		ann, bob := "?token="+sign(time.Hour, "/"), "?token="+sign(2*time.Hour, "/")
		for _, path := range []string{"/playlist.m3u", "/vod/bunny/thumbnails.vtt"} {
			var tags []string
			for _, coding := range []string{"gzip", "identity"} {
				head := ask(t, e, newRequest("HEAD", path+ann, "Accept-Encoding", coding))
				tag := head.Get("ETag")
				tags = append(tags, tag)
				want(t, "status of HEAD", head.Status, 200)
				want(t, "status with the tag", get(t, e, path+ann, "Accept-Encoding", coding, "If-None-Match", tag).Status, 304)
				want(t, "status for another viewer", get(t, e, path+bob, "Accept-Encoding", coding, "If-None-Match", tag).Status, 200)
				want(t, "tag of GET", get(t, e, path+ann, "Accept-Encoding", coding).Get("ETag"), tag)
			}
			want(t, "both codings have one tag", tags[0] == tags[1], false)
		}
		tag := get(t, e, "/playlist.m3u"+ann).Get("ETag")
		origin.answer = catalogOrigin(listAt(catalogBase, "", true, false)).answer
		time.Sleep(time.Minute)
		want(t, "the changed list", get(t, e, "/playlist.m3u"+ann, "If-None-Match", tag).text, listAt("http://edge", ann, true, false))
	})
}

func filmsAt(site string, n int) string {
	var b strings.Builder
	b.WriteString("#EXTM3U\n")
	for i := range n {
		fmt.Fprintf(&b, "#EXTINF:1 tvg-logo=\"%s/vod/f%d/poster.jpg\",F\n%[1]s/vod/f%[2]d/index.m3u8\n", site, i)
	}
	return b.String()
}

// BenchmarkList requests one viewer's list of 10,000 films again and again.
func BenchmarkList(b *testing.B) {
	src, sign := signer(b)
	e, path := newEdge(b, Options{Tokens: src}, catalogOrigin(filmsAt(catalogBase, 10_000))), "/t/"+sign(time.Hour, "/vod/")+"/playlist.m3u"
	b.ReportAllocs()
	for b.Loop() {
		if g := get(b, e, path, "Accept-Encoding", "gzip"); g.Status != 200 {
			b.Fatal(g.text)
		}
	}
}

// A list of many films is whole, with and without gzip.
func TestALongListIsRewrittenWhole(t *testing.T) {
	src, sign := signer(t)
	e := newEdge(t, Options{Tokens: src}, catalogOrigin(filmsAt(catalogBase, 2000)))
	prefix := "/t/" + sign(time.Hour, "/vod/")
	text := filmsAt("http://edge"+prefix, 2000)
	if g := get(t, e, prefix+"/playlist.m3u"); g.text != text {
		t.Errorf("%d: %d bytes, want %d", g.Status, len(g.text), len(text))
	}
	if g := get(t, e, prefix+"/playlist.m3u", "Accept-Encoding", "gzip"); g.textOf(t) != text || len(g.text) > len(text)/10 {
		t.Errorf("%d: %d bytes for %d", g.Status, len(g.text), len(text))
	}
}

// What another origin has under the catalogue's paths stays closed to tokens for other paths, and is not rewritten.
func TestOnlyWeirsCatalogueIsOpenToEveryToken(t *testing.T) {
	src, sign := signer(t)
	other, all := "/t/"+sign(time.Hour, "/live/news/"), "/t/"+sign(time.Hour, "/")
	for _, queryAll := range []bool{false, true} {
		e := newEdge(t, Options{Tokens: src, QueryAll: queryAll}, &fake{answer: answering(200, mediaPlaylist, "Cache-Control", "max-age=60", "ETag", `"1"`)})
		for _, path := range catalogPaths {
			for _, req := range []*web.Request{newRequest("HEAD", other+path), newRequest("GET", other+path), newRequest("GET", other+path),
				newRequest("GET", other+path, "If-Match", `"1"`), newRequest("GET", other+path, "If-None-Match", `"1"`)} {
				want(t, req.Method+" "+path, ask(t, e, req).Status, 403)
			}
			want(t, path, get(t, e, all+path).text, mediaPlaylist)
		}
	}
}

type refusingKeeper struct{ asked atomic.Int32 }

func (*refusingKeeper) Knows(*visits.Visit) (visits.State, error) { return visits.Begins, nil }

func (d *refusingKeeper) Begins(context.Context, visits.Visit) error {
	d.asked.Add(1)
	return errors.New("closed")
}

// An app that loads its list and posters has not begun to watch.
func TestBrowsingIsNoSession(t *testing.T) {
	src, _, sign := signerOf(t)
	prefix := "/t/" + sign(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Subject: "ann", Streams: 1})
	keeper, counted := new(refusingKeeper), streams.NewByAddress(10)
	e := newEdge(t, Options{Tokens: src, Doorkeeper: keeper}, catalogOrigin("#EXTM3U\n"))
	limited := newEdge(t, Options{Tokens: src, Streams: counted}, catalogOrigin("#EXTM3U\n"))
	for _, path := range catalogPaths {
		want(t, path, get(t, e, prefix+path).Status, 200)
		want(t, path, get(t, limited, prefix+path).Status, 200)
	}
	want(t, "streams", counted.Len(), 0)
	get(t, limited, prefix+"/vod/bunny/index.m3u8")
	want(t, "streams with a film", counted.Len(), 1)
	want(t, "status of a film", get(t, e, prefix+"/vod/bunny/index.m3u8").Status, 403)
	want(t, "sessions", keeper.asked.Load(), 1)

	foreign := newEdge(t, Options{Doorkeeper: keeper}, &fake{answer: media})
	for _, path := range catalogPaths {
		want(t, "another origin's "+path, get(t, foreign, path).Status, 403)
	}
}

// A token that is renewed while its viewer watches does not live on by browsing.
func TestBrowsingRenewsNoToken(t *testing.T) {
	src, key, sign := signerOf(t)
	e := newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }}, catalogOrigin("#EXTM3U\n"))
	query := "?URISigningPackage=" + sign(token.Claims{Expires: time.Now().Add(time.Minute),
		Signed: token.Signed{Container: "regex:http://edge/live/.*", Renew: time.Hour, Transport: 1}})
	for path, renews := range map[string]bool{"/playlist.m3u": false, "/live/news/hd/1.m4s": true} {
		if g := get(t, e, path+query); g.Status != 200 || (g.Get("Set-Cookie") != "") != renews {
			t.Errorf("%s: %d, Set-Cookie %q", path, g.Status, g.Get("Set-Cookie"))
		}
	}
}

// A token for one evening opens no other, however the times are written.
func TestUnixSpansKeepToTheTokensTimes(t *testing.T) {
	src, _, sign := signerOf(t)
	prefix := "/t/" + sign(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, From: time.Unix(1767384000, 0), Until: time.Unix(1767387600, 0)})
	e := newEdge(t, Options{Tokens: src}, &fake{answer: media})
	for span, status := range map[string]int{"1767384000-1767387600": 200, "1767383999-1767387600": 403, "1767384000-1767387601": 403, "1767384000": 403,
		"1767384000000-1767387600000": 403} {
		want(t, span, get(t, e, prefix+"/live/news/@"+span+"/hd/index.m3u8").Status, status)
	}
}

// A player with its token in the query gets chapters and the thumbnails of the time bar, and no better rendition than the
// token is for.
func TestAFilmPassesWithATokenInTheQuery(t *testing.T) {
	const dir = "/vod/bunny/0123456789abcdef/"
	const cues = "WEBVTT\n\n1.a\n00:00.000 --> 00:10.000\nthumbnails/1.jpg%s#xywh=0,0,160,90\n\n00:10.000 --> 00:20.000\nhttps://other.example/2.jpg\n"
	src, _, sign := signerOf(t)
	query := "?token=" + sign(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/vod/bunny/"}, Most: token.Quality{Height: 720}})
	s := newStudio()
	s.put(dir+"index.m3u8", cappedLadder+"#EXT-X-SESSION-DATA:DATA-ID=\"com.apple.hls.chapters\",URI=\"chapters.json\"\n", "Cache-Control", "max-age=60")
	s.put(dir+"thumbnails.vtt", fmt.Sprintf(cues, ""), "Cache-Control", "max-age=60")
	for _, file := range []string{"chapters.json", "thumbnails/1.jpg", "hd/1.m4s", "sd/1.m4s"} {
		s.put(dir+file, file, "Cache-Control", "max-age=60")
	}
	e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, s)
	want(t, "status of a better rendition", get(t, e, dir+"hd/1.m4s"+query).Status, 403)
	for _, file := range []string{"chapters.json", "thumbnails/1.jpg", "sd/1.m4s"} {
		want(t, file, get(t, e, dir+file+query).text, file)
	}
	if g := get(t, e, dir+"index.m3u8"+query); !strings.Contains(g.text, `URI="chapters.json`+query+`"`) {
		t.Errorf("%d %s", g.Status, g.text)
	}
	want(t, "cues", get(t, e, dir+"thumbnails.vtt"+query, "Accept-Encoding", "gzip").textOf(t), fmt.Sprintf(cues, query))
	want(t, "cues for a token in the path", get(t, e, "/t/"+query[len("?token="):]+dir+"thumbnails.vtt").text, fmt.Sprintf(cues, ""))
}
