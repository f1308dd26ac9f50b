package edge

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

// countingEdge returns an edge that counts its viewers, and the prefix of paths with a token.
func countingEdge(t testing.TB, o Options, origin *fake) (e *Edge, tok string) {
	src, sign := signer(t)
	o.Tokens, o.Audience = src, audience.New(audience.Options{})
	return newEdge(t, o, origin), "/t/" + sign(time.Hour, "/live/news/")
}

func news(e *Edge) audience.Channel {
	for _, c := range e.opts.Audience.Count().Channels {
		if c.Name == "news" {
			return c
		}
	}
	return audience.Channel{}
}

// Players that send CMCD share one cached segment, are counted, and learn the edge's name.
func TestCMCDIsCountedAndAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		e, tok := countingEdge(t, Options{}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			asked++
			if req.Query != "" || req.Header.Has("CMCD-Session") || strings.Contains(req.Path, "gone") {
				return nil, web.Errorf(404, "no such thing")
			}
			return media(ctx, req)
		}})
		const segment = "/live/news/v/1.m4s"
		for _, g := range []got{
			get(t, e, tok+segment+"?CMCD="+url.QueryEscape(`bs,sid="a"`)),
			get(t, e, tok+segment, "CMCD-Session", `msd=300,sid="b",v=2`),
			get(t, e, tok+segment+"?CMCD="+strings.Repeat("%22(", 3000)),
		} {
			if g.Status != 200 || g.Get("CMSD-Dynamic") != `"e1"` {
				t.Errorf("%d %v", g.Status, flat(g))
			}
		}
		if g := get(t, e, tok+segment); g.Get("CMSD-Dynamic") != "" || asked != 1 {
			t.Errorf("the origin was asked %d times; without CMCD: %v", asked, flat(g))
		}
		get(t, e, segment, "CMCD-Session", `sid="refused"`)
		get(t, e, tok+"/live/news/v/gone.m4s", "CMCD-Session", `sid="not found"`)
		ask(t, e, newRequest("HEAD", tok+segment, "CMCD-Session", `sid="head"`))
		if c := news(e); c.Viewers != 3 || c.Quality.Stalls != 1 || c.Quality.FirstFrame != 300*time.Millisecond {
			t.Errorf("%+v", c)
		}
	})
}

// During an outage players report with requests that fail. A token that the edge passes on is no channel.
func TestReportsOfFailedRequestsAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEdge(t, Options{QueryAll: true, Audience: audience.New(audience.Options{})}, &fake{answer: func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if strings.HasSuffix(req.Path, "2.m4s") {
				return unreachable(ctx, req)
			}
			return media(ctx, req)
		}})
		get(t, e, "/t/secret/live/news/v/1.m4s", "CMCD-Session", `sid="a"`)
		g := get(t, e, "/t/secret/live/news/v/2.m4s", "CMCD-Session", `bs,sid="a"`)
		if c := news(e); g.Status != 502 || g.Get("CMSD-Dynamic") == "" || c.Viewers != 1 || c.Quality.Stalls != 1 {
			t.Errorf("%d %v: %+v", g.Status, flat(g), c)
		}
	})
}

func TestEventReportsNeedATokenAndAreBounded(t *testing.T) {
	for _, queryAll := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			e, tok := countingEdge(t, Options{QueryAll: queryAll}, &fake{answer: media})
			get(t, e, tok+"/live/news/v/1.m4s", "CMCD-Session", `sid="a",sta=p`)
			post := func(want int, path, body string) {
				t.Helper()
				req := newRequest("POST", path, "Origin", "https://player.example")
				req.Body = strings.NewReader(body)
				if g := ask(t, e, req); g.Status != want || g.Get(web.AllowOrigin) != "*" {
					t.Errorf("%s: %d %v, want %d", path, g.Status, flat(g), want)
				}
			}
			const path, failure = "/live/news/_cmcd", "e=e,ec=(\"x\"),sid=\"a\"\n"
			post(403, path, failure)
			post(403, tok+"/live/sport/_cmcd", failure)
			post(413, tok+path, strings.Repeat(failure, maxRecords+1))
			post(413, tok+path, failure+strings.Repeat("x", maxReportBytes))
			post(400, tok+path, "e=t,sid=\"a\"\ne=e,sid=\"b\"")
			post(204, tok+path, "\uFEFFe=ps,sid=\"a\",sta=r,ts=1000,v=2\r\n\r\ne=ps,sid=\"a\",sta=p,ts=1700,v=2\r\n")
			e.shared.shedder.Level.Store(1)
			post(429, tok+path, failure)
			e.shared.shedder.Level.Store(0)
			if c := news(e); c.Viewers != 1 || c.Quality.Stalled != 700*time.Millisecond || c.Quality.Errors != 0 {
				t.Errorf("%+v", c)
			}
			g := ask(t, e, newRequest("OPTIONS", tok+path, "Origin", "https://player.example", "Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "content-type"))
			if g.Status != 204 || !web.HasToken(g.Get("Access-Control-Allow-Headers"), "content-type") {
				t.Errorf("preflight: %d %v", g.Status, flat(g))
			}
		})
	}
}

// The bill has the bytes that the listener has sent: those of a range, and none for HEAD.
func TestBytesOfAChannelAreThoseSent(t *testing.T) {
	e, tok := countingEdge(t, Options{}, &fake{answer: answering(200, strings.Repeat("x", 100_000), "Cache-Control", "max-age=60")})
	f, err := wire.NewFast(wire.FastOptions{Handler: e, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = f.Serve(ln) }()
	for _, c := range []struct{ method, bytes string }{{"GET", "0-"}, {"GET", "10-19"}, {"HEAD", "0-"}} {
		req, _ := http.NewRequest(c.method, fmt.Sprintf("http://%s%s/live/news/v/1.m4s", ln.Addr(), tok), nil)
		req.Header.Set("Range", "bytes="+c.bytes)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
	}
	if err := f.Shutdown(t.Context()); err != nil {
		t.Fatal(err)
	}
	if c := news(e); c.Bytes != 100_010 {
		t.Errorf("%d bytes", c.Bytes)
	}
}

// steadyCMCD is what hls.js reports for a viewer who plays without trouble.
func steadyCMCD(viewer int) string {
	return fmt.Sprintf(`bl=(4200),br=(3200),cid="news",d=2000,ltc=2100,mtp=(25400),nor=("seg-00001235.m4s"),ot=v,sf=h,sid="6e2fb550-c457-11e9-bb97-%012d",sn=%d,st=l,sta=p,tb=(6000),v=2`, viewer, viewer)
}

// countedHits returns an edge and requests for a cached segment from so many viewers, with CMCD as hls.js sends it.
func countedHits(t testing.TB, viewers int, counts bool) (*Edge, []*web.Request) {
	e, req := hitCase(t, 2<<10, "/live/news/v/seg-00001234.m4s", "video/mp4")
	if counts {
		e.router.defaultRoute.viewers.counter.Audience = audience.New(audience.Options{})
	}
	var all []*web.Request
	for i := range viewers {
		r := *req
		r.Query = "CMCD=" + url.QueryEscape(steadyCMCD(i))
		all = append(all, &r)
	}
	return e, all
}

func TestCountingAHitMakesNoGarbage(t *testing.T) {
	allocations := func(counts bool) float64 {
		e, reqs := countedHits(t, 1, counts)
		return testing.AllocsPerRun(200, func() { hit(t, e, reqs[0], 2<<10) })
	}
	if with, without := allocations(true), allocations(false); with > without {
		t.Errorf("%v allocations a hit, %v without counting", with, without)
	}
}

func BenchmarkCountedHit(b *testing.B) {
	for _, counts := range []bool{false, true} {
		b.Run(fmt.Sprint("counts=", counts), func(b *testing.B) {
			e, reqs := countedHits(b, 10_000, counts)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				hit(b, e, reqs[i%len(reqs)], 2<<10)
			}
		})
	}
}
