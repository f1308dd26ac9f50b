package edge

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/token"
)

const cappedLadder = "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=5000000,RESOLUTION=1920x1080\nhd/index.m3u8\n" +
	"#EXT-X-STREAM-INF:BANDWIDTH=2000000,RESOLUTION=1280x720\nsd/index.m3u8\n"

// With a token for 720 lines the multivariant playlist lists no better renditions, and these are
// refused. Other viewers get all of it from the same cached copy.
func TestTokenLimitsRenditions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		sign := func(most token.Quality) string {
			return signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/a/"}, Most: most})
		}
		s := newStudio()
		s.put("/a/index.m3u8", gzipped(cappedLadder), "Content-Encoding", "gzip", "ETag", `"m"`, "Cache-Control", "max-age=60", "Content-Type", "application/vnd.apple.mpegurl")
		s.list("/a/hd/index.m3u8", 1, 3)
		s.list("/a/sd/index.m3u8", 1, 3)
		s.cut("/a/hd", 1, 3)
		s.cut("/a/sd", 1, 3)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
		all, few, slow, none := sign(token.Quality{}), sign(token.Quality{Height: 720}), sign(token.Quality{Bitrate: 2_000_000}), sign(token.Quality{Height: 100})
		reason := func(g got) string { r, _, _ := strings.Cut(g.text, ":"); return r }
		for range 2 { // fetched, and from the cache
			for _, raw := range []string{few, slow} {
				g := gunzipped(t, e, "/t/"+raw+"/a/index.m3u8")
				if g.Status != 200 || strings.Contains(g.text, "hd/") || !strings.Contains(g.text, "sd/") || g.Get("Cache-Control") != "private, no-store" || g.Get("ETag") != "" {
					t.Errorf("%d %v\n%s", g.Status, g.Flatten(), g.text)
				}
				if g := get(t, e, "/t/"+raw+"/a/hd/index.m3u8"); g.Status != 403 || reason(g) != "token_rendition" {
					t.Errorf("the playlist of the better one: %d %s", g.Status, g.text)
				}
				if g := get(t, e, "/t/"+raw+"/a/sd/index.m3u8"); g.Status != 200 {
					t.Errorf("%d %s", g.Status, g.text)
				}
				if g := gunzipped(t, e, "/a/index.m3u8?token="+raw); strings.Contains(g.text, "hd/") || !strings.Contains(g.text, "sd/index.m3u8?token=") {
					t.Errorf("with the token in the query:\n%s", g.text)
				}
			}
			if g := get(t, e, "/t/"+all+"/a/index.m3u8", "Accept-Encoding", "gzip"); g.text != gzipped(cappedLadder) && g.text != cappedLadder || g.Get("ETag") != `"m"` {
				t.Errorf("everybody else: %v\n%s", g.Flatten(), g.text)
			}
			if g := get(t, e, "/t/"+none+"/a/index.m3u8"); g.Status != 403 || reason(g) != "token_rendition" {
				t.Errorf("nothing is left: %d %s", g.Status, g.text)
			}
		}
		s.put("/a/hd/k.key", "secret")
		s.put("/a/hd/index.m3u8", strings.Replace(windowOf(1, 3), "#EXTINF", "#EXT-X-KEY:METHOD=AES-128,URI=\"k.key\"\n#EXTINF", 1))
		s.put("/a/@20260101T000000Z/hd/index.m3u8", strings.ReplaceAll(windowOf(1, 3), "seg", "../../hd/seg"))
		if g := get(t, e, "/t/"+few+"/a/@20260101T000000Z/hd/index.m3u8"); g.Status != 403 {
			t.Errorf("the past of the better one: %d %s", g.Status, g.text)
		}
		seg := "/a/hd/seg2.ts"
		if g := get(t, e, "/t/"+all+"/a/hd/index.m3u8"); g.Status != 200 {
			t.Fatal(g.Status)
		}
		if a, b := get(t, e, "/t/"+all+seg), get(t, e, "/t/"+few+seg); a.Status != 200 || b.Status != 403 {
			t.Errorf("a segment of the better one: %d, %d", a.Status, b.Status)
		}
		if g := get(t, e, "/t/"+few+"/a/hd/k.key"); g.Status != 200 {
			t.Errorf("a key that all renditions may have: %d %s", g.Status, g.text)
		}
	})
}

// The spelling of a path does not bypass the limit: most origins treat "%28" like "(", and weir's treats
// "%40" like "@".
func TestRenditionLimitHoldsInEachSpelling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		few := signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: token.Quality{Height: 720}})
		s := newStudio()
		for _, dir := range []string{"/live/a/", "/live/a/@20260101T000000Z/"} {
			s.put(dir+"index.m3u8", cappedLadder, "Cache-Control", "max-age=60", "Content-Type", "application/vnd.apple.mpegurl")
			s.put(dir+"hd/index.m3u8", windowOf(1, 3))
			s.put(dir+"sd/index.m3u8", windowOf(1, 3))
		}
		s.put("/b/index.m3u8", strings.ReplaceAll(cappedLadder, "d/", "d(1,2)/"), "Cache-Control", "max-age=60", "Content-Type", "application/vnd.apple.mpegurl")
		s.put("/b/hd(1,2)/index.m3u8", windowOf(1, 3))
		s.put("/b/sd(1,2)/index.m3u8", windowOf(1, 3))
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
		if g := ask(t, e, spelt("/t/"+few+"/b/index.m3u8")); g.Status != 200 {
			t.Fatalf("%d %s", g.Status, g.text)
		}
		for _, dir := range []string{"/live/a/@20260101T000000Z/%sd/", "/live/a/%%4020260101T000000Z/%sd/", "/b/%sd(1,2)/", "/b/%sd%%281,2%%29/", "/b/%sd%%281%%2C2%%29/", "/b/%sd(1%%2c2)/"} {
			for better, want := range map[string]int{"h": 403, "s": 200} {
				path := fmt.Sprintf(dir, better) + "index.m3u8"
				if g := ask(t, e, spelt("/t/"+few+path)); g.Status != want {
					t.Errorf("%s: %d %.80q, want %d", path, g.Status, g.text, want)
				}
			}
		}
	})
}

// A rendition that is listed once for each audio codec counts as the cheapest of these: a token between
// the two leaves one of them, which plays.
func TestRenditionLimitWithSeveralAudioCodecs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		raw := signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/a/"}, Most: token.Quality{Bitrate: 2_000_000}})
		s := newStudio()
		s.put("/a/index.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=2000000,CODECS=\"avc1.64001f,mp4a.40.2\",AUDIO=\"audio\"\nsd/index.m3u8\n"+
			"#EXT-X-STREAM-INF:BANDWIDTH=2600000,CODECS=\"avc1.64001f,ec-3\",AUDIO=\"audio-ec-3\"\nsd/index.m3u8\n",
			"Cache-Control", "max-age=60", "Content-Type", "application/vnd.apple.mpegurl")
		s.list("/a/sd/index.m3u8", 1, 3)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
		for range 2 { // fetched, and from the cache
			if g := get(t, e, "/t/"+raw+"/a/index.m3u8"); strings.Count(g.text, "sd/index.m3u8") != 1 || strings.Contains(g.text, "ec-3") {
				t.Errorf("%d\n%s", g.Status, g.text)
			}
			if g := get(t, e, "/t/"+raw+"/a/sd/index.m3u8"); g.Status != 200 {
				t.Errorf("%d %s", g.Status, g.text)
			}
		}
	})
}
