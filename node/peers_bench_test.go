package node

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
)

// What it costs a viewer that their edge has not got a segment yet and has to ask the
// one that owns it, over sockets: the metrics are the 50th and 99th percentile of
// what it takes beyond a plain hit on the same segment. The caches are full by then, as
// they are after some minutes: memory that the system hands out for the first time costs
// as much again.
func BenchmarkHitThroughTheOwner(b *testing.B) {
	body := []byte(strings.Repeat("m", 100<<10))
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=3600")
		w.Header().Set("Content-Type", "video/mp4")
		_, _ = w.Write(body)
	}))
	defer origin.Close()
	var edges []*running
	for i := range 2 {
		c := edgeConfig(origin.URL)
		c.Name, c.Cluster.Secret, c.Cache.Memory = fmt.Sprintf("edge%d", i), "cluster-secret-16", 48<<20
		if i > 0 {
			c.Cluster.Join = []string{edges[0].Addrs().Gossip}
		}
		edges = append(edges, startEdge(b, c))
	}
	for _, e := range edges {
		eventually(b, "the edges find each other", func() bool {
			code, text, err := try("GET", "http://"+e.Addrs().Admin+"/-/ready")
			return err == nil && code == 200 && strings.Contains(text, `"members": 2`)
		})
	}
	get := func(e *running, i int) (took time.Duration, status string) {
		start := time.Now()
		resp, err := http.Get(fmt.Sprintf("http://%s/live/%d.m4s", e.Addrs().Viewers, i))
		if err != nil {
			b.Fatal(err)
		}
		defer resp.Body.Close()
		if _, err := io.Copy(io.Discard, resp.Body); err != nil {
			b.Fatal(err)
		}
		return time.Since(start), resp.Header.Get("Cache-Status")
	}
	for i := range 1000 {
		get(edges[i%2], 1<<30+i/2)
	}
	b.ResetTimer()
	const batch = 100
	var through, plain []time.Duration
	for i := 0; len(through) < b.N; i++ {
		if i%batch == 0 {
			b.StopTimer()
			for j := range batch {
				get(edges[1], i+j)
			}
			b.StartTimer()
		}
		took, how := get(edges[0], i)
		if !strings.Contains(how, "detail=peer") {
			continue // it is this edge's own
		}
		through = append(through, took)
		again, how := get(edges[0], i)
		if !strings.Contains(how, "; hit") {
			b.Fatalf("not a hit: %s", how)
		}
		plain = append(plain, again)
	}
	b.StopTimer()
	slices.Sort(through)
	slices.Sort(plain)
	at := func(d []time.Duration, share float64) float64 {
		return float64(d[int(share*float64(len(d)-1))]) / float64(time.Microsecond)
	}
	b.ReportMetric(at(plain, 0.5), "hit-p50-µs")
	b.ReportMetric(at(plain, 0.99), "hit-p99-µs")
	b.ReportMetric(at(through, 0.5)-at(plain, 0.5), "more-p50-µs")
	b.ReportMetric(at(through, 0.99)-at(plain, 0.99), "more-p99-µs")
}
