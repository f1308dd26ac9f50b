package edge

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/protocol/progressive"
	"weir/token"
)

// putTS gives a title the playlists and segments of a ladder of 1080 and 360 lines, also as HLS in MPEG-TS. own is the
// playlist that a rendition has in the other forms, and remuxed the directory that it has in MPEG-TS.
func (s *studio) putTS(dir, own, remuxed, end string) {
	index, ts := "#EXTM3U\n", "#EXTM3U\n"
	for _, v := range []struct {
		name       string
		rate, high int64
	}{{"hd", 5_000_000, 1080}, {"sd", 200_000, 360}} {
		const variant = "#EXT-X-STREAM-INF:BANDWIDTH=%d,RESOLUTION=640x%d\n%s\n"
		index += fmt.Sprintf(variant, v.rate, v.high, v.name+own)
		ts += fmt.Sprintf(variant, progressive.GrossRate(v.rate), v.high, v.name+remuxed+"ts.m3u8")
		s.put(dir+v.name+own, strings.ReplaceAll(windowOf(1, 3), "seg", v.name)+end, "Cache-Control", "max-age=2")
		s.put(dir+v.name+remuxed+"ts.m3u8", strings.ReplaceAll(windowOf(1, 3), "seg", "weir-ts-")+end, "Cache-Control", "max-age=2")
		s.put(dir+v.name+remuxed+"weir-ts-2.ts", "packets", "Cache-Control", "max-age=60")
	}
	s.put(dir+"index.m3u8", index, "Cache-Control", "max-age=2")
	s.put(dir+"ts.m3u8", ts, "Cache-Control", "max-age=2")
}

// A limit of quality allows the same renditions in MPEG-TS, although their rates are higher there, whatever an edge sees
// first. A viewer cannot get round it in one form by starting with the other.
func TestQualityLimitsHoldInMPEGTS(t *testing.T) {
	const film, end = "/vod/sintel/0123456789abcdef/", "#EXT-X-ENDLIST\n"
	f := func(dir, own, remuxed, end, stored string) {
		for _, most := range []token.Quality{{Height: 720}, {Bitrate: 200_000}} {
			for _, first := range []string{"ts.m3u8", "index.m3u8", "hd" + remuxed + "ts.m3u8", "hd" + remuxed + "weir-ts-2.ts"} {
				synctest.Test(t, func(t *testing.T) {
					src, _, signed := signerOf(t)
					few := "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{"/"}, Most: most}) + dir
					s := newStudio()
					s.putTS(dir, own, remuxed, end)
					e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, s)
					what := fmt.Sprintf("%s with %+v, after %s: ", dir, most, first)
					if g := get(t, e, few+first); strings.HasPrefix(first, "hd") {
						want(t, what, g.Status, 403)
					} else if strings.Contains(g.text, "hd") || !strings.Contains(g.text, "\nsd") {
						t.Errorf("%s%d\n%s", what, g.Status, g.text)
					}
					for _, file := range []string{remuxed + "weir-ts-2.ts", remuxed + "ts.m3u8", own} {
						want(t, what+"hd"+file, get(t, e, few+"hd"+file).Status, 403)
						want(t, what+"sd"+file, get(t, e, few+"sd"+file).Status, 200)
					}
					want(t, what+stored, get(t, e, few+stored).Status, 403)
				})
			}
		}
	}
	f("/live/news/", "/index.m3u8", "/", "", "hd/hd2.ts")
	f("/vod/asset/", "/index.m3u8", "/", end, "hd/hd2.ts")
	f(film, "/index.m3u8", "/", end, "hd/hd2.ts")
	f(film, ".m3u8", ".m3u8/", end, "hd2.ts")
}

// A link for live only opens no past in MPEG-TS: neither a span's playlist, nor a chunk by its time.
func TestMPEGTSOpensNoPastToALinkForLive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, signed := signerOf(t)
		now := time.Now()
		link := "/t/" + signed(token.Claims{Expires: now.Add(time.Hour), Paths: []string{"/live/news/"}, From: now.Add(-time.Minute)})
		span := fmt.Sprintf("/live/news/@%d-%d/", now.Unix()-3600, now.Unix()-1800)
		s := newStudio()
		s.putTS("/live/news/", "/index.m3u8", "/", "")
		s.putTS(span, "/index.m3u8", "/", "#EXT-X-ENDLIST\n")
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, s)
		for path, status := range map[string]int{"/live/news/ts.m3u8": 200, "/live/news/sd/ts.m3u8": 200, "/live/news/sd/weir-ts-2.ts": 200,
			span + "ts.m3u8": 403, span + "sd/ts.m3u8": 403, "/live/news/sd/" + progressive.ChunkName(2, 90000): 403} {
			want(t, path, get(t, e, link+path).Status, status)
		}
	})
}
