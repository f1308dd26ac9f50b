package edge

import (
	"fmt"
	pathpkg "path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/token"
)

// A layout names the files of a title with a high and a low rendition, relative to its multivariant playlist.
type layout struct{ playlist, segment string } // with %s for the rendition

// publish puts a title whose high rendition has an I-frame playlist and a second camera angle.
func (l layout) publish(s *studio, multivariant, end string) {
	dir := pathpkg.Dir(multivariant) + "/"
	put := func(name, text string) { s.put(dir+name, text, "Cache-Control", "max-age=3600") }
	media := func(name, of, tags string) {
		list, segment := fmt.Sprintf(l.playlist, name), fmt.Sprintf(l.segment, of)
		put(list, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n"+tags+"#EXT-X-MAP:URI=\""+dir+"shared.mp4\"\n#EXTINF:2,\n#EXT-X-BYTERANGE:2@0\n"+
			strings.Repeat("../", strings.Count(list, "/"))+segment+"\n"+end)
		put(segment, "media")
	}
	for _, name := range []string{"high", "low", "angle", "audio"} {
		media(name, name, "")
	}
	media("frames", "high", "#EXT-X-I-FRAMES-ONLY\n")
	put("shared.mp4", "init")
	put(pathpkg.Base(multivariant), fmt.Sprintf(strings.ReplaceAll(`#EXTM3U
#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="a",NAME="en",URI="LIST"
#EXT-X-MEDIA:TYPE=VIDEO,GROUP-ID="v",NAME="side",URI="LIST"
#EXT-X-I-FRAME-STREAM-INF:BANDWIDTH=1000,URI="LIST"
#EXT-X-STREAM-INF:BANDWIDTH=5000000,RESOLUTION=1920x1080,AUDIO="a",VIDEO="v"
LIST
#EXT-X-STREAM-INF:BANDWIDTH=1000000,RESOLUTION=640x360,AUDIO="a"
LIST
`, "LIST", l.playlist), "audio", "angle", "frames", "high", "low"))
}

// However a title names its files, a viewer with a limit gets none of a better rendition, also as the first viewer of
// an edge. Viewers without a limit cause no further request, and those with one only at first.
func TestQualityLimitsHoldInAnyLayout(t *testing.T) {
	const film = "/vod/film/0123456789abcdef/index.m3u8"
	flat, nested := layout{"%s.m3u8", "%s0.ts"}, layout{"%s/i.m3u8", "%s/0.ts"}
	for _, c := range []struct {
		layout
		multivariant, end string
		seen              bool // a viewer has requested the multivariant playlist
	}{
		{flat, film, "#EXT-X-ENDLIST\n", false},
		{nested, film, "#EXT-X-ENDLIST\n", false},
		{layout{"%s/index.m3u8", "media/a/b/c/%s(1).bin"}, film, "#EXT-X-ENDLIST\n", false},
		{layout{"%s.m3u8", "low/infinity-%s.mp4"}, film, "#EXT-X-ENDLIST\n", true},
		{flat, "/hls/show/master.m3u8", "", false},
		{flat, "/live/show/playlist.m3u8", "", false},
		{nested, "/vod/show/master.m3u8", "#EXT-X-ENDLIST\n", false},
		{nested, "/live/show/index.m3u8", "", false},
		{layout{"%s.m3u8", "%s.jpeg"}, "/hls/show.m3u8", "#EXT-X-ENDLIST\n", true},
	} {
		for _, limit := range []token.Quality{{Height: 720}, {Bitrate: 2_000_000}} {
			synctest.Test(t, func(t *testing.T) {
				src, _, signed := signerOf(t)
				sign := func(most token.Quality) string {
					return "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: most})
				}
				s, all, few, dir := newStudio(), sign(token.Quality{}), sign(limit), pathpkg.Dir(c.multivariant)+"/"
				c.publish(s, c.multivariant, c.end)
				e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, s)
				says(t, e, all+dir+fmt.Sprintf(c.segment, "high"), 200, "media")
				says(t, e, all+dir+fmt.Sprintf(c.playlist, "frames"), 200, "")
				want(t, "requests for a viewer without a limit", s.total(), 2)
				if c.seen {
					says(t, e, all+c.multivariant, 200, "")
				}
				watch := func() {
					for _, form := range []string{c.segment, c.playlist} {
						for _, name := range []string{"high", "angle", "low", "audio"} {
							file, refused := dir+fmt.Sprintf(form, name), name == "high" || name == "angle"
							if g := get(t, e, few+file); refused != strings.HasPrefix(g.text, "token_rendition") || !refused && g.Status != 200 {
								t.Errorf("%+v: %s: %d %.40q", limit, file, g.Status, g.text)
							}
						}
					}
					says(t, e, few+dir+"shared.mp4", 200, "init")
				}
				watch()
				s.total()
				watch()
				want(t, "requests when all is read", s.total(), 0)
				wait(time.Minute)
			})
		}
	}
}

// Nobody watches the better rendition of another packager's live stream, and its new segments are refused all the same.
func TestQualityLimitsFollowALiveTitle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		few := "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: token.Quality{Height: 720}})
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, s)
		for _, name := range []string{"a", "b", "c"} {
			layout{"%s.m3u8", "%s-" + name + ".ts"}.publish(s, "/hls/master.m3u8", "")
			says(t, e, few+"/hls/high-"+name+".ts", 403, "")
			says(t, e, few+"/hls/low-"+name+".ts", 200, "media")
			wait(40 * time.Second)
		}
	})
}

// A film that the origin could not serve at first is guarded as soon as it can, and stays so while the origin fails.
func TestQualityLimitsReturnAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		const dir = "/vod/film/0123456789abcdef/"
		few := "/t/" + signed(token.Claims{Expires: time.Now().Add(9 * time.Hour), Paths: []string{"/"}, Most: token.Quality{Height: 720}})
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
		says(t, e, few+dir+"high0.ts", 404, "")
		layout{"%s.m3u8", "%s0.ts"}.publish(s, dir+"index.m3u8", "#EXT-X-ENDLIST\n")
		wait(20 * time.Second)
		says(t, e, few+dir+"high0.ts", 403, "")
		s.drop(dir + "high.m3u8")
		wait(2 * time.Hour)
		says(t, e, few+dir+"high0.ts", 403, "")
	})
}

// An I-frame playlist has a low bit rate, and lists the segments of its rendition.
func TestIFramesDoNotOpenAChannelsSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		few := "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: token.Quality{Bitrate: 2_000_000}})
		s := newStudio()
		s.put("/live/news/index.m3u8", cappedLadder+"#EXT-X-I-FRAME-STREAM-INF:BANDWIDTH=1000,URI=\"hd/iframes.m3u8\"\n")
		s.put("/live/news/hd/iframes.m3u8", windowOf(1, 3)+"#EXT-X-I-FRAMES-ONLY\n")
		s.cut("/live/news/hd", 1, 3)
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, s)
		says(t, e, few+"/live/news/hd/iframes.m3u8", 200, "")
		says(t, e, few+"/live/news/hd/seg2.ts", 403, "")
		want(t, "requests for media playlists by the edge itself", s.count("/live/news/hd/index.m3u8"), 0)
	})
}

// The files of a film get other names when it is encrypted, and again with other keys.
func TestQualityLimitsHoldWhenAFilmIsEncrypted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		const dir = "/vod/film/0123456789abcdef/"
		few := "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: token.Quality{Height: 720}})
		s := newStudio()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: src}, s)
		f := func(name string) {
			t.Helper()
			layout{"%s/index.m3u8", "%s/" + name}.publish(s, dir+"index.m3u8", "#EXT-X-ENDLIST\n")
			says(t, e, few+dir+"high/"+name, 403, "")
			says(t, e, few+dir+"low/"+name, 200, "media")
			says(t, e, few+dir+"audio/"+name, 200, "media")
		}
		f("0.m4s")
		want(t, "purge", e.Purge(cache.Purge{Scope: cache.Prefix, Value: "/vod/film/"}), nil)
		f("s-0.cbcs-" + strings.Repeat("a", 32) + ".m4s")
		f("s-0.cbcs-" + strings.Repeat("b", 32) + ".m4s")
	})
}
