package node

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
)

// client asks a node over sockets.
func client(t *testing.T, addr string) *upstream.Client {
	t.Helper()
	c, err := upstream.New(upstream.Options{Base: &url.URL{Scheme: "http", Host: addr}, MaxConns: 1000})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// Two channels come by parts through an origin and two edges, all over sockets, and
// three times all connections to the origin break. No request fails, no playlist lies,
// the origin is asked for each version and part mostly once, again only where a
// connection broke, and nothing is left in the end.
func TestLowLatencyOverFailingConnections(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	tier.In(t, tier.Timing)
	o := startOrigin(t, originConfig())
	ingest := client(t, o.Addrs().Ingest)
	way := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: o.Addrs().Viewers})
	tr := &http.Transport{MaxIdleConnsPerHost: 1000, DisableCompression: true}
	way.Transport, way.ErrorLog = tr, log.New(io.Discard, "", 0)
	t.Cleanup(tr.CloseIdleConnections)
	var mu sync.Mutex
	asked := map[string]int{} // guarded by mu
	tap := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "" || strings.Contains(r.URL.Path, ".p") {
			mu.Lock()
			asked[r.URL.String()]++
			mu.Unlock()
		}
		way.ServeHTTP(w, r)
	}))
	t.Cleanup(tap.Close)
	var edges []*running
	var endpoints []web.Handler
	for i := range 2 {
		c := edgeConfig(tap.URL)
		c.Name, c.Cluster.Secret = fmt.Sprint("e", i+1), "abcdefghijklmnop"
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		e := startEdge(t, c)
		edges, endpoints = append(edges, e), append(endpoints, client(t, e.Addrs().Viewers))
	}
	for _, e := range edges {
		eventually(t, "two members", func() bool {
			code, body, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
			return err == nil && code == 200 && strings.Contains(body, `"members": 2`)
		})
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	stats := new(bench.Stats)
	var feeds, viewers sync.WaitGroup
	for _, name := range []string{"one", "two"} {
		clock := new(bench.Clock)
		feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: ingest, Channel: name, Clock: clock})
		if err != nil {
			t.Fatal(err)
		}
		if err := feed.Step(ctx, 5*time.Second); err != nil {
			t.Fatal(err)
		}
		feeds.Go(func() { _ = feed.Run(ctx); feed.Kill() })
		for i := range 12 {
			v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{endpoints[i%2]}, Path: "/live/" + name + "/index.m3u8", Rung: i / 2 % 2,
				Stats: stats, Low: bench.Low{On: true, Hints: i%4 < 2, Clock: clock}})
			if err != nil {
				t.Fatal(err)
			}
			viewers.Go(func() { _ = v.Play(ctx) })
		}
	}
	// play waits for progress, not for time: a cut repeats about a dozen requests, however slow the machine is.
	play := func() {
		requested := func() int { mu.Lock(); defer mu.Unlock(); return len(asked) }
		parts, objects := stats.Report().Parts, requested()
		eventually(t, "viewers play on", func() bool {
			time.Sleep(50 * time.Millisecond) // a report is costly
			return stats.Report().Parts >= parts+100 && requested() >= objects+100
		})
	}
	for range 3 {
		play()
		tap.CloseClientConnections()
	}
	play()
	stop()
	viewers.Wait()
	feeds.Wait()
	r := stats.Report()
	t.Log(r)
	for what := range r.Broken {
		t.Error("a playlist lied: ", what)
	}
	if len(r.Failures) > 0 {
		t.Errorf("requests failed: %v", r.Failures)
	}
	tier.AtMost(t, "stalls over failing connections", r.Stalls, 0)
	again := 0
	mu.Lock()
	for what, n := range asked {
		if n > 1 {
			again++
		}
		if n > 3 { // the edge asks again once, and so does net/http where a kept connection breaks
			t.Errorf("%s was asked for %d times", what, n)
		}
	}
	t.Logf("%d questions, %d of them twice", len(asked), again)
	if again > len(asked)/5 {
		t.Errorf("of %d questions %d were asked twice", len(asked), again)
	}
	mu.Unlock()
	for _, e := range edges {
		for _, name := range []string{"weir_cache_blocked", "weir_cache_flights", "weir_cache_parked_bytes", "weir_upstream_in_flight", "weir_http_in_flight"} {
			eventually(t, name+" to be 0", func() bool { return e.counter(t, name) == 0 })
		}
	}
}
