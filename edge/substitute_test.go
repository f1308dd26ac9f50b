package edge

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/token"
)

func unitOf(t *testing.T, rendition string) string {
	packets, err := os.ReadFile("../bench/unit/" + rendition + "/unit.ts")
	if err != nil {
		t.Fatal(err)
	}
	return string(packets)
}

// mpv steps down under a cap and up after it. Where it could not play the lower segment, it gets its own.
func TestHLSInMPEGTSFollowsACeiling(t *testing.T) {
	const high, low, lowList = "/live/news/hd/weir-ts-2.ts", "/live/news/sd/weir-ts-2.ts", "/live/news/sd/ts.m3u8"
	f := func(what, opens string, status int, change func(*studio)) {
		synctest.Test(t, func(t *testing.T) {
			src, _, signed := signerOf(t)
			query := "?" + token.QueryName + "=" + signed(token.Claims{Expires: time.Now().Add(time.Hour), Paths: []string{opens}})
			s := newsStudio()
			s.put(high, unitOf(t, "hi"), "Cache-Control", "max-age=60")
			s.put(low, unitOf(t, "lo"), "Cache-Control", "max-age=60")
			change(s)
			e, set := governed(t, Options{Tokens: src}, withChunks(s, "h264"))
			want(t, what+", before", get(t, e, high+query).Status, 200)
			set(capNews())
			for range 2 {
				want(t, what, get(t, e, high+query).Status, status)
			}
			if status == 302 {
				want(t, what, get(t, e, high+query).Get("Location"), "../sd/weir-ts-2.ts"+query)
				want(t, what+", the lower one", get(t, e, low+query).Status, 200)
				want(t, what+", fetches", s.count(low), 1)
			}
			want(t, what+", the playlist", get(t, e, "/live/news/hd/ts.m3u8"+query).Status, 200)
			set(QualityPolicy{})
			want(t, what+", after", get(t, e, high+query).Status, 200)
		})
	}
	list := func(s *studio, n int) {
		s.put(lowList, strings.ReplaceAll(windowOf(1, n), "seg", "weir-ts-"), "Cache-Control", "max-age=1")
	}
	f("alike", "/", 302, func(*studio) {})
	f("listed late", "/", 302, func(s *studio) {
		list(s, 1)
		time.AfterFunc(time.Second/2, func() { list(s, 2) })
	})
	f("not listed", "/", 200, func(s *studio) { list(s, 1) })
	f("a token for one rendition", "/live/news/hd/", 200, func(*studio) {})
	f("another codec", "/", 200, func(s *studio) { s.put(low, unitOf(t, "hevc")) })
	f("no audio", "/", 200, func(s *studio) { s.put(low, unitOf(t, "mute")) })
	f("encrypted", "/", 200, func(s *studio) { s.put(low, strings.Repeat("x", 1888)) })
	f("lost", "/", 200, func(s *studio) { s.drop(low) })
}

// Apple's players and a resumed download get their own segment.
func TestSomeRequestsKeepTheirSegmentUnderACeiling(t *testing.T) {
	f := func(status int, header ...string) {
		synctest.Test(t, func(t *testing.T) {
			s := newsStudio()
			s.put("/live/news/hd/weir-ts-2.ts", unitOf(t, "hi"), "Cache-Control", "max-age=60")
			s.put("/live/news/sd/weir-ts-2.ts", unitOf(t, "lo"), "Cache-Control", "max-age=60")
			e, set := governed(t, Options{}, withChunks(s, "h264"))
			req := newRequest("GET", "/live/news/hd/weir-ts-2.ts", header...)
			ask(t, e, req)
			set(capNews())
			want(t, strings.Join(header, ": "), ask(t, e, req).Status, status)
		})
	}
	f(302, "User-Agent", "libmpv")
	f(200, "User-Agent", "AppleCoreMedia/1.0.0.21A329 (iPhone; U; CPU OS 17_0 like Mac OS X; en_us)")
	f(302, "Range", "bytes=0-")
	f(206, "Range", "bytes=188-")
}
