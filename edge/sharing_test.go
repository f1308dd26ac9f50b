package edge

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/request"
	"weir/edge/internal/visits"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// isShared reports whether a shared cache may store a response, whatever fields its request had.
func isShared(g got) bool {
	now := time.Now()
	return web.Judge(&web.Request{Method: http.MethodGet}, g.Response, now, now).Store
}

// forCaches is an origin that invites every shared cache to store each response.
func forCaches(ctx context.Context, req *web.Request) (*web.Response, error) {
	resp, _ := media(ctx, req)
	if strings.Contains(req.Path, "missing") {
		resp.Status = http.StatusNotFound
	}
	resp.Header.Set("Cache-Control", "public, max-age=60, s-maxage=600")
	resp.Header.Set("CDN-Cache-Control", "max-age=600")
	return resp, nil
}

// admitsAll is a Doorkeeper that knows every session.
type admitsAll struct{}

func (admitsAll) Knows(*visits.Visit) (visits.State, error)  { return visits.Allowed, nil }
func (admitsAll) Begins(context.Context, visits.Visit) error { return nil }

// One viewer must not open a title for those who come after them through the same cache, and an open edge stays cacheable.
func TestOnlyWhatIsOpenToAllMayBeShared(t *testing.T) {
	r := newRegister(t)
	ann := r.put(subscriber.Subscriber{Name: "ann"})[0]
	src, sign := signer(t)
	raw := sign(time.Hour, "/live/")
	f := func(want bool, o Options, prefix, query string, fields ...string) {
		t.Helper()
		for _, all := range []bool{false, true} {
			o.QueryAll = all
			for way, through := range map[string]func(*Edge, *web.Request) got{"Serve": serving, "Start": starting} {
				e := newEdge(t, o, &fake{answer: forCaches})
				for _, c := range []struct {
					file   string
					status int
					fields []string
				}{
					{"index.m3u8", 200, nil}, {"index.m3u8", 200, nil}, {"1.m4s", 200, nil}, {"1.m4s", 200, nil}, {"init.mp4", 200, nil},
					{"preview.jpg", 200, nil}, {"missing.m4s", 404, nil}, {"missing.m4s", 404, nil},
					{"1.m4s", 206, []string{"Range", "bytes=1-2"}}, {"1.m4s", 304, []string{"If-None-Match", `"/live/news/1.m4s"`}},
					{"2.m4s", 200, []string{"If-Match", "*"}}, {"1.m4s", 200, []string{request.CacheField, "a guess"}},
				} {
					g := through(e, newRequest("GET", prefix+"/live/news/"+c.file+query, append(c.fields, fields...)...))
					status := g.Status
					g.Status = http.StatusOK // caches update and join what they have by a 304 and a 206
					if status != c.status || isShared(g) != want {
						t.Errorf("%s, query all %t, %v: %d with %v", way, all, c, status, flat(g))
					}
				}
			}
		}
	}
	f(false, Options{Tokens: src}, "/t/"+raw, "")
	f(false, Options{Tokens: src}, "", "?token="+raw)
	f(false, Options{Tokens: src, QueryVariables: func() bool { return true }}, "", "?token="+raw)
	f(false, Options{Tokens: src}, "", "", "Cookie", "weir_token="+raw)
	f(false, Options{Tokens: src}, "", "", "Authorization", "Bearer "+raw)
	f(false, Options{Subscribers: r.Copy}, ann, "")
	f(false, Options{Subscribers: r.Copy, Public: true}, ann, "")
	f(false, Options{Doorkeeper: admitsAll{}}, "", "")
	f(true, Options{}, "", "")
	f(true, Options{Subscribers: r.Copy, Public: true}, "", "")
	f(true, Options{Doorkeeper: admitsAll{}, DoorkeeperOnlyCounts: true}, "", "")
	f(true, Options{Tokens: src, CDNChecksViewers: func() bool { return true }}, "/t/"+raw, "")
}

func serving(e *Edge, req *web.Request) got {
	resp, _ := e.Serve(context.Background(), req) // only a context that ends is an error
	return read(resp)
}

// starting asks as an event loop does.
func starting(e *Edge, req *web.Request) got {
	woken := make(chan struct{})
	resp, pending := e.Start(req, func() { close(woken) })
	if pending == nil {
		return read(resp)
	}
	<-woken
	resp, ok := pending.TryAnswer()
	if !ok {
		resp, _ = pending.Answer(context.Background())
	}
	return read(resp)
}

func TestACacheSendsTheSegmentsThatTheViewerMayHave(t *testing.T) {
	r := newRegister(t)
	links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob"}, subscriber.Subscriber{Name: "cat", Suspended: true})
	version, viewers := "1", audience.New(audience.Options{})
	e := newEdge(t, Options{Subscribers: r.Copy, Audience: viewers}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
		resp, _ := media(ctx, req)
		resp.Header.Set("ETag", `"`+version+`"`)
		switch {
		case strings.Contains(req.Path, "weak"):
			resp.Header.Set("ETag", `W/"1"`)
		case strings.Contains(req.Path, "own"):
			resp.Header.Set("Cache-Control", "private")
		case strings.Contains(req.Path, "missing"):
			resp.Status = http.StatusNotFound
		}
		return resp, nil
	}})
	const segment = "/live/news/hd/1.m4s"
	keyOf := func(path string) string {
		t.Helper()
		g := get(t, e, path, request.CacheField, wantsKey, "Range", "bytes=1-")
		if g.Status != request.StatusDelegated || g.text != "" || isShared(g) || g.Get(web.AllowOrigin) != "*" {
			t.Errorf("%s: %d %q with %v", path, g.Status, g.text, flat(g))
		}
		return g.Get(request.CacheField)
	}
	key := keyOf(links[0] + segment)
	if keyOf(links[1]+segment) != key || keyOf(links[0]+"/live/sport/hd/1.m4s") == key {
		t.Error("a key must be the same for all viewers, and differ from segment to segment")
	}
	if _, all := viewers.List(func(*visits.Visit) bool { return true }, 10); all != 2 {
		t.Errorf("they count as %d sessions", all)
	}
	if g := get(t, e, links[1]+segment, request.CacheField, key); g.text != "bytes of "+segment || g.Get(request.CacheField) != key || isShared(g) {
		t.Errorf("the fill is %d %q with %v", g.Status, g.text, flat(g))
	}

	unconfirmed := func(status int, path, asked string) {
		t.Helper()
		if g := get(t, e, path, request.CacheField, asked); g.Status != status || g.Get(request.CacheField) != "" || isShared(g) {
			t.Errorf("%s with %s: %d with %v", path, asked, g.Status, flat(g))
		}
	}
	for _, asked := range []string{wantsKey, key} {
		unconfirmed(403, segment, asked)
		unconfirmed(403, links[2]+segment, asked)
		unconfirmed(403, links[0]+"/live/film/hd/1.m4s", asked)
		unconfirmed(200, links[0]+"/live/news/hd/index.m3u8", asked)
		unconfirmed(200, links[0]+"/live/news/hd/weak.m4s", asked)
		unconfirmed(200, links[0]+"/live/news/hd/own.m4s", asked)
		unconfirmed(404, links[0]+"/live/news/hd/missing.m4s", asked)
	}
	unconfirmed(200, links[0]+"/live/news/hd/2.m4s", key)
	if g := get(t, e, links[0]+"/live/news/hd/1.aes-128-1.m4s", request.CacheField, wantsKey, "User-Agent", "VLC/3.0.21 LibVLC/3.0.21"); g.Status != 200 {
		t.Errorf("VLC would receive a length from the cache: %d", g.Status)
	}
	if delegated, filled := counted(e, "weir_edge_cdn_segments_total", "delegated"), counted(e, "weir_edge_cdn_segments_total", "filled"); delegated != 3 || filled != 1 {
		t.Errorf("%v were delegated, and %v filled", delegated, filled)
	}

	version = "2"
	if err := e.Purge(cache.Purge{Scope: cache.Prefix, Value: "/live/"}); err != nil {
		t.Fatal(err)
	}
	unconfirmed(200, links[0]+segment, key)
	if keyOf(links[0]+segment) == key {
		t.Error("other bytes have the same key")
	}
}

// A title that is free now may need a subscription by the time that the cache sends this response to another viewer.
func TestAFillIsPrivateAlsoOnAnOpenEdge(t *testing.T) {
	e := newEdge(t, Options{}, &fake{answer: forCaches})
	const segment = "/live/news/hd/1.m4s"
	key := get(t, e, segment, request.CacheField, wantsKey).Get(request.CacheField)
	if g := get(t, e, segment, request.CacheField, key); key == "" || g.Get(request.CacheField) != key || isShared(g) {
		t.Errorf("the fill for %q has %v", key, flat(g))
	}
	if g := get(t, e, segment); !isShared(g) {
		t.Errorf("without a recipe, the segment has %v", flat(g))
	}
}

// Behind nginx, a viewer of low-latency DASH would wait for the end of each segment that another viewer's request fetches.
func TestAGrowingSegmentIsDelegatedOnlyToACacheThatWantsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEdge(t, Options{}, web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			w, body := spool.NewSlab(spool.SlabOptions{}).New(0)
			w.Append([]byte("a part"))
			time.AfterFunc(time.Second, func() { _ = w.Complete() }) // the viewer's text shows a failure
			return web.NewResponse(http.StatusOK, body, web.GrowingField, "1", "ETag", `"1"`, "Cache-Control", "max-age=60"), nil
		}))
		const segment = "/live/news/hd/1.m4s"
		early := get(t, e, segment, request.CacheField, wantsAnyKey)
		if early.Status != request.StatusDelegated {
			t.Errorf("a cache that wants it: %d", early.Status)
		}
		if g := get(t, e, segment, request.CacheField, wantsKey); g.Status != http.StatusOK || g.text != "a part" {
			t.Errorf("another cache: %d %q", g.Status, g.text)
		}
		if g := get(t, e, segment, request.CacheField, wantsKey); g.Status != request.StatusDelegated || g.Get(request.CacheField) != early.Get(request.CacheField) {
			t.Errorf("once it is whole: %d with %v", g.Status, flat(g))
		}
	})
}
