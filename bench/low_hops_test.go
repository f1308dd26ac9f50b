package bench_test

import (
	"context"
	"net"
	"net/url"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/cache"
	"weir/edge"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/internal/transport/wire"
	"weir/origin"
)

// socket puts a handler behind a port of this machine and returns a client of it.
func socket(b *testing.B, serve func(net.Listener) error, shut func(context.Context) error) *upstream.Client {
	b.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		b.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { _ = serve(ln) })
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: ln.Addr().String()}})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = shut(ctx)
		c.Close()
		running.Wait()
	})
	return c
}

func fast(b *testing.B, h web.Handler) *upstream.Client {
	b.Helper()
	s, err := wire.NewFast(wire.FastOptions{Handler: h})
	if err != nil {
		b.Fatal(err)
	}
	return socket(b, s.Serve, s.Shutdown)
}

// A part on its way from its encoder to a viewer behind two edges, over sockets: 10 players, half
// of which ask for parts ahead, watch two seconds of three streams an iteration.
func BenchmarkPartsBehindTwoEdges(b *testing.B) {
	o, err := origin.New(origin.Options{OpenIngest: true})
	if err != nil {
		b.Fatal(err)
	}
	ctx, stop := context.WithCancel(b.Context())
	var all sync.WaitGroup
	all.Go(func() { _ = o.Run(ctx) })
	in, err := wire.NewNet(wire.NetOptions{Handler: o.Ingest()})
	if err != nil {
		b.Fatal(err)
	}
	ingest := socket(b, in.Serve, in.Shutdown)
	upstream := fast(b, o.Viewers())
	for _, name := range []string{"owner", "edge"} {
		aware, from := edge.NewAware(edge.AwareOptions{}), upstream
		c, err := cache.New(cache.Options{Bytes: 64 << 20, Judge: aware.Judge})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(c.Close)
		e, err := edge.New(edge.Options{Node: name, Cache: c, Aware: aware,
			Origins: func() []edge.Origin { return []edge.Origin{{Name: "up", Handler: from}} }})
		if err != nil {
			b.Fatal(err)
		}
		upstream = fast(b, e)
	}
	clock, stats := new(bench.Clock), new(bench.Stats)
	feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: ingest, Channel: "c", Clock: clock})
	if err != nil {
		b.Fatal(err)
	}
	if err := feed.Step(ctx, 7*time.Second); err != nil {
		b.Fatal(err)
	}
	for i := range 10 {
		v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{upstream}, Path: "/live/c/index.m3u8", Rung: i % 2, Stats: stats,
			Low: bench.Low{On: true, Hints: i%2 == 1, Clock: clock}})
		if err != nil {
			b.Fatal(err)
		}
		all.Go(func() { _ = v.Play(ctx) })
	}
	for b.Loop() {
		if err := feed.Step(ctx, 2*time.Second); err != nil {
			b.Fatal(err)
		}
	}
	r := stats.Report()
	stop()
	feed.Kill()
	all.Wait()
	if len(r.Broken) > 0 || len(r.Failures) > 0 || r.Parts == 0 {
		b.Fatal(r)
	}
	b.ReportMetric(float64(r.Part[0].Microseconds())/1e3, "p50-ms")
	b.ReportMetric(float64(r.Part[1].Microseconds())/1e3, "p99-ms")
	b.ReportMetric(float64(r.Stalls), "stalls")
	b.Log(r)
}
