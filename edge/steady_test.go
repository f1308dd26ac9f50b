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

// A limit of quality means the same in both forms of a channel, whichever an edge sees first. The edge needs no media
// playlist for that, and one multivariant playlist.
func TestQualityLimitsHoldInTheSteadyForm(t *testing.T) {
	for _, first := range []string{"steady.m3u8", "index.m3u8", "hd/steady.m3u8", "hd/seg2.ts"} {
		synctest.Test(t, func(t *testing.T) {
			const dir = "/live/news/"
			src, _, signed := signerOf(t)
			few := "/t/" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{dir}, Most: token.Quality{Height: 720}})
			s := newStudio()
			for _, name := range []string{"index.m3u8", "steady.m3u8"} {
				s.put(dir+name, strings.ReplaceAll(cappedLadder, "index.m3u8", name), "Cache-Control", "max-age=2")
				s.list(dir+"hd/"+name, 1, 3)
				s.list(dir+"sd/"+name, 1, 3)
			}
			s.cut(dir+"hd", 1, 3)
			s.cut(dir+"sd", 1, 3)
			e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src}, s)
			g := get(t, e, few+dir+first)
			if strings.HasPrefix(first, "hd/") {
				want(t, first, g.Status, 403)
			} else if strings.Contains(g.text, "hd/") || !strings.Contains(g.text, "sd/"+first) {
				t.Errorf("%s: %d\n%s", first, g.Status, g.text)
			}
			for file, status := range map[string]int{"hd/steady.m3u8": 403, "hd/index.m3u8": 403, "hd/seg2.ts": 403, "sd/seg2.ts": 200} {
				want(t, file+" after "+first, get(t, e, few+dir+file).Status, status)
			}
			want(t, "requests for multivariant playlists after "+first, s.count(dir+"index.m3u8")+s.count(dir+"steady.m3u8"), 1)
			want(t, "requests for media playlists after "+first, s.count(dir+"sd/steady.m3u8")+s.count(dir+"sd/index.m3u8"), 0)
			says(t, e, few+dir+"sd/steady.m3u8", 200, "")
		})
	}
}

// An edge may own the playlist of one form while its own viewers play the other. They still find each segment cached.
func TestSegmentsAreFetchedAheadWhicheverFormListsThemFirst(t *testing.T) {
	const dir = "/live/news/hd/"
	f := func(owned, played string) {
		synctest.Test(t, func(t *testing.T) {
			s := newStudio()
			e := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
			for first := 1; first <= 5; first++ {
				s.list(dir+owned, first, 3)
				s.list(dir+played, first, 3)
				s.cut("/live/news/hd", first, 3)
				resp, err := e.router.defaultRoute.objects.Fetch(t.Context(), dir+owned)
				if err != nil {
					t.Fatal(err)
				}
				resp.Close()
				says(t, e, dir+played, 200, "")
				says(t, e, fmt.Sprintf("%sseg%d.ts", dir, first+2), 200, "")
				wait(2 * time.Second)
			}
			want(t, "segments fetched ahead for "+played, e.opts.Aware.Stats().PrefetchedSegs, 4)
		})
	}
	f("index.m3u8", "steady.m3u8")
	f("steady.m3u8", "index.m3u8")
}

// Each hit on a segment looks up the rate of its rendition. That allocates nothing, whichever form has listed it.
func TestTheRateOfASegmentCostsNothingInEitherForm(t *testing.T) {
	const dir = "/live/news/"
	for _, name := range []string{"index.m3u8", "steady.m3u8"} {
		s := newStudio()
		s.put(dir+name, strings.ReplaceAll(cappedLadder, "index.m3u8", name), "Cache-Control", "max-age=2")
		s.list(dir+"hd/"+name, 1, 3)
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, s)
		get(t, e, dir+name)
		get(t, e, dir+"hd/"+name)
		var rate int64
		if n := testing.AllocsPerRun(200, func() { rate = e.opts.Aware.Rate(dir + "hd/seg2.ts") }); n != 0 || rate == 0 {
			t.Errorf("after %s: the rate is %d, and takes %v allocations", name, rate, n)
		}
	}
}
