package edge

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/access"
	"weir/edge/internal/playlistio"
	"weir/token"
)

// One valid token is enough, whatever other tokens a request has: in the URL that the player began with,
// or in the cookie of another page. Only the valid one counts, and is added to playlists.
func TestOneValidTokenOfSeveralIsEnough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		const text = "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXTINF:4,\n1.ts\n"
		e := newEdge(t, Options{Tokens: src}, &fake{answer: answering(200, text, "Content-Type", "application/vnd.apple.mpegurl", "Cache-Control", "max-age=60")})
		old, other := sign(time.Second, "/live/news"), sign(time.Hour, "/live/sport")
		good, later := sign(time.Hour, "/live/news"), sign(2*time.Hour, "/live/news")
		time.Sleep(time.Second)
		f := func(want string, target string, pairs ...string) {
			t.Helper()
			g := get(t, e, target, pairs...)
			text := []byte(g.text)
			if g.Get("Content-Encoding") == "gzip" {
				text, _ = playlistio.Gunzip(text, 1<<10)
			}
			if g.Status != 200 || !strings.Contains(string(text), "\n1.ts"+want+"\n") {
				t.Errorf("%s %q: %d %q", target, pairs, g.Status, text)
			}
		}
		const path = "/live/news/i.m3u8"
		f("", path+"?token="+old, "Cookie", "weir_token="+good)
		f("", path+"?token=", "Cookie", "weir_token="+good)
		f("", path+"?token=mine", "Authorization", "Bearer "+good)
		f("", "/t/"+old+path, "Cookie", "weir_token="+good)
		f("", "/t/"+other+path, "Cookie", "weir_token="+good)
		f("", path, "Cookie", "weir_token="+old+"; weir_token="+other+"; weir_token="+good)
		f("", path, "Cookie", "weir_token="+good, "Authorization", "Bearer "+other)
		f("?token="+good, path+"?token="+old+"&token="+good)
		f("?token="+good, "/t/"+old+path+"?token="+good, "Accept-Encoding", "gzip")
		f("?token="+good, path+"?token="+good+"&token="+later, "Cookie", "weir_token="+later) // the first good one
		// Each may cost a signature, so that there is an end.
		g := get(t, e, path, "Cookie", strings.Repeat("weir_token="+old+"; ", 8)+"weir_token="+good)
		if g.Status != 403 || !strings.HasPrefix(g.text, "token_expired:") {
			t.Errorf("%d %q", g.Status, g.text)
		}
	})
}

// An HLS variable takes the first token of the playlist's URL, whether or not that is the valid one.
func TestHLSVariableDoesNotPassOnAnOldToken(t *testing.T) {
	src, sign := signer(t)
	const text = "#EXTM3U\n#EXT-X-TARGETDURATION:4\n#EXTINF:4,\n1.ts\n"
	e := newEdge(t, Options{Tokens: src, QueryVariables: func() bool { return true }}, &fake{answer: answering(200, text, "Content-Type", "application/vnd.apple.mpegurl")})
	bad, good := "token="+sign(time.Hour, "/live/sport"), "token="+sign(time.Hour, "/live/news")
	f := func(query, want string) {
		t.Helper()
		if g := get(t, e, "/live/news/i.m3u8?"+query); g.Status != 200 || !strings.Contains(g.text, "\n1.ts?"+want+"\n") {
			t.Errorf("%s: %d %q", query, g.Status, g.text)
		}
	}
	f(good+"&"+bad, "token={$token}")
	f(bad+"&"+good, good)
}

// A token may expire between two checks of a request, as while the quality of a rendition is looked up.
// Then the next token decides, and inherits nothing from the first one.
func TestExpiredTokenDoesNotAffectTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, key, sign := signerOf(t)
		e := newEdge(t, Options{Tokens: src, RenewWith: func() token.Key { return key }}, &fake{answer: media})
		first := sign(token.Claims{Expires: time.Now().Add(time.Second),
			Signed: token.Signed{Container: "regex:http://edge/.*", Renew: time.Hour, Transport: 1}})
		next := sign(token.Claims{Expires: time.Now().Add(time.Minute), Paths: []string{"/"}})
		req := newRequest("GET", "/a.m4s?URISigningPackage="+first, "Host", "edge", "Cookie", "weir_token="+next)
		var q access.Request
		if err := e.router.defaultRoute.access.Parse(req, &q); err != nil {
			t.Fatal(err)
		}
		if err := e.router.defaultRoute.access.Authorize(req, &q); err != nil || q.Renewable == nil {
			t.Fatalf("%v, renewable %v", err, q.Renewable)
		}
		time.Sleep(time.Second)
		if err := e.router.defaultRoute.access.Authorize(req, &q); err != nil || q.Token != next || q.Renewable != nil || q.ThisHostOnly {
			t.Errorf("%v, renewable %v, here %v", err, q.Renewable, q.ThisHostOnly)
		}
	})
}

// Keys change while viewers watch: a token of a new key is accepted as soon as the key was fetched, also
// for cached objects.
func TestTokenWithUnknownKeyWaitsForNewKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old, sign := signer(t)
		var src *token.Source
		asked := 0
		src = token.NewSource(func(context.Context) bool {
			asked++
			time.Sleep(time.Second)
			src.Store(old.Load())
			return asked == 1
		})
		none, err := token.New(token.Options{})
		if err != nil {
			t.Fatal(err)
		}
		src.Store(none)
		e := newEdge(t, Options{Tokens: src}, &fake{answer: media})
		if _, ok := atOnce(e, newRequest("GET", "/t/"+sign(time.Hour, "/")+"/s.m4s")); ok {
			t.Error("answered before anybody looked for the key")
		}
		if g := get(t, e, "/t/"+sign(time.Hour, "/")+"/s.m4s"); g.Status != 200 || asked != 1 {
			t.Errorf("%d %q, asked %d times", g.Status, g.text, asked)
		}
		src.Store(none)
		if _, ok := atOnce(e, newRequest("GET", "/t/"+sign(time.Hour, "/")+"/s.m4s")); ok {
			t.Error("refused at once: the key may be found")
		}
		// It may stand behind one that never will be good, as a cookie beside a bookmark.
		asked = 0
		if g := get(t, e, "/s.m4s?token=old", "Cookie", "weir_token="+sign(time.Hour, "/")); g.Status != 200 || asked != 1 {
			t.Errorf("behind a bad one: %d %q, asked %d times", g.Status, g.text, asked)
		}
	})
}
