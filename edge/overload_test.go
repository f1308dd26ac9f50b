package edge

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/edge/internal/access"
	"weir/edge/internal/live"
	"weir/edge/internal/overload"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

// A gauge is what a test says a node has in use, in percent.
type gauge struct {
	percent       atomic.Int64 // of the requests that it may have
	sent, maxRate atomic.Int64 // bytes, and bytes a second
}

func (g *gauge) usage() overload.Usage {
	return overload.Usage{Requests: g.percent.Load(), MaxRequests: 100, Sent: g.sent.Load(), MaxRate: g.maxRate.Load()}
}

func (g *gauge) set(e *Edge, percent int64) {
	g.percent.Store(percent)
	e.shared.shedder.Measure(time.Now())
}

// flood makes the node send at percent of its bandwidth limit for a while.
func (g *gauge) flood(e *Edge, percent int64) {
	g.percent.Store(0)
	g.maxRate.Store(100_000)
	for range 60 {
		time.Sleep(measureInterval)
		g.sent.Add(measureInterval.Milliseconds() * percent)
		e.shared.shedder.Measure(time.Now())
	}
	g.maxRate.Store(0)
}

func from(addr, target string, pairs ...string) *web.Request {
	req := newRequest("GET", target, pairs...)
	req.Remote = netip.AddrPortFrom(netip.MustParseAddr(addr), 4711)
	return req
}

// Under load, running sessions go on without noticing, and new ones are told to come back later.
func TestLoadSheddingRefusesNewSessionsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g gauge
		e := newEdge(t, Options{Usage: g.usage}, &fake{answer: media})
		f := func(addr, target string, want int) {
			t.Helper()
			got := ask(t, e, from(addr, target))
			if got.Status != want {
				t.Errorf("%s from %s: %d %s, want %d", target, addr, got.Status, got.text, want)
			}
			if want != 503 {
				return
			}
			h := flat(got)
			if after, err := strconv.Atoi(h.Get("Retry-After")); err != nil || after < 1 || after > 5 {
				t.Errorf("Retry-After %q", h.Get("Retry-After"))
			}
			if h.Get("Cache-Control") != "no-store" || h.Get("Access-Control-Allow-Origin") != "*" || !strings.HasPrefix(got.text, "overload_") {
				t.Errorf("%v %q", h, got.text)
			}
		}
		const old, young = "192.0.2.1", "192.0.2.2"
		f(old, "/live/news/index.m3u8", 200)
		f(old, "/live/news/hi/index.m3u8", 200)

		g.set(e, 95) // no new sessions, no DVR, no prefetch
		f(old, "/live/news/hi/index.m3u8", 200)
		f(old, "/live/news/lo/index.m3u8", 200) // another rendition of the same
		f(old, "/live/news/hi/seg1.m4s", 200)
		f(young, "/live/news/hi/seg1.m4s", 200)
		f(young, "/live/news/hi/key.bin", 200)
		f(young, "/live/news/index.m3u8", 503)
		f(young, "/live/news/hi/index.m3u8", 503)
		f(old, "/live/sport/index.m3u8", 503) // one more channel is one more session
		f(old, "/live/news/@20261125T201500Z/hi/index.m3u8", 503)
		f(old, "/vod/film/hi/seg1.m4s", 503)
		if e.shared.shedder.MayPrefetch() {
			t.Error("prefetch goes on")
		}
		f(young, "/live/news/index.m3u8", 503) // to have been refused is not to have been seen

		g.flood(e, 115)
		f(old, "/live/news/hi/seg1.m4s", 503)
		f(old, "/live/news/hi/index.m3u8", 200)
		g.flood(e, 135)
		f(old, "/live/news/hi/index.m3u8", 503)
		f(old, "/live/news/hi/key.bin", 503)

		for range 4 { // playing, live and those who come are back; DVR is not
			g.set(e, 75)
			time.Sleep(calmTime + measureInterval)
		}
		g.set(e, 75)
		f(young, "/live/news/index.m3u8", 200)
		f(old, "/live/news/hi/seg1.m4s", 200)
		for priority, want := range map[string]float64{"joining": 4, "rewinding": 2, "live": 1, "playing": 2, "prefetch": 1} {
			if n := counted(e, "weir_edge_shed_total", priority); n != want {
				t.Errorf("%v refusals of priority %s are counted, want %v", n, priority, want)
			}
		}
	})
}

// A session that was idle for longer than sessionWindow counts as new.
func TestSessionWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g gauge
		e := newEdge(t, Options{Usage: g.usage}, &fake{answer: media})
		f := func(want int) {
			t.Helper()
			if got := ask(t, e, from("192.0.2.1", "/live/news/hi/index.m3u8")); got.Status != want {
				t.Errorf("%d, want %d", got.Status, want)
			}
		}
		f(200)
		g.set(e, 95)
		for range 3 {
			time.Sleep(50 * time.Second)
			f(200)
		}
		time.Sleep(sessionWindow + 2*time.Second)
		f(503)
	})
}

// Many viewers may share an address, and one viewer may change it: where there are tokens these identify
// sessions.
func TestSessionsAreIdentifiedByToken(t *testing.T) {
	var g gauge
	src, sign := signer(t)
	e := newEdge(t, Options{Usage: g.usage, Tokens: src}, &fake{answer: media})
	a, b := sign(time.Hour, "/live/"), sign(2*time.Hour, "/live/")
	f := func(addr, token string, want int) {
		t.Helper()
		if got := ask(t, e, from(addr, "/t/"+token+"/live/news/index.m3u8")); got.Status != want {
			t.Errorf("%d, want %d", got.Status, want)
		}
	}
	f("192.0.2.1", a, 200)
	g.set(e, 95)
	f("192.0.2.1", b, 503)
	f("198.51.100.7", a, 200)
	f("192.0.2.1", "x"+a, 403) // a token that is none is no session, and no new one either
}

// Run measures four times a second, and returns when its context is done.
func TestRunMeasuresLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g gauge
		e := newEdge(t, Options{Usage: g.usage}, &fake{answer: media})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- e.Run(ctx) }()
		g.percent.Store(95)
		time.Sleep(2 * measureInterval)
		synctest.Wait()
		if o := e.Overload(); o.Level != 3 || o.Load != 0.95 || strings.Join(o.Refused, " ") != "joining rewinding extras prefetch" || o.Usage.Requests != 95 {
			t.Errorf("%+v", o)
		}
		if r := counted(e, "weir_edge_load_ratio", "requests"); r != 0.95 {
			t.Errorf("load %v", r)
		}
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// A client that sends too many requests gets 429 with Retry-After. Others at neighbouring addresses are
// served, and so is the client later.
func TestRateOfAnAddressIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		up := &fake{answer: media}
		e := newEdge(t, Options{Clients: limit.New(limit.Rules{Address: limit.Rate{PerSecond: 2, Burst: 5}})}, up)
		statuses := map[int]int{}
		for i := range 20 {
			got := ask(t, e, from("192.0.2.1", "/live/news/hi/seg"+strconv.Itoa(i)+".m4s"))
			statuses[got.Status]++
			if got.Status == 429 {
				if h := flat(got); h.Get("Retry-After") != "1" || h.Get("Access-Control-Allow-Origin") != "*" || h.Get("Cache-Control") != "no-store" {
					t.Errorf("%v", h)
				}
			}
		}
		if statuses[200] != 5 || statuses[429] != 15 || up.count() != 5 {
			t.Errorf("%v, upstream asked %d times", statuses, up.count())
		}
		if got := ask(t, e, from("192.0.2.2", "/live/news/hi/seg0.m4s")); got.Status != 200 {
			t.Errorf("a neighbour gets %d", got.Status)
		}
		time.Sleep(time.Second)
		if got := ask(t, e, from("192.0.2.1", "/live/news/hi/seg0.m4s")); got.Status != 200 {
			t.Errorf("%d after a second", got.Status)
		}
		refusals := e.router.defaultRoute.reply.metrics.refused.WithLabelValues(access.ReasonAddressRate)
		if n := testutil.ToFloat64(refusals); n != 15 {
			t.Errorf("%v refusals counted", n)
		}
	})
}

// A request that Start leaves pending is counted once.
func TestRateLimitCountsARequestOnce(t *testing.T) {
	for _, method := range []string{"GET", "POST"} {
		e := newEdge(t, Options{QueryAll: true, Clients: limit.New(limit.Rules{Address: limit.Rate{PerSecond: 0.001, Burst: 4}})}, &fake{answer: media})
		served := 0
		for range 10 {
			req := from("192.0.2.1", "/live/news/hi/seg1.m4s")
			req.Method = method
			if starting(e, req).Status == 200 {
				served++
			}
		}
		if served != 4 {
			t.Errorf("%s: %d served of a burst of 4", method, served)
		}
	}
}

// A token that many share is rate-limited at all addresses together. A forged token does not count
// against the one that it imitates.
func TestRateOfATokenIsLimited(t *testing.T) {
	src, sign := signer(t)
	e := newEdge(t, Options{Tokens: src, Clients: limit.New(limit.Rules{Token: limit.Rate{PerSecond: 0.001, Burst: 3}})}, &fake{answer: media})
	a, b := sign(time.Hour, "/live/"), sign(2*time.Hour, "/live/")
	f := func(i int, token string, want int) {
		t.Helper()
		if got := ask(t, e, from("192.0.2."+strconv.Itoa(i), "/t/"+token+"/live/news/hi/seg1.m4s")); got.Status != want {
			t.Errorf("%d: %s, want %d", got.Status, got.text, want)
		}
	}
	forged := a[:strings.LastIndexByte(a, '.')+1] + "AAAA"
	for i := range 10 {
		f(i, forged, 403)
	}
	for i := range 3 {
		f(i, a, 200)
	}
	f(4, a, 429)
	f(4, b, 200)
}

// Requests with invalid tokens count against the limit of their address.
func TestRefusedTokensCountForTheirAddress(t *testing.T) {
	src, _ := signer(t)
	e := newEdge(t, Options{Tokens: src, Clients: limit.New(limit.Rules{Address: limit.Rate{PerSecond: 0.001, Burst: 3}})}, &fake{answer: media})
	for i := range 5 {
		want := 403
		if i >= 3 {
			want = 429
		}
		if got := ask(t, e, from("192.0.2.1", "/t/a.b.c"+strconv.Itoa(i)+"/live/news/hi/seg1.m4s")); got.Status != want {
			t.Errorf("attempt %d: %d, want %d", i, got.Status, want)
		}
	}
}

// Behind a load balancer clients are told apart by what it says. Other clients cannot claim an address.
func TestRateLimitUsesClientBehindTrustedProxy(t *testing.T) {
	e := newEdge(t, Options{Clients: limit.New(limit.Rules{Address: limit.Rate{PerSecond: 0.001, Burst: 2},
		Proxies: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}})}, &fake{answer: media})
	f := func(peer, says string, want int) {
		t.Helper()
		if got := ask(t, e, from(peer, "/live/news/hi/seg1.m4s", "X-Forwarded-For", says)); got.Status != want {
			t.Errorf("%s says %s: %d, want %d", peer, says, got.Status, want)
		}
	}
	f("10.0.0.1", "192.0.2.1", 200)
	f("10.0.0.2", "192.0.2.1", 200)
	f("10.0.0.1", "192.0.2.1", 429)
	f("10.0.0.1", "192.0.2.2", 200)
	for i := range 5 { // who is no proxy invents a new address each time
		want := 200
		if i >= 2 {
			want = 429
		}
		f("203.0.113.5", "198.51.100."+strconv.Itoa(i), want)
	}
}

// Segments have a minimum rate according to their rendition. Other objects have none.
func TestMinRateOfSegments(t *testing.T) {
	e := newEdge(t, Options{MinRate: func(path string) int64 { return int64(len(path)) }}, &fake{answer: media})
	f := func(target string, want int64) {
		t.Helper()
		for range 2 { // from upstream, and from the cache
			if got := get(t, e, target); got.MinRate != want {
				t.Errorf("%s demands %d, want %d", target, got.MinRate, want)
			}
		}
	}
	f("/live/news/hi/seg1.m4s", 22)
	f("/live/news/hi/index.m3u8", 0)
}

// A player may pause within a segment of a film or of catch-up while the edge has room, and within no live one.
func TestOnlyRecordingsMayBePaused(t *testing.T) {
	var g gauge
	const span = "/live/news/@1-2/hi/index.m3u8"
	s := newStudio()
	s.put(span, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n../../hi/seg0.m4s\n#EXT-X-ENDLIST\n", "Cache-Control", "max-age=60")
	for _, path := range []string{"/live/news/hi/seg0.m4s", "/live/news/hi/seg1.m4s", "/vod/f/1.m4s"} {
		s.put(path, "media", "Cache-Control", "max-age=60")
	}
	e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Usage: g.usage}, s)
	get(t, e, span)
	want(t, "a live segment may be paused", get(t, e, "/live/news/hi/seg1.m4s").MayPause != nil, false)
	passing := newEdge(t, Options{}, &fake{answer: answering(200, "media", "Cache-Control", "no-store")})
	want(t, "what passes through may be paused", get(t, passing, "/vod/f/1.m4s").MayPause != nil, false)
	film, past := get(t, e, "/vod/f/1.m4s", "Range", "bytes=1-").MayPause, get(t, e, "/live/news/hi/seg0.m4s").MayPause
	want(t, "recordings may be paused", film() && past(), true)
	g.set(e, 92)
	want(t, "they may while new viewers are refused", film() && past(), true)
	g.set(e, 96)
	want(t, "they may when requests run out", film() || past(), false)
	want(t, "pauses that were ended", counted(e, "weir_edge_refused_total", reasonPaused), 2)
}

// Paused viewers hold at most five eighths of the cache, so that it still stores for those who watch.
func TestPausedViewersLeaveRoomInTheCache(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		e := newEdge(t, Options{}, &fake{answer: answering(200, strings.Repeat("m", 15<<20), "Cache-Control", "max-age=60")})
		var may []func() bool
		for i := range 3 {
			may = append(may, get(t, e, fmt.Sprintf("/vod/f/%d.m4s", i)).MayPause)
		}
		for range 5 {
			want(t, "who may pause in 64 MiB", [...]bool{may[0](), may[1](), may[2]()}, [...]bool{true, true, false})
			time.Sleep(time.Second)
		}
		for range 200 {
			resp, _ := e.Serve(t.Context(), newRequest("GET", "/vod/f/0.m4s"))
			want(t, "another viewer may pause in the same segment", resp.MayPause(), true)
			resp.Close()
		}
		time.Sleep(pauseLease)
		want(t, "the third may when the second has gone on", may[0]() && may[2](), true)
	})
}

// BenchmarkEnter is what admission adds to a hit.
func BenchmarkEnter(b *testing.B) {
	var g gauge
	many := limit.Rate{PerSecond: 1e9, Burst: 1 << 20}
	for _, c := range []struct {
		name, path string
		o          Options
	}{
		{"nothing/segment", "/live/news/hi/seg1.m4s", Options{}},
		{"order/segment", "/live/news/hi/seg1.m4s", Options{Usage: g.usage}},
		{"order/playlist", "/live/news/hi/index.m3u8", Options{Usage: g.usage}},
		{"order+rates/segment", "/live/news/hi/seg1.m4s", Options{Usage: g.usage, Clients: limit.New(limit.Rules{Address: many, Token: many})}},
	} {
		b.Run(c.name, func(b *testing.B) {
			src, sign := signer(b)
			c.o.Tokens = src
			e := newEdge(b, c.o, &fake{answer: media})
			req := newRequest("GET", "/t/"+sign(time.Hour, "/live/news/")+c.path)
			var q access.Request
			if err := e.router.defaultRoute.access.Parse(req, &q); err != nil {
				b.Fatal(err)
			}
			b.Run("authorize", func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if err := e.router.defaultRoute.access.Authorize(req, &q); err != nil {
						b.Fatal(err)
					}
				}
			})
			b.Run("enter", func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if err := e.router.defaultRoute.access.Enter(req, &q); err != nil {
						b.Fatal(err)
					}
				}
			})
		})
	}
}
