package edge

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/web"
	"weir/token"
)

// Who has a token for 720 lines and knows the names of better renditions gets none of them from
// an edge that nobody asked for the multivariant playlist yet: it asks for that itself, once.
func TestARenditionIsGradedBeforeItIsShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		few := signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/", "/live/dead/"}, Most: token.Quality{Height: 720}})
		all := signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/"}})
		s := newStudio()
		s.put("/live/news/index.m3u8", cappedLadder, "Cache-Control", "max-age=3600", "Content-Type", "application/vnd.apple.mpegurl")
		for _, name := range []string{"hd", "sd", "sound"} {
			s.list("/live/news/"+name+"/index.m3u8", 1, 3)
			s.cut("/live/news/"+name, 1, 3, "Cache-Control", "max-age=60")
		}
		s.list("/live/dead/hd/index.m3u8", 1, 3)
		away := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == "/live/dead/index.m3u8" {
				return silent(ctx, req)
			}
			return s.Serve(ctx, req)
		})
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, away)
		ask := func(who, path string, status int) {
			t.Helper()
			if g := get(t, e, "/t/"+who+path); g.Status != status || status == 403 && !strings.HasPrefix(g.text, "token_rendition") {
				t.Errorf("%s: %d %s", path, g.Status, g.text)
			}
		}
		restart := func() { // the cache is kept, and what playlists said is not
			e = newEdge(t, Options{Cache: e.opts.Cache, Aware: live.NewPlaylists(live.PlaylistsOptions{NoPrefetch: true}), Tokens: src}, away)
		}
		warm := func() { // what a better token got lies ready
			ask(all, "/live/news/hd/seg2.ts", 200)
			ask(all, "/live/news/hd/index.m3u8", 200)
		}
		warm()
		want(t, "asked for it, for who may have all", s.count("/live/news/index.m3u8"), 0)
		for range 3 {
			ask(few, "/live/news/hd/seg2.ts", 403)
			ask(few, "/live/news/hd/seg3.ts", 403)
			ask(few, "/live/news/hd/index.m3u8", 403)
			ask(few, "/live/news/@20260101T000000Z/hd/index.m3u8", 403)
			ask(few, "/live/news/sd/index.m3u8", 200)
			ask(few, "/live/news/sd/seg1.ts", 200)
			ask(few, "/live/news/sound/seg1.ts", 200) // which it does not name
		}
		want(t, "asked for the multivariant playlist", s.count("/live/news/index.m3u8"), 1)

		// As after a restart: the playlist was kept, and what it said was not.
		restart()
		req := newRequest("GET", "/t/"+few+"/live/news/hd/seg2.ts")
		if _, ok := atOnce(e, req); ok {
			t.Error("served what is at hand before it is known how good it is")
		}
		ask(few, "/live/news/hd/seg3.ts", 403)
		want(t, "asked again", s.count("/live/news/index.m3u8"), 0)

		begin := time.Now()
		ask(few, "/live/dead/hd/index.m3u8", 503)
		want(t, "waited for who does not answer", time.Since(begin), 2*time.Second)
		ask(few, "/live/dead/hd/index.m3u8", 503)
		wait(time.Minute)

		// Who leaves while it is found out opens nothing to others.
		restart()
		gone, leave := context.WithCancel(t.Context())
		leave()
		if resp, err := e.Serve(gone, newRequest("GET", "/t/"+few+"/live/dead/sd/index.m3u8")); err == nil {
			resp.Close()
		}
		begin = time.Now()
		ask(few, "/live/dead/sd/index.m3u8", 503)
		want(t, "waited after one who left", time.Since(begin), 2*time.Second)
		wait(time.Minute)
	})
}

// Audio is in no multivariant playlist: it is looked for once, and while the origin is silent
// nobody who listens already waits for it.
func TestWhatHasNoGradeIsNotWaitedForAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		few := signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/"}, Most: token.Quality{Height: 720}})
		s := newStudio()
		s.put("/live/news/index.m3u8", cappedLadder, "Cache-Control", "max-age=2", "Content-Type", "application/vnd.apple.mpegurl")
		s.cut("/live/news/sound", 1, 3, "Cache-Control", "max-age=3600")
		var away atomic.Bool
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if away.Load() {
				return silent(ctx, req)
			}
			return s.Serve(ctx, req)
		}))
		says(t, e, "/t/"+few+"/live/news/sound/seg1.ts", 200, "")
		away.Store(true)
		begin := time.Now()
		for range 100 {
			time.Sleep(5 * time.Second)
			says(t, e, "/t/"+few+"/live/news/sound/seg1.ts", 200, "")
		}
		want(t, "waited", time.Since(begin), 500*time.Second)
		if n := s.count("/live/news/index.m3u8"); n != 1 {
			t.Errorf("read %d times while it could be", n)
		}
		wait(time.Minute)
	})
}

// The origin takes three seconds for one of a video's media playlists, which alone tell the quality of its files.
func TestASlowOriginOpensNoBetterRendition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		const dir = "/vod/film/0123456789abcdef/"
		few := "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: token.Quality{Height: 720}})
		s := newStudio()
		layout{"%s.m3u8", "%s0.ts"}.publish(s, dir+"index.m3u8", "#EXT-X-ENDLIST\n")
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == dir+"high.m3u8" {
				time.Sleep(3 * time.Second)
			}
			return s.Serve(ctx, req)
		}))
		says(t, e, few+dir+"high0.ts", 403, "")
		says(t, e, few+dir+"low0.ts", 200, "media")
		wait(time.Minute)
	})
}

// Another packager has paths like weir's, and redirects requests for files that it lacks. Its audio has to play.
func TestARedirectIsNoFailureOfAMultivariantPlaylist(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		few := signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/"}, Most: token.Quality{Height: 720}})
		s := newStudio()
		s.cut("/live/news/sound", 1, 3, "Cache-Control", "max-age=3600")
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if req.Path == "/live/news/index.m3u8" {
				return web.NewResponse(302, nil, "Location", "/sorry.html"), nil
			}
			return s.Serve(ctx, req)
		}))
		says(t, e, "/t/"+few+"/live/news/sound/seg1.ts", 200, "")
		wait(time.Minute)
	})
}
