package edge

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/contentkey"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

const newsKey = "the key of news."

// keysOfNews is an origin that has keys for the channel news, and sends them only to an edge's own request.
func keysOfNews(_ context.Context, req *web.Request) (*web.Response, error) {
	if !req.Header.Has(contentkey.RequestField) {
		return web.Text(http.StatusForbidden, "no edge"), nil
	} else if !strings.HasPrefix(req.Path, "/live/news/weir-") {
		return web.Text(http.StatusNotFound, "no key"), nil
	}
	return web.NewResponse(http.StatusOK, web.String(newsKey), "Cache-Control", "private, no-store"), nil
}

func keyName(tracks contentkey.Tracks) string { return contentkey.Name(contentkey.ID{byte(tracks)}) }

func license(t *testing.T, e *Edge, dir string, tracks ...contentkey.Tracks) got {
	var ids []string
	for _, n := range tracks {
		id := contentkey.ID{byte(n)}
		ids = append(ids, `"`+base64.RawURLEncoding.EncodeToString(id[:])+`"`)
	}
	req := newRequest("POST", dir+contentkey.LicenseName, "Origin", "https://www.example.com")
	req.Body = strings.NewReader(`{"kids":[` + strings.Join(ids, ",") + `],"type":"temporary"}`)
	return ask(t, e, req)
}

// Shaka fails with error 4012 if its MPD names a key within half a second after a licence that lacks it.
func TestALicenceHasTheNextKeyAroundItsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var next contentkey.ID
		binary.BigEndian.PutUint64(next[:], uint64(time.Now().Add(time.Hour).Unix())<<16)
		var silent atomic.Bool
		e := newEdge(t, Options{PublicKeys: true}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if silent.Load() {
				time.Sleep(3 * time.Second)
				return nil, io.EOF
			}
			resp, err := keysOfNews(ctx, req)
			if strings.HasSuffix(req.Path, keyName(contentkey.All)) {
				(&contentkey.Found{Next: next}).AnnounceNext(resp)
			}
			return resp, err
		}})
		after := func(wait time.Duration, keys int) {
			t.Helper()
			time.Sleep(wait)
			began := time.Now()
			g := license(t, e, "/live/news/", contentkey.All)
			if g.Status != http.StatusOK || strings.Count(g.text, `"kid"`) != keys || time.Since(began) > time.Second {
				t.Errorf("at %v after %v: %d %s, want %d keys", began, time.Since(began), g.Status, g.text, keys)
			}
		}
		after(0, 1)
		if g := ask(t, e, newRequest("GET", "/live/news/"+keyName(contentkey.All), contentkey.RequestField, "1")); g.Status != http.StatusOK || contentkey.NextOf(g.Response) == next {
			t.Errorf("a viewer receives %d and %v", g.Status, g.Header)
		}
		silent.Store(true)
		after(59*time.Minute+10*time.Second, 1)
		silent.Store(false)
		after(45*time.Second, 2)
		after(10*time.Second, 2)
		after(time.Minute, 1)
	})
}

func TestOnlyViewersOfATitleReceiveItsKeys(t *testing.T) {
	r := newRegister(t)
	links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob", Suspended: true})
	src, _, sign := signerOf(t)
	upTo := func(height int, path string) string {
		return sign(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{path}, Most: token.Quality{Height: height}})
	}
	news, sport, name := upTo(0, "/live/news/"), upTo(0, "/live/sport/"), "/live/news/hd/"+keyName(contentkey.All)
	for _, all := range []bool{false, true} {
		origin := &fake{answer: keysOfNews}
		e := newEdge(t, Options{Tokens: src, Subscribers: r.Copy, QueryAll: all}, origin)
		for _, c := range []struct {
			status int
			target string
			header []string
		}{
			{200, "/t/" + news + name, nil},
			{200, name + "?token=" + news, nil},
			{200, name, []string{"Authorization", "Bearer " + news}},
			{200, name, []string{"Cookie", "weir_token=" + news}},
			{200, links[0] + name, nil},
			{200, "/t/" + news + "/live/news/" + keyName(contentkey.All), nil},
			{403, name, nil},
			{403, name, []string{contentkey.RequestField, "1"}},
			{403, links[1] + name, nil},
			{403, "/t/" + sport + name, nil},
			{404, "/t/" + sport + "/live/sport/" + keyName(contentkey.All), nil},
		} {
			g := get(t, e, c.target, c.header...)
			if g.Status != c.status || (g.text == newsKey) != (c.status == 200) || c.status == 200 && flat(g).Get("Cache-Control") != "private, no-store" {
				t.Errorf("%s %v: %d %q %v", c.target, c.header, g.Status, g.text, flat(g))
			}
		}
		if stats := e.opts.Cache.Stats(); origin.count() != 2 || stats.Bytes != 0 {
			t.Errorf("%d requests to the origin, and the cache was used: %+v", origin.count(), stats)
		}
		for height, want := range map[int]int{0: 4, 2160: 4, 1080: 3, 720: 3, 576: 2} {
			dir := "/t/" + upTo(height, "/live/news/") + "/live/news/"
			g := license(t, e, dir, contentkey.Audio, contentkey.SD, contentkey.HD, contentkey.UHD)
			if strings.Count(g.text, `"k":"`+base64.RawURLEncoding.EncodeToString([]byte(newsKey))) != want || flat(g).Get(web.AllowOrigin) == "" {
				t.Errorf("the licence up to %d: %d %s", height, g.Status, g.text)
			}
			if g := get(t, e, dir+keyName(contentkey.UHD)); (g.Status == 200) != (want == 4) {
				t.Errorf("the key of UHD up to %d: %d", height, g.Status)
			}
		}
		if g := license(t, e, "/live/news/", contentkey.All); g.Status != 403 {
			t.Errorf("a licence without a token: %d", g.Status)
		}
		g := ask(t, e, newRequest("OPTIONS", "/live/news/"+contentkey.LicenseName, "Origin", "https://www.example.com",
			"Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "content-type"))
		if g.Status != 204 || !web.HasToken(flat(g).Get("Access-Control-Allow-Headers"), "content-type") {
			t.Errorf("the preflight: %d %v", g.Status, flat(g))
		}
	}
}

func TestAnEdgeThatChecksNoViewerDeliversKeysOnlyIfTheyArePublic(t *testing.T) {
	for public, want := range map[bool]int{false: 403, true: 200} {
		e := newEdge(t, Options{PublicKeys: public}, &fake{answer: keysOfNews})
		g := get(t, e, "/live/news/"+keyName(contentkey.All))
		if g.Status != want || !public && !strings.Contains(g.text, "drm.public") {
			t.Errorf("public %v: %d %s", public, g.Status, g.text)
		}
		e.SetPublicKeys(!public)
		if g := get(t, e, "/live/news/"+keyName(contentkey.All)); g.Status == want {
			t.Errorf("public %v after a reload: %d", !public, g.Status)
		}
	}
}

// A route went on delivering keys to everybody after a reload had turned drm.public off.
func TestPublicKeysChangeOnEveryRoute(t *testing.T) {
	origin := &fake{answer: keysOfNews}
	e := newEdge(t, Options{PublicKeys: true}, origin)
	older := Route{Name: "older", Hosts: []string{"older.example"}, Origins: originsOf(origin)}
	newer := Route{Name: "newer", Hosts: []string{"newer.example"}, Origins: originsOf(origin)}
	key := "/live/news/" + keyName(contentkey.All)
	setRoutes(t, e, older)
	want(t, "bytes of the public key", len(viaHost(t, e, "older.example", key)), 16)

	e.SetPublicKeys(false)
	setRoutes(t, e, older, newer)
	want(t, "a route from before the reload", viaHost(t, e, "older.example", key), "403")
	want(t, "a route from after it", viaHost(t, e, "newer.example", key), "403")
}

// At a rotation all viewers request the new key at once. Those who come while the origin is away still play.
func TestASurgeForAKeyIsOneRequestAndOutlivesTheOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(time.Second)
			return keysOfNews(ctx, req)
		}}
		e := newEdge(t, Options{PublicKeys: true}, origin)
		surge := func() {
			for _, g := range crowd(e, 500, func(i int) *web.Request {
				return newRequest("GET", fmt.Sprintf("/live/news/v%d/%s", i%3, keyName(contentkey.All)))
			}) {
				if g.text != newsKey || origin.count() != 1 {
					t.Fatalf("%d %q after %d requests to the origin", g.Status, g.text, origin.count())
				}
			}
		}
		surge()
		origin.answer = unreachable
		time.Sleep(48 * time.Hour)
		surge()
		origin.answer = answering(200, "a page of another origin, which is no key")
		if g := get(t, e, "/live/news/"+keyName(contentkey.HD)); g.Status != http.StatusBadGateway {
			t.Errorf("%d %q", g.Status, g.text)
		}
	})
}

func TestAWideRenditionWithinTheLimitHasItsKey(t *testing.T) {
	src, _, sign := signerOf(t)
	e := newEdge(t, Options{Tokens: src}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path != "/live/news/index.m3u8" {
			return keysOfNews(ctx, req)
		}
		text := "#EXTM3U\n"
		for _, size := range []string{"640x268", "1280x536", "2560x1072"} {
			text += fmt.Sprintf("#EXT-X-STREAM-INF:BANDWIDTH=1000,RESOLUTION=%s\n%[1]s/index.m3u8\n", size)
		}
		var packed bytes.Buffer // as origins send playlists to edges
		w := gzip.NewWriter(&packed)
		_, err := io.WriteString(w, text)
		err = errors.Join(err, w.Close())
		return web.NewResponse(http.StatusOK, web.Bytes(packed.Bytes()), "Cache-Control", "max-age=60", "Content-Encoding", "gzip"), err
	}})
	for height, want := range map[int]int{480: 1, 536: 2, 576: 2, 720: 2, 1080: 3} {
		dir := "/t/" + sign(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/"}, Most: token.Quality{Height: height}}) + "/live/news/"
		if g := license(t, e, dir, contentkey.SD, contentkey.HD, contentkey.UHD); strings.Count(g.text, `"k":`) != want {
			t.Errorf("the licence up to %d: %d %s", height, g.Status, g.text)
		}
	}
}

func TestAKeyThatTheOriginRefusesNamesTheSettings(t *testing.T) {
	e := newEdge(t, Options{PublicKeys: true}, &fake{answer: answering(403, "no")})
	if g := get(t, e, "/live/news/"+keyName(contentkey.All)); g.Status != http.StatusBadGateway || !strings.Contains(g.text, "access.mode") {
		t.Errorf("%d %q", g.Status, g.text)
	}
}
