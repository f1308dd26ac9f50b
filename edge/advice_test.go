package edge

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func newsStudio() *studio {
	s := newStudio()
	s.putTS("/live/news/", "/index.m3u8", "/", "")
	s.air(10)
	s.put("/live/news/hd/1-9.m4s", "media", "Cache-Control", "max-age=3600, immutable", "ETag", `"9"`)
	return s
}

// A player that knows CMSD steps down under a cap and up after it, and no cache keeps it down.
func TestCMSDTellsRunningPlayersTheCeiling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, set := governed(t, Options{}, newsStudio())
		f := func(file, cmsd string, header ...string) (caching string) {
			t.Helper()
			g := ask(t, e, newRequest(http.MethodGet, "/live/news/"+file, header...))
			want(t, fmt.Sprint(file, header), g.Get(cmsdField), cmsd)
			return g.Get("Cache-Control") + g.Get("ETag")
		}
		const segment, capped = "hd/1-9.m4s", `"weir";mb=2600`
		usual := f(segment, "")
		set(capNews())
		get(t, e, "/live/news/"+segment) // has the ladder read
		wait(time.Second)
		want(t, "caching", f(segment, capped), "max-age=10")
		want(t, "caching of a range", f(segment, capped, "Range", "bytes=1-2"), `private, no-store"9"`)
		f("sd/index.m3u8", capped)
		f("index.mpd", capped)
		f("hd/ts.m3u8", `"weir";mb=2842`)
		f(segment, `"e1";mb=2600`, "CMCD-Session", `sid="a"`)
		for _, name := range []string{"Via", "CDN-Loop", "X-Forwarded-For"} {
			want(t, "caching with "+name, f(segment, "", name, "192.0.2.1"), usual)
		}
		wait(backgroundKept)
		f(segment, capped) // while the ladder is read again

		set(QualityPolicy{MaxHeight: 1080})
		want(t, "caching under a cap without effect", f(segment, `"weir"`), usual)
		set(QualityPolicy{})
		f(segment, `"weir"`)
		wait(15 * time.Minute)
		f(segment, "")
	})
}

// While quality returns, some sessions have it back, and none goes to and fro.
func TestCMSDIsStableForASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		usage := func() Usage { // 85 % for 10 s, and then 40 %
			ms := time.Since(began).Milliseconds()
			return Usage{Sent: 40*ms + 45*min(ms, 10_000), MaxRate: 100_000}
		}
		e, _ := governed(t, Options{Usage: usage}, newsStudio())
		told := func(viewer int, file string) string {
			return ask(t, e, newRequest(http.MethodGet, "/live/news/hd/"+file, "User-Agent", fmt.Sprint(viewer))).Get(cmsdField)
		}
		wait(20 * time.Second)
		told(0, "1-9.m4s")
		wait(30 * time.Second)
		seen := map[string]bool{}
		for viewer := range 40 {
			first := told(viewer, "1-9.m4s")
			want(t, "the playlist", told(viewer, "index.m3u8"), first)
			seen[first] = true
		}
		want(t, "different values", len(seen), 2)
	})
}

// A player that starts under a cap can rise when that is lifted, if it says that it obeys CMSD.
func TestAPlayerThatObeysCMSDStartsWithTheWholeLadder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newsStudio()
		s.putTS("/vod/film/", "/index.m3u8", "/", "#EXT-X-ENDLIST\n")
		e, set := governed(t, Options{}, s)
		set(QualityPolicy{MaxHeight: 360})
		f := func(path string, whole bool, cmsd string, header ...string) {
			t.Helper()
			g := ask(t, e, newRequest(http.MethodGet, path+"?weir_cmsd=1", header...))
			want(t, path+" is whole", strings.Contains(g.text, "hd/"), whole)
			want(t, path, g.Get(cmsdField), cmsd)
		}
		for range 2 { // a miss and a hit
			f("/vod/film/index.m3u8", true, `"weir";mb=2600`)
			f(newsMPD, true, `"weir";mb=2600`)
			f("/live/news/index.m3u8", true, `"weir";mb=2600`)
		}
		s.put("/live/other/master.m3u8", threeRungs, "Cache-Control", "max-age=2")
		g := get(t, e, "/live/other/master.m3u8?weir_cmsd=1")
		want(t, "a title whose ladder is not known", []any{g.Status, strings.Contains(g.text, "high/")}, []any{200, false})
		f("/live/news/index.m3u8", false, "", "Via", "1.1 cache") // it would get no ceiling there
	})
}
