package edge

import (
	"context"
	"runtime"
	"sync"
	"testing"
	"time"

	"weir/cache"
	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// blockingEdge is an edge with all on before a tower, in real time.
func blockingEdge(tb testing.TB, w *tower) (*Edge, func(target string) *web.Request) {
	a := live.NewPlaylists(live.PlaylistsOptions{})
	c, err := cache.New(cache.Options{Bytes: 256 << 20, Judge: a.Judge})
	if err != nil {
		tb.Fatal(err)
	}
	src, sign := signer(tb)
	e := newEdge(tb, Options{Cache: c, Aware: a, Tokens: src}, w)
	prefix := "/t/" + sign(time.Hour, "/v/")
	return e, func(target string) *web.Request {
		return newRequest("GET", prefix+target, "Host", "edge.example", "Accept", "*/*", "Accept-Encoding", "gzip, deflate, br", "Origin", "https://player.example")
	}
}

// BenchmarkParkedViewers is what a viewer takes who waits for the next version of a
// playlist, with the goroutine that waits for them, and how long it takes from its
// publication to the last of ten thousand who have it. Wanted: < 10 KiB, < 20 ms.
func BenchmarkParkedViewers(b *testing.B) {
	const n = 10_000
	w := newTower(20, 2)
	w.cap = time.Minute
	e, ask := blockingEdge(b, w)
	if resp, err := e.Serve(context.Background(), ask("/v/index.m3u8")); err != nil || resp.Status != 200 {
		b.Fatal(err, resp)
	} else {
		resp.Close()
	}
	var bytes, wake float64
	for range b.N {
		var before, after runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&before)
		var all sync.WaitGroup
		target := up(w.next, w.parts)
		for range n {
			req := ask(target)
			all.Go(func() {
				resp, err := e.Serve(context.Background(), req)
				if err != nil || resp.Status != 200 {
					b.Error(err, resp)
					return
				}
				resp.Close()
			})
		}
		for e.opts.Cache.Stats().Blocked < n {
			time.Sleep(time.Millisecond)
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		bytes += float64(after.HeapAlloc-before.HeapAlloc+after.StackInuse-before.StackInuse) / n
		start := time.Now()
		w.publish(w.onward)
		all.Wait()
		wake += time.Since(start).Seconds() * 1000
	}
	b.ReportMetric(bytes/float64(b.N), "B/viewer")
	b.ReportMetric(wake/float64(b.N), "ms/wake")
}

// behindCase is an edge that knows of a newer version than the request asks for.
func behindCase(tb testing.TB) (*Edge, *web.Request) {
	w := newTower(20, 2)
	e, ask := blockingEdge(tb, w)
	for _, target := range []string{"/v/index.m3u8", up(20, 1)} {
		resp, err := e.Serve(context.Background(), ask(target))
		if err != nil || resp.Status != 200 {
			tb.Fatal(err, resp)
		}
		resp.Close()
	}
	return e, ask(up(19, 3))
}

// Who is behind costs what a hit costs.
func TestAnAnswerFromANewerVersionMakesLittleGarbage(t *testing.T) {
	e, req := behindCase(t)
	n := testing.AllocsPerRun(200, func() {
		resp, ok := atOnce(e, req)
		if !ok || resp.Status != 200 {
			t.Fatal("not at hand")
		}
		resp.Close()
	})
	t.Logf("%v allocations", n)
	if n > maxHitAllocs+2 { // the key, in the order of directives
		t.Errorf("%v allocations, at most %v", n, maxHitAllocs+2)
	}
}

func BenchmarkBehind(b *testing.B) {
	e, req := behindCase(b)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			resp, ok := atOnce(e, req)
			if !ok { // there should have been another version for long: upstream is asked once
				resp, _ = e.Serve(context.Background(), req)
			}
			resp.Close()
		}
	})
}
