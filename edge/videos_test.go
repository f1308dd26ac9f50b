package edge

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/cache"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
)

// smallEdge returns an edge whose cache has room for 32 slices, and admits new viewers of videos up to 16. Its origin has
// the same file at each path below /vod/, and a segment at any other.
func smallEdge(t *testing.T) (e *Edge, files *film, segments *fake) {
	c, err := cache.New(cache.Options{Bytes: 32 * testSlice})
	if err != nil {
		t.Fatal(err)
	}
	files = &film{text: filmText, tag: `"v1"`}
	segments = &fake{answer: answering(200, filmText[:90_000], "ETag", `"s"`, "Cache-Control", "max-age=60")}
	whole, opts := files.handler(), inSlices()
	opts.Cache, opts.Usage = c, new(gauge).usage
	return newEdge(t, opts, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if strings.HasPrefix(req.Path, "/vod/") {
			return whole.Serve(ctx, req)
		}
		return segments.Serve(ctx, req)
	})), files, segments
}

// churn sends more live segments through the cache than it holds, and requests each twice.
func churn(t *testing.T, e *Edge, segments *fake) {
	t.Helper()
	before := segments.count()
	for i := range 100 {
		get(t, e, fmt.Sprintf("/live/news/%d.m4s", before+i/2))
		synctest.Wait()
	}
	want(t, "fetches of 50 live segments", segments.count()-before, 50)
}

func viewerAddress(i int) string { return fmt.Sprintf("10.0.%d.%d", i/256, i%256) }

// Viewers of files who fit read to the end, however slowly, and leave room for live media. The others are refused.
func TestViewersOfFilesBeyondTheBudgetAreRefused(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		e, files, segments := smallEdge(t)
		const start = 13 * testSlice
		open := func(i int) *web.Response {
			req := from(viewerAddress(i), fmt.Sprintf("/vod/%d/f.mp4", i), "Range", fmt.Sprintf("bytes=%d-", start))
			resp, _ := e.Serve(t.Context(), req)
			synctest.Wait()
			return resp
		}
		var viewers sync.WaitGroup
		paused := make(chan struct{})
		for i := range 16 {
			resp := open(i)
			viewers.Go(func() {
				defer resp.Close()
				var got strings.Builder
				_, err := web.Copy(t.Context(), writerFunc(func(p []byte) (int, error) {
					<-paused
					want(t, "may pause", resp.MayPause(), true)
					return got.Write(p)
				}), resp.Body, 0)
				if got.String() != filmText[start:] || err != nil {
					t.Errorf("viewer %d: %d bytes, %v", i, got.Len(), err)
				}
			})
		}
		for i := 16; i < 200; i++ {
			want(t, "a newcomer", read(open(i)).Status, 503)
		}
		want(t, "refusals", counted(e, "weir_edge_refused_total", "overload_videos"), 184)
		churn(t, e, segments)
		seek := open(3)
		want(t, "a viewer who seeks", seek.Status, 206)
		seek.Close()
		close(paused)
		viewers.Wait()
		_, slices := files.asks()
		want(t, "slices fetched", slices, 16*3)
		want(t, "bytes reserved at the end", e.shared.videos.Used(), 0)
		want(t, "a newcomer then", read(open(99)).Status, 206)
	})
}

// Any number of viewers may read a file that fits, and they share its slices also after the cache has evicted those.
func TestViewersOfOneFileShareItsSlices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, files, segments := smallEdge(t)
		for i := range 300 {
			req := from(viewerAddress(i), "/vod/a/f.mp4", "Range", fmt.Sprintf("bytes=%d-", i%15*testSlice))
			resp, _ := e.Serve(t.Context(), req)
			defer resp.Close()
			want(t, "status", resp.Status, 206)
			if i == 20 {
				churn(t, e, segments)
			}
		}
		_, slices := files.asks()
		want(t, "slices fetched beside the first", slices, 14)
	})
}

// A player that reads a file in short ranges costs one fetch for each slice, also in a busy cache.
func TestASliceStaysBetweenShortRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, files, segments := smallEdge(t)
		for at := testSlice; at < 2*testSlice; at += 20_000 {
			got := get(t, e, "/vod/a/f.mp4", "Range", fmt.Sprintf("bytes=%d-%d", at, at+19_999))
			want(t, "the range is right", got.text == filmText[at:at+20_000], true)
			want(t, "bytes reserved", e.shared.videos.Used(), testSlice)
			churn(t, e, segments)
			time.Sleep(10 * time.Second)
		}
		_, slices := files.asks()
		want(t, "slices fetched", slices, 2)
		time.Sleep(10 * time.Second)
		want(t, "bytes reserved after the viewer has left", e.shared.videos.Used(), 0)
	})
}

// A program that reads the first bytes of each file in a library is not refused, and keeps no viewer out.
func TestProbesOfFilesMakeRoomForNewViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, _, _ := smallEdge(t)
		for i := range 20 {
			want(t, "a probe", get(t, e, fmt.Sprintf("/vod/%d/f.mp4", i), "Range", "bytes=0-1023").Status, 206)
		}
		want(t, "a new viewer", ask(t, e, from(viewerAddress(1), "/vod/a/f.mp4")).Status, 200)
		want(t, "refusals", counted(e, "weir_edge_refused_total", "overload_videos"), 0)
	})
}

// An edge without Usage knows no sessions. The slices that a viewer has left behind must not refuse their next seek.
func TestSeeksAreServedWithoutLoadShedding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opts := inSlices()
		opts.SliceHeld = 4 * testSlice
		e := newEdge(t, opts, (&film{text: filmText, tag: `"v1"`}).handler())
		for at := 0; at < 8*testSlice; at += testSlice {
			want(t, "a seek", get(t, e, "/vod/a/f.mp4", "Range", fmt.Sprintf("bytes=%d-%d", at, at+19_999)).Status, 206)
		}
	})
}

// chunks is an origin whose titles are three chunks of 1,000 bytes.
func chunks(ctx context.Context, req *web.Request) (*web.Response, error) {
	dir, name := filepath.Split(req.Path)
	if name == progressive.StreamOffer {
		offer := `[{"path":"` + dir + `weir-0-0.ts","end":3}]`
		return web.NewResponse(200, web.String(offer), "Content-Type", progressive.OfferType), nil
	}
	n, _, isChunk := progressive.ParseChunk(name)
	if !isChunk {
		return media(ctx, req)
	}
	return web.NewResponse(200, web.String(filmText[:1000]), "Cache-Control", "max-age=600",
		progressive.NextField, progressive.ChunkName(n+1, int64(n+1)), progressive.KeyField, "0"), nil
}

// All viewers of MPEG-TS who were admitted may pause, and a chunk counts once for all who are in it.
func TestPausedMPEGTSCountsForItsChunk(t *testing.T) {
	tier.LongIfRaced(t)
	synctest.Test(t, func(t *testing.T) {
		e := newEdge(t, Options{SliceHeld: 400 * 1000}, web.HandlerFunc(chunks))
		var viewers []*web.Response
		for i := range 2000 {
			resp, _ := e.Serve(t.Context(), newRequest("GET", fmt.Sprintf("/vod/%d/index.ts", i%400)))
			viewers = append(viewers, resp)
		}
		want(t, "bytes reserved", e.shared.videos.Used(), 400*1000)
		want(t, "one more video", get(t, e, "/vod/more/index.ts").Status, 503)
		want(t, "a live channel", get(t, e, "/live/news/index.ts").Status, 200)
		for _, resp := range viewers {
			want(t, "may pause", resp.MayPause(), true)
			n, err := web.Copy(t.Context(), io.Discard, resp.Body, 0)
			resp.Close()
			if n != 3000 || err != nil {
				t.Errorf("%d bytes, %v", n, err)
			}
		}
		want(t, "bytes reserved at the end", e.shared.videos.Used(), 0)
	})
}

// Whichever limit is reached, those who watch go on, seek and pause, and only new viewers are refused.
func TestEachLimitRefusesOnlyNewViewers(t *testing.T) {
	for limit, full := range map[string]Usage{
		"requests":  {Requests: 92, MaxRequests: 100},
		"bandwidth": {MaxRate: 400},
		"fills":     {Fills: 100, MaxFills: 100},
		"waiters":   {Waiters: 100, MaxWaiters: 100},
		"memory":    {Held: 92, MaxHeld: 100},
		"processor": {Processor: 1, MaxProcessor: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var now Usage
			e := newEdge(t, Options{Usage: func() Usage { return now }}, web.HandlerFunc(chunks))
			load := func(u Usage) {
				for now = u; now.Sent < 6000; now.Sent += 100 {
					time.Sleep(measureInterval)
					e.shared.shedder.Measure(time.Now())
				}
			}
			f := func(viewer int, status int, paths []string, pairs ...string) {
				t.Helper()
				for _, p := range paths {
					want(t, limit+": "+p, ask(t, e, from(viewerAddress(viewer), p, pairs...)).Status, status)
				}
			}
			starts := []string{"/vod/a/index.m3u8", "/vod/b/index.mpd", "/vod/c/video.mp4", "/vod/d/index.ts",
				"/live/a/index.ts"}
			reloads := []string{"/live/b/hd/index.m3u8", "/live/c/index.mpd", "/live/d/@20261125T201500Z/hd/index.m3u8"}
			further := []string{"/vod/a/sd/index.m3u8", "/vod/a/sd/init.mp4", "/vod/a/sd/7.m4s", "/vod/b/hd/7.m4s"}
			f(1, 200, starts)
			for range 3 { // a long video, whose playlist is not reloaded
				time.Sleep(20 * time.Minute)
				f(1, 200, []string{"/vod/a/hd/1.m4s", "/vod/b/hd/1.m4s", "/vod/c/video.mp4"})
			}
			f(1, 200, reloads)
			stream, _ := e.Serve(t.Context(), newRequest("GET", "/vod/d/index.ts"))

			load(full)
			f(1, 200, reloads)
			f(1, 200, further)
			f(1, 206, []string{"/vod/c/video.mp4"}, "Range", "bytes=1-")
			want(t, limit+": may pause", stream.MayPause(), true)
			want(t, limit+": bytes of the stream", len(read(stream).text), 3000)
			f(1, 503, starts) // a second player at the same address
			f(2, 503, starts)
			f(2, 503, reloads)
			f(2, 503, further)
			want(t, limit+": refusals", counted(e, "weir_edge_overload_refusals_total", limit), 17)
			want(t, limit+": steering sees a full edge", e.Overload().Load >= 0.9, true)

			load(Usage{})
			f(2, 200, starts)
			f(2, 200, reloads)
		})
	}
}
