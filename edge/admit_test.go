package edge

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
	"weir/playlist"
	"weir/token"
)

func TestTK02ATokenTravelsInEveryCarrier(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		origin := &fake{answer: media}
		e := newEdge(t, Options{Tokens: src}, origin)
		f := func(target string, pairs ...string) {
			t.Helper()
			if g := get(t, e, target, pairs...); g.Status != 200 || g.text != "bytes of /live/news/s.m4s" {
				t.Errorf("%s: %d %q", target, g.Status, g.text)
			}
		}
		f("/t/" + sign(time.Hour, "/live/news") + "/live/news/s.m4s")
		f("/live/news/s.m4s?token=" + sign(time.Hour, "/live/"))
		f("/live/news/s.m4s?a=b&token=" + sign(time.Hour, "/live/") + "&c")
		f("/live/news/s.m4s", "Cookie", "x=y; weir_token="+sign(time.Hour, "/live/news/s.m4s"))
		f("/live/news/s.m4s", "Authorization", "Bearer "+sign(time.Hour, "/"))
		// Five viewers with five tokens: one object, asked for once.
		if origin.count() != 1 {
			t.Errorf("%d origin requests", origin.count())
		}
		for _, req := range origin.asked {
			if req.Path != "/live/news/s.m4s" || req.Query != "" || req.Header.Has("Cookie") || req.Header.Has("Authorization") {
				t.Errorf("the origin was asked %s?%s %v", req.Path, req.Query, req.Header)
			}
		}
	})
}

// Viewers who are refused learn why. They cause no origin request, and their token appears in no log.
func TestTK01WithoutAGoodTokenNothingHappens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		_, foreign := signer(t)
		origin := &fake{answer: media}
		var log bytes.Buffer
		e := newEdge(t, Options{Tokens: src, Log: slog.New(slog.NewTextHandler(&log, nil))}, origin)
		good := sign(time.Hour, "/live/news")
		get(t, e, "/t/"+good+"/live/news/s.m4s") // it is in the cache: that must not help
		dot := strings.LastIndexByte(good, '.')
		f := func(reason, target string, pairs ...string) {
			t.Helper()
			g := get(t, e, target, pairs...)
			if g.Status != 403 || !strings.HasPrefix(g.text, reason+":") || g.Get("Cache-Control") != "no-store" ||
				g.Get("Access-Control-Allow-Origin") != "*" || g.Get("Cache-Status") != "" {
				t.Errorf("%s: %d %q, want %s", target, g.Status, g.text, reason)
			}
			if strings.Contains(g.text, good[:20]) {
				t.Errorf("the answer shows the token: %q", g.text)
			}
		}
		f("token_missing", "/live/news/s.m4s")
		f("token_path", "/t/"+good+"/live/news10/s.m4s")
		f("token_path", "/t/"+good+"/live/other/s.m4s")
		f("token_path", "/t/"+good+"/live/new")
		f("token_malformed", "/t/"+good)                        // nothing behind it
		f("token_path", "/t/"+good+"/live/news/../other/s.m4s") // CleanPath refuses it at the wire already
		f("token_path", "/t/"+good+"//live/news/s.m4s")
		f("token_path", "/t/"+good+"/live/NEWS/s.m4s")
		f("token_signature", "/t/"+good[:dot+1]+strings.Repeat("A", len(good)-dot-1)+"/live/news/s.m4s")
		f("token_malformed", "/t/"+good[:dot+1]+"/live/news/s.m4s")
		f("token_malformed", "/t/"+good[:dot]+"/live/news/s.m4s")
		f("token_malformed", "/t/x/live/news/s.m4s")
		f("token_malformed", "/t/"+good+"/t/"+good+"/live/news/s.m4s")
		f("token_malformed", "/live/news/s.m4s?tok%65n="+good)
		f("token_malformed", "/live/news/s.m4s?token=")
		f("token_too_long", "/t/"+strings.Repeat("a", 5000)+"/live/news/s.m4s")
		f("token_malformed", "/live/news/s.m4s?tok%65n="+good, "Authorization", "Bearer "+good)
		f("token_malformed", "/live/news/s.m4s?token=x", "Authorization", "Bearer "+good+"x") // the first one says why
		f("token_path", "/live/news/s.m4s", "Cookie", "weir_token="+foreign(time.Hour, "/elsewhere"))
		if origin.count() != 1 {
			t.Errorf("%d origin requests", origin.count())
		}
		if strings.Contains(log.String(), good[dot:]) || strings.Contains(log.String(), good[:20]) {
			t.Errorf("the log shows a token: %s", log.String())
		}
		if !strings.Contains(log.String(), "token_missing") || !strings.Contains(log.String(), "path=/live/***.m4s") {
			t.Errorf("the log does not say what was refused: %s", log.String())
		}
	})
}

// Refusals are logged once a second for each reason, so that many viewers with invalid tokens do not
// fill a disk.
func TestRefusalsAreLoggedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _ := signer(t)
		var log bytes.Buffer
		e := newEdge(t, Options{Tokens: src, Log: slog.New(slog.NewTextHandler(&log, nil))}, &fake{answer: media})
		for range 1000 {
			get(t, e, "/s.m4s")
		}
		time.Sleep(time.Second)
		get(t, e, "/s.m4s")
		if lines := strings.Count(log.String(), "\n"); lines != 2 || !strings.Contains(log.String(), "suppressed=999") {
			t.Errorf("%d lines: %s", lines, log.String())
		}
	})
}

func TestInvalidTokenDoesNotJoinAFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(3 * time.Second)
			return media(ctx, req)
		}}
		e := newEdge(t, Options{Tokens: src}, origin)
		good, bad := sign(time.Hour, "/l"), sign(time.Hour, "/other")
		answers := crowd(e, 1000, func(i int) *web.Request {
			if i%2 == 0 {
				return newRequest("GET", "/t/"+bad+"/l/s.m4s")
			}
			return newRequest("GET", "/t/"+good+"/l/s.m4s")
		})
		for i, g := range answers {
			if want := []int{403, 200}[i%2]; g.Status != want {
				t.Fatalf("viewer %d: %d", i, g.Status)
			}
		}
		if origin.count() != 1 {
			t.Errorf("%d origin requests", origin.count())
		}
		start := time.Now()
		get(t, e, "/t/"+bad+"/l/new.m4s")
		if time.Since(start) != 0 || origin.count() != 1 {
			t.Error("a refusal waited, or asked the origin")
		}
	})
}

// The token is checked for each hit, and again after a wait.
func TestTK06ExpiryIsCheckedOnEveryRequestAndAfterAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		e := newEdge(t, Options{Tokens: src}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Query != "" {
				time.Sleep(10 * time.Second)
			}
			return media(ctx, req)
		}})
		tok := "/t/" + sign(5*time.Second, "/l")
		if g := get(t, e, tok+"/l/s.m4s"); g.Status != 200 {
			t.Fatalf("%d", g.Status)
		}
		waited := make(chan got)
		go func() { waited <- get(t, e, tok+"/l/i.m3u8?_HLS_msn=7") }()
		time.Sleep(5*time.Second - time.Nanosecond)
		if g := get(t, e, tok+"/l/s.m4s"); g.Status != 200 {
			t.Errorf("%d a moment before its end", g.Status)
		}
		time.Sleep(time.Nanosecond)
		if g := get(t, e, tok+"/l/s.m4s"); g.Status != 403 || !strings.HasPrefix(g.text, "token_expired") {
			t.Errorf("%d %q on a hit", g.Status, g.text)
		}
		if g := <-waited; g.Status != 403 || !strings.HasPrefix(g.text, "token_expired") {
			t.Errorf("%d %q after a wait", g.Status, g.text)
		}
	})
}

// A removed key refuses its viewers from then on, including those who wait.
func TestRemovedKeyInvalidatesItsTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		e := newEdge(t, Options{Tokens: src}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(time.Second)
			return media(ctx, req)
		}})
		tok := "/t/" + sign(time.Hour, "/l")
		waited := make(chan got)
		go func() { waited <- get(t, e, tok+"/l/s.m4s") }()
		synctest.Wait()
		key, err := token.ParseKey("k2", token.HS256, []byte("raw:another-secret-of-32-bytes-or-more"))
		if err != nil {
			t.Fatal(err)
		}
		v, err := token.New(token.Options{Keys: []token.Key{key}})
		if err != nil {
			t.Fatal(err)
		}
		src.Store(v)
		if g := <-waited; g.Status != 403 {
			t.Errorf("%d after a wait", g.Status)
		}
		if g := get(t, e, tok+"/l/s.m4s"); g.Status != 403 {
			t.Errorf("%d on a hit", g.Status)
		}
	})
}

func TestWithoutKeysTokensAreOptionalAndNotForwarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: media}
		e := newEdge(t, Options{Tokens: new(token.Source)}, origin)
		for _, target := range []string{"/l/s.m4s", "/t/whatever/l/s.m4s", "/l/s.m4s?token=x", "/l/s.m4s?token=x&token=y"} {
			if g := get(t, e, target); g.Status != 200 {
				t.Errorf("%s: %d", target, g.Status)
			}
		}
		if origin.count() != 1 {
			t.Errorf("%d origin requests", origin.count())
		}
	})
}

func TestQueryTokenIsAddedToPlaylistURIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		origin := &fake{answer: media}
		e := newEdge(t, Options{Tokens: src}, origin)
		a, b := sign(time.Hour, "/l"), sign(time.Hour, "/l")
		for _, tok := range []string{a, b} {
			g := gunzipped(t, e, "/l/i.m3u8?token="+tok)
			if coding := origin.last().Header.Get("Accept-Encoding"); tok == a && coding != "gzip" {
				t.Errorf("asked upstream for %s: another variant than for those with the token in the path", coding)
			}
			if plain := get(t, e, "/l/i.m3u8?token="+tok); plain.text != g.text || plain.Get("Content-Encoding") != "" {
				t.Errorf("%v %q", plain.Flatten(), plain.text)
			}
			if !strings.Contains(g.text, "\nseg1.m4s?token="+tok+"\n") || !strings.Contains(g.text, `URI="init.mp4?token=`+tok+`"`) {
				t.Errorf("%q", g.text)
			}
			if g.Get("Cache-Control") != "private, no-store" || g.Get("ETag") != "" {
				t.Errorf("an answer for one viewer: %v", g.Flatten())
			}
			if g := get(t, e, "/l/seg1.m4s?token="+tok); g.Status != 200 || g.Get("Cache-Control") != "private, max-age=3600, immutable" {
				t.Errorf("%d %v", g.Status, g.Flatten())
			}
		}
		// By prefix or cookie the text is the same for all, byte for byte.
		if g := get(t, e, "/t/"+a+"/l/i.m3u8"); g.text != mediaPlaylist || g.Get("ETag") != `"p1"` {
			t.Errorf("%q", g.text)
		}
		if g := get(t, e, "/l/i.m3u8?token="+a, "If-None-Match", `"p1"`); g.Status != 200 {
			t.Errorf("%d: the validator names another text", g.Status)
		}
		if n := origin.count(); n != 2 {
			t.Errorf("%d origin requests for two objects", n)
		}
	})
}

// With an HLS variable the playlist is the same for all viewers, so that their caches may store it.
func TestQueryTokenIsPassedOnByHLSVariable(t *testing.T) {
	src, sign := signer(t)
	on := true
	e := newEdge(t, Options{Tokens: src, QueryVariables: func() bool { return on }}, &fake{answer: media})
	a, b := get(t, e, "/l/i.m3u8?token="+sign(time.Hour, "/l")), get(t, e, "/l/i.m3u8?token="+sign(time.Hour, "/l"))
	if a.text != b.text || !strings.Contains(a.text, "#EXT-X-DEFINE:QUERYPARAM=\"token\"\n") || !strings.Contains(a.text, "\nseg1.m4s?token={$token}\n") {
		t.Errorf("%q, %q", a.text, b.text)
	}
	if tag := a.Get("ETag"); tag == "" || tag != b.Get("ETag") || tag == `"p1"` || strings.Contains(a.Get("Cache-Control"), "no-store") {
		t.Errorf("%v", a.Flatten())
	} else if g := get(t, e, "/l/i.m3u8?token="+sign(time.Hour, "/l"), "If-None-Match", tag); g.Status != 304 {
		t.Errorf("its validator: %d", g.Status)
	}
	on = false
	if g := get(t, e, "/l/i.m3u8?token="+sign(time.Hour, "/l")); strings.Contains(g.text, "DEFINE") {
		t.Errorf("%q", g.text)
	}
}

func TestUnexpectedlyCompressedPlaylistIsDecompressed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		e := newEdge(t, Options{Tokens: src}, &fake{answer: func(_ context.Context, req *web.Request) (*web.Response, error) {
			return web.NewResponse(200, web.Bytes(zipped(t, mediaPlaylist)), "Content-Type", "audio/mpegurl; charset=utf-8",
				"Content-Encoding", "gzip", "Cache-Control", "max-age=1"), nil
		}})
		tok := sign(time.Hour, "/l")
		if g := get(t, e, "/l/i?token="+tok); !strings.Contains(g.text, "seg1.m4s?token="+tok) || g.Get("Content-Encoding") != "" {
			t.Errorf("%d %q", g.Status, g.text)
		}
	})
}

// A token that is bound to an address is refused elsewhere, for cached and uncached objects. The address
// comes from a trusted proxy, and from no other.
func TestTokenBoundToAddressIsRefusedElsewhere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _ := signer(t)
		key, _ := token.ParseKey("k1", token.HS256, []byte("raw:0123456789abcdef0123456789abcdef"))
		networks, _ := token.ParseNetworks([]string{"192.0.2.0/24"})
		raw, err := token.Sign(key, token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/"}, Networks: networks})
		if err != nil {
			t.Fatal(err)
		}
		e := newEdge(t, Options{Tokens: src, Clients: limit.New(limit.Rules{Proxies: []netip.Prefix{netip.MustParsePrefix("203.0.113.9/32")}})}, &fake{answer: media})
		f := func(status int, remote, forwarded string) {
			t.Helper()
			for range 2 {
				req := newRequest("GET", "/t/"+raw+"/live/news/s.m4s", "X-Forwarded-For", forwarded)
				req.Remote = netip.MustParseAddrPort(remote)
				if g := ask(t, e, req); g.Status != status || status == 403 && !strings.HasPrefix(g.text, "token_address:") {
					t.Errorf("%s for %q: %d %q, want %d", remote, forwarded, g.Status, g.text, status)
				}
			}
		}
		f(403, "198.51.100.1:1", "")
		f(200, "192.0.2.7:1", "")
		f(403, "198.51.100.1:1", "192.0.2.7")
		f(200, "203.0.113.9:1", "192.0.2.7")
		f(403, "203.0.113.9:1", "198.51.100.1")
		f(403, "203.0.113.9:1", "")
	})
}

// A token for one match opens the channel during the match, and its recording afterwards, but no other
// playlist or segment of the channel.
func TestTokenLimitedToPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _ := signer(t)
		key, _ := token.ParseKey("k1", token.HS256, []byte("raw:0123456789abcdef0123456789abcdef"))
		begin := time.Now().Truncate(time.Second).Add(time.Hour)
		end := begin.Add(2 * time.Hour)
		raw, err := token.Sign(key, token.Claims{Expires: begin.Add(24 * time.Hour), Paths: []string{"/live/news/"}, From: begin, Until: end})
		if err != nil {
			t.Fatal(err)
		}
		aired := map[string]time.Time{"old": begin.Add(-time.Hour), "lead": begin.Add(-time.Minute), "last": end.Add(-time.Second), "next": end.Add(time.Second)}
		e := newEdge(t, Options{Tokens: src}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			resp, err := media(ctx, req)
			if at, ok := aired[strings.TrimSuffix(strings.TrimPrefix(req.Path, "/live/news/hd/"), ".m4s")]; ok {
				resp.Header.Set("Weir-Aired", fmt.Sprint(at.Unix()))
			}
			return resp, err
		}})
		f := func(status int, file string) {
			t.Helper()
			if g := get(t, e, "/t/"+raw+"/live/news/"+file); g.Status != status || status == 403 && !strings.HasPrefix(g.text, "token_time:") {
				t.Errorf("%v after its beginning, %s: %d %q, want %d", time.Since(begin), file, g.Status, g.text, status)
			}
		}
		at := func(from, to time.Time) string {
			return playlist.Span{Start: from.UTC(), End: to.UTC()}.String() + "/hd/index.m3u8"
		}
		const slot = "hd/slot-1-2-3.m4s" // mpv never reloads simple.mpd, and computes these names
		f(403, "index.m3u8")
		f(403, slot)
		f(403, "hd/lead.m4s")
		time.Sleep(time.Until(begin.Add(time.Hour)))
		f(200, "hd/lead.m4s")
		f(403, "hd/old.m4s")
		f(200, "hd/1.m4s")
		f(200, slot)
		f(200, "index.m3u8")
		f(200, "hd/index.m3u8")
		f(200, at(begin, time.Time{}))
		f(403, at(begin.Add(-time.Second), time.Time{}))
		f(403, "@yesterday/index.m3u8")
		time.Sleep(2 * time.Hour)
		f(403, "hd/index.m3u8")
		f(403, at(begin, time.Time{}))
		f(200, at(begin, end))
		f(403, at(begin, end.Add(time.Second)))
		f(200, "hd/last.m4s")
		f(403, "hd/next.m4s")
		f(403, "hd/next.m4s") // from the cache
		f(403, "hd/1.m4s")    // it does not tell its time
		f(403, slot)
		f(403, playlist.Span{Start: begin.UTC(), End: end.UTC()}.String()+"/"+slot)
	})
}

// A viewer whose token is revoked while they wait for a segment does not get it.
func TestRevocationReachesWaitingViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, revoked, src := revocable(t)
		e := newEdge(t, Options{Tokens: src}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(3 * time.Second)
			return media(ctx, req)
		}})
		for i, g := range crowd(e, 2, func(i int) *web.Request {
			raw, err := token.Sign(key, token.Claims{Subject: []string{"ann", "bob"}[i], Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
			if err != nil {
				t.Error(err)
			}
			if i == 0 {
				time.AfterFunc(time.Second, func() {
					now := time.Now()
					_, _ = revoked.Add(token.Revocation{By: token.BySubject, Value: "ann", Before: now, Until: now.Add(time.Hour), Made: now}, now)
				})
			}
			return newRequest("GET", "/t/"+raw+"/s.m4s")
		}) {
			if want := []int{403, 200}[i]; g.Status != want {
				t.Errorf("%s: %d %q", []string{"ann", "bob"}[i], g.Status, g.text)
			}
		}
	})
}

// revocable returns a key, what revokes its tokens, and the source that checks them.
func revocable(t *testing.T) (token.Key, *token.Revocations, *token.Source) {
	t.Helper()
	key, err := token.ParseKey("k1", token.HS256, []byte("raw:0123456789abcdef0123456789abcdef"))
	if err != nil {
		t.Fatal(err)
	}
	revoked := &token.Revocations{}
	v, err := token.New(token.Options{Keys: []token.Key{key}, Revoked: revoked})
	if err != nil {
		t.Fatal(err)
	}
	src := token.NewSource(nil)
	src.Store(v)
	return key, revoked, src
}

// A viewer in a blocking request is refused at once when their token is revoked. Others go on waiting.
func TestRevocationEndsBlockingRequestsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		key, revoked, src := revocable(t)
		w := newTower(20, 2)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, w)
		signed := func(who string) string {
			raw, err := token.Sign(key, token.Claims{Subject: who, Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
			if err != nil {
				t.Fatal(err)
			}
			return "/t/" + raw
		}
		ann, bob := parks(t, e, signed("ann")+up(20, 2)), parks(t, e, signed("bob")+up(20, 2))
		wait(100 * time.Millisecond)
		now := time.Now()
		if _, err := revoked.Add(token.Revocation{By: token.BySubject, Value: "ann", Before: now.Add(time.Second), Until: now.Add(time.Hour), Made: now}, now); err != nil {
			t.Fatal(err)
		}
		e.Readmit()
		synctest.Wait()
		if g := ann.got(403); !strings.HasPrefix(g.text, "token_revoked") {
			t.Error(g.text)
		}
		want(t, "ann waited", time.Since(ann.from), 100*time.Millisecond)
		bob.waits()
		w.air()
		bob.got(200)
	})
}
