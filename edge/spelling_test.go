package edge

import (
	"context"
	"strings"
	"testing"
	"time"

	"weir/cache"
	"weir/edge/internal/peers"
	"weir/internal/transport/web"
)

// spelt is a viewer's request for a path as it stands in the request line.
func spelt(raw string) *web.Request {
	req := newRequest("GET", "")
	var err error
	if req.Path, req.Sent, err = web.ParsePath(raw); err != nil {
		panic(err)
	}
	return req
}

// echo answers with the path that it was sent.
func echo(_ context.Context, req *web.Request) (*web.Response, error) {
	sent := req.Sent
	if sent == "" {
		sent = web.EscapePath(req.Path)
	}
	return web.NewResponse(200, web.String(sent), "Cache-Control", "max-age=60"), nil
}

// An origin may distinguish "a%2Bb" from "a+b": viewers get the path that they requested. Spellings that
// RFC 3986 calls equivalent share a cache key.
func TestPathsReachTheOriginAsTheyWereSent(t *testing.T) {
	for _, all := range []bool{true, false} {
		origin := &fake{answer: echo}
		edges, _ := cluster(t, 3, owned("e2"), Options{QueryAll: all}, origin)
		for i, same := range [][]string{
			{"/a+b.ts"}, {"/a%2bb.ts", "/a%2Bb.ts"}, {"/a%20b.ts", "/%61%20b.ts"}, {"/a/b.ts"}, {"/a%2Fb.ts", "/a%2fb.ts"}, {"/a//b.ts"}, {"//a/b.ts"}, {"///a/b.ts"},
			{"/a;v=1.ts"}, {"/a%3Bv=1.ts"}, {"/a(1).ts"}, {"/a%281%29.ts"}, {"/%7Ea.ts", "/~a.ts"}, {"/%E9.ts"}, {"/x/../a/b.ts"}, {"/a|b.ts", "/a%7Cb.ts"},
		} {
			for _, raw := range append(same, same...) {
				for _, e := range edges {
					if g := ask(t, e, spelt(raw)); g.Status != 200 || g.text != same[0] {
						t.Errorf("all %v: %s: %d %q", all, raw, g.Status, g.text)
					}
				}
			}
			if n := origin.count(); n != i+1 {
				t.Fatalf("all %v: %s: %d requests, want %d", all, same, n, i+1)
			}
		}
	}
}

// The scope of a token is checked against one strict reading of the path. The origin gets the path as it
// was sent.
func TestAmbiguousPathsAreRefusedWithTokens(t *testing.T) {
	src, sign := signer(t)
	origin := &fake{answer: echo}
	e := newEdge(t, Options{Tokens: src}, origin)
	raw := sign(time.Hour, "/live/a+b/")
	f := func(path string, status int, want string) {
		t.Helper()
		for _, req := range []*web.Request{spelt("/t/" + raw + path), spelt(path)} {
			req.Query = ""
			if !strings.HasPrefix(req.Path, "/t/") {
				req.Query = "token=" + raw
			}
			if g := ask(t, e, req); g.Status != status || status == 200 && g.text != want {
				t.Errorf("%s: %d %q", path, g.Status, g.text)
			}
		}
	}
	f("/live/a%2Bb/s.ts", 200, "/live/a%2Bb/s.ts")
	f("/live/a+b/s.ts", 200, "/live/a+b/s.ts")
	f("/live/a%2bb/(1).ts", 200, "/live/a%2bb/(1).ts")
	f("/live/a%20b/s.ts", 403, "")
	before := origin.count()
	for _, path := range []string{"/live/a+b//s.ts", "/live/a+b/../c/s.ts", "/live/a+b/%2e%2e/c/s.ts", "/live/a+b/..%2Fc/s.ts", "/live/a+b%2Fs.ts", "/live/a+b/%5cs.ts", "/live/a+b/%E9.ts"} {
		f(path, 400, "")
	}
	if n := origin.count(); n != before {
		t.Errorf("the origin was asked %d times for what is refused", n-before)
	}
	if g := ask(t, e, spelt("/live/a+b/s.ts%3BURISigningPackage="+raw)); g.Status != 400 && g.Status != 403 {
		t.Errorf("a token behind an encoded semicolon: %d", g.Status)
	}
}

// What looks like a token is removed from the path also if there are no tokens. The rest must not leave
// the root of the origin.
func TestAPathWithoutItsTokenStaysBelowItsRoot(t *testing.T) {
	origin := &fake{answer: echo}
	e := newEdge(t, Options{}, origin)
	for _, path := range []string{"/t/a.b.c/../x.ts", "/t/a.b.c/..%2Fx.ts", "/t/a.b.c/live/../../x.ts"} {
		if g := ask(t, e, spelt(path)); g.Status != 400 || origin.count() > 0 {
			t.Errorf("%s: %d %q", path, g.Status, g.text)
		}
	}
	if g := ask(t, e, spelt("/t/a.b.c/live/%2bx.ts")); g.text != "/live/%2bx.ts" {
		t.Errorf("%d %q", g.Status, g.text)
	}
}

// A purge reaches an object in all its spellings.
func TestPurgesReachAllSpellings(t *testing.T) {
	origin := &fake{answer: echo}
	e := newEdge(t, Options{QueryAll: true}, origin)
	kept := []string{"/v/a+b.ts", "/v/a%2Bb.ts", "/v//a+b.ts", "/v%2Fa%2bb.ts", "/x/../v/a+b.ts"}
	f := func(scope cache.Scope, target string) {
		t.Helper()
		for _, raw := range append(kept, "/w/c.ts") {
			ask(t, e, spelt(raw))
		}
		before := origin.count()
		p, err := e.Locate(target)
		if err == nil {
			err = e.Purge(cache.Purge{Scope: scope, Value: peers.PurgeKey(p.Path, p.Query)})
		}
		if err != nil {
			t.Fatal(err)
		}
		for _, raw := range append(kept, "/w/c.ts") {
			ask(t, e, spelt(raw))
		}
		if n := origin.count() - before; n != len(kept) {
			t.Errorf("after a purge of %s the origin was asked for %d of %d", target, n, len(kept))
		}
	}
	f(cache.URL, "/v/a+b.ts")
	f(cache.URL, "/v/a%2Bb.ts")
	f(cache.URL, "https://tv.example/v%2Fa%2Bb.ts")
	f(cache.Prefix, "/v/")
}
