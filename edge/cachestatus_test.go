package edge

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// Cache-Status says how and where each response was made (CA-34).
func TestCacheStatusOfEachOutcome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{}
		e := newEdge(t, Options{Node: "e1"}, origin)
		f := func(want, target string) {
			t.Helper()
			if g := get(t, e, target); g.Get("Cache-Status") != want {
				t.Errorf("%s: %q, want %q", target, g.Get("Cache-Status"), want)
			}
		}
		origin.answer = answering(200, "x", "Cache-Control", "max-age=10, stale-while-revalidate=5", "ETag", `"1"`)
		f("e1; fwd=uri-miss; stored; ttl=10; detail=origin", "/a")
		f("e1; hit; ttl=10", "/a")
		time.Sleep(3 * time.Second)
		f("e1; hit; ttl=7", "/a")
		time.Sleep(9 * time.Second)
		origin.answer = answering(304, "", "Cache-Control", "max-age=10, stale-while-revalidate=5", "ETag", `"1"`)
		f("e1; hit; ttl=-2", "/a")
		synctest.Wait()
		f("e1; hit; ttl=10", "/a")
		time.Sleep(16 * time.Second)
		f("e1; fwd=stale; fwd-status=304; stored; ttl=10; detail=origin", "/a")
		origin.answer = answering(200, "x", "Cache-Control", "private")
		f("e1; fwd=uri-miss; detail=origin", "/b")
		origin.answer = answering(200, "x", "Cache-Control", "max-age=100000", "Cache-Status", `"shield"; hit; ttl=3`, "Cache-Status", "mid; fwd=miss")
		f(`"shield"; hit; ttl=3, mid; fwd=miss, e1; fwd=uri-miss; stored; ttl=100000; detail=origin`, "/c")
		f(`"shield"; hit; ttl=3, mid; fwd=miss, e1; hit; ttl=100000`, "/c")
		origin.answer = func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(time.Second)
			return web.NewResponse(200, web.String("x"), "Cache-Control", "max-age=1"), nil
		}
		collapsed := 0
		for _, g := range crowd(e, 3, func(int) *web.Request { return newRequest("GET", "/d") }) {
			if g.Get("Cache-Status") == "e1; fwd=uri-miss; collapsed" {
				collapsed++
			}
		}
		if collapsed != 2 {
			t.Errorf("%d of 3 collapsed, want 2", collapsed)
		}
	})
}

// A stale response that is sent because the origin takes too long is no hit.
func TestCacheStatusOfStaleResponseWhileOriginIsSlow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, err := cache.New(cache.Options{Bytes: 64 << 20, Slab: spool.NewSlab(spool.SlabOptions{}), WaitTimeout: 3 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		var delay time.Duration
		e := newEdge(t, Options{Cache: c}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			time.Sleep(delay)
			return web.NewResponse(200, web.String("x"), "Cache-Control", "max-age=10, stale-if-error=600"), nil
		}})
		get(t, e, "/a")
		time.Sleep(20 * time.Second)
		delay = 8 * time.Second
		if g := get(t, e, "/a"); g.Get("Cache-Status") != "e1; fwd=stale; ttl=-13; detail=origin" {
			t.Error(g.Get("Cache-Status"))
		}
		time.Sleep(delay)
	})
}

func TestCacheStatusCanBeHidden(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEdge(t, Options{HideCacheStatus: true}, &fake{answer: media})
		if g := get(t, e, "/a.m4s"); flat(g).Has("Cache-Status") {
			t.Errorf("%v", g.Flatten())
		}
	})
}

func TestCacheStatusQuotesNodeNameThatIsNoToken(t *testing.T) {
	s := newCacheStatus("1a", false)
	if got := s.hit(3); got != `"1a"; hit; ttl=3` {
		t.Error(got)
	}
}
