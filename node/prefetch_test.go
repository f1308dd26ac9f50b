package node

import (
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/transport/web"
)

// A channel of whole segments comes through an origin and three edges, all over sockets.
// Once its players play, they find each new segment at their edge, whichever it is, and the
// origin is asked for it once.
func TestSegmentsArePrefetchedByEveryEdge(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	tier.In(t, tier.Timing)
	o := startOrigin(t, originConfig())
	way := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: o.Addrs().Viewers})
	tr := &http.Transport{MaxIdleConnsPerHost: 100, DisableCompression: true}
	way.Transport, way.ErrorLog = tr, log.New(io.Discard, "", 0)
	t.Cleanup(tr.CloseIdleConnections)
	var mu sync.Mutex
	asked := map[string]int{} // guarded by mu
	tap := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if path.Ext(r.URL.Path) == ".m4s" {
			mu.Lock()
			asked[r.URL.Path]++
			mu.Unlock()
		}
		way.ServeHTTP(w, r)
	}))
	t.Cleanup(tap.Close)
	edges := edgesOf(t, 3, tap.URL, nil)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	enc, err := bench.NewEncoder(bench.EncoderOptions{Ingest: client(t, o.Addrs().Ingest), Channel: "cam", Rungs: 1, Continuous: true})
	if err != nil {
		t.Fatal(err)
	}
	for range 4 {
		if err := enc.Step(ctx); err != nil {
			t.Fatal(err)
		}
	}
	stats := new(bench.Stats)
	var all sync.WaitGroup
	all.Go(func() { _ = enc.Run(ctx) })
	for i := range 12 {
		v, err := bench.NewViewer(bench.ViewerOptions{Edges: []web.Handler{client(t, edges[i%3].Addrs().Viewers)}, Path: "/live/cam/index.m3u8",
			Stats: stats, Low: bench.Low{On: i%2 > 0}}) // half of them wait for each version, half come by
		if err != nil {
			t.Fatal(err)
		}
		all.Go(func() { _ = v.Play(ctx) })
	}
	segments := func(outcome string) (n float64) {
		for _, e := range edges {
			n += e.counter(t, "weir_edge_requests_total", "kind", "segment", "outcome", outcome)
		}
		return n
	}
	time.Sleep(3 * bench.ClipSegment)
	hits, joined, missed := segments("hit"), segments("joined"), segments("miss")
	time.Sleep(5 * bench.ClipSegment)
	eventually(t, "every edge has prefetched, and viewers have found 40 segments of at least 8", func() bool {
		mu.Lock()
		n := len(asked)
		mu.Unlock()
		return n >= 8 && segments("hit") >= hits+40 &&
			!slices.ContainsFunc(edges, func(e *running) bool { return e.counter(t, "weir_edge_prefetch_total", "result", "fetched") == 0 })
	})
	hits, joined, missed = segments("hit")-hits, segments("joined")-joined, segments("miss")-missed
	stop()
	all.Wait()
	t.Logf("%v found, %v on their way, %v not there; %v", hits, joined, missed, stats.Report())
	tier.AtMost(t, "segments not yet prefetched, per hit", (joined+missed)/hits, 0.2)
	if r := stats.Report(); len(r.Broken) > 0 || len(r.Failures) > 0 {
		t.Error("somebody was disturbed")
	}
	mu.Lock()
	defer mu.Unlock()
	for what, n := range asked {
		if n > 1 && strings.HasPrefix(what, "/live/") {
			t.Errorf("the origin was asked %d times for %s", n, what)
		}
	}
}
