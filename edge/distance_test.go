package edge

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

func TestAFarEdgeGivesNewViewersTheSteadyForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		form := func(name string) string { return "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nhd/" + name + "\n" }
		s := newStudio()
		for _, path := range []string{"/live/news/", "/vod/film/"} {
			s.put(path+"index.m3u8", form("index.m3u8"))
			s.put(path+"steady.m3u8", form("steady.m3u8"))
		}
		s.list("/live/news/hd/index.m3u8", 1, 5)
		var far atomic.Bool
		e := awareEdge(t, live.PlaylistsOptions{}, Options{TooFar: far.Load}, s)
		says(t, e, "/live/news/index.m3u8", 200, form("index.m3u8"))
		far.Store(true)
		says(t, e, "/live/news/index.m3u8", 200, form("steady.m3u8"))
		says(t, e, "/live/news/hd/index.m3u8", 200, windowOf(1, 5))
		says(t, e, "/vod/film/index.m3u8", 200, form("index.m3u8"))
		far.Store(false)
		says(t, e, "/live/news/index.m3u8", 200, form("index.m3u8"))
	})
}

func TestAFarEdgeFetchesTheStartForTheFirstViewer(t *testing.T) {
	for far, wanted := range map[bool]string{false: "[0 0 0 0 0]", true: "[0 0 1 1 1]"} {
		synctest.Test(t, func(t *testing.T) {
			s := newStudio()
			s.list("/live/news/hd/steady.m3u8", 1, 5)
			s.cut("/live/news/hd", 1, 5)
			e := awareEdge(t, live.PlaylistsOptions{}, Options{TooFar: func() bool { return far }}, s)
			says(t, e, "/live/news/hd/steady.m3u8", 200, "")
			synctest.Wait()
			var asked []int
			for n := 1; n <= 5; n++ {
				asked = append(asked, s.asked[fmt.Sprintf("/live/news/hd/seg%d.ts", n)])
			}
			want(t, "requests for each segment", asked, wanted)
		})
	}
}

// trickling returns an origin whose segments take a time to arrive.
func trickling(s *studio, took time.Duration) web.Handler {
	slab := spool.NewSlab(spool.SlabOptions{})
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == "/live/news/hd/steady.m3u8" {
			return s.Serve(ctx, req)
		}
		w, body := slab.New(2)
		w.SetLen(2)
		_, _ = w.Write([]byte("a"))
		time.AfterFunc(took, func() {
			_, _ = w.Write([]byte("b"))
			_ = w.Complete()
		})
		return web.NewResponse(200, body), nil
	})
}

func TestAnEdgeNoticesSegmentsThatArriveMoreSlowlyThanTheyPlay(t *testing.T) {
	f := func(took time.Duration, segments int, wanted time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			s := newStudio()
			s.list("/live/news/hd/steady.m3u8", 1, 5)
			e := awareEdge(t, live.PlaylistsOptions{}, Options{}, trickling(s, took))
			says(t, e, "/live/news/hd/steady.m3u8", 200, "")
			for n := 1; n <= segments; n++ {
				says(t, e, fmt.Sprintf("/live/news/hd/seg%d.ts", n), 200, "ab")
			}
			synctest.Wait()
			got, _ := e.SlowSegments()
			want(t, fmt.Sprint(segments, " segments in ", took), got, wanted)
			wait(time.Minute)
			got, _ = e.SlowSegments()
			want(t, "a minute later", got, time.Duration(0))
		})
	}
	f(1500*time.Millisecond, 4, 0)
	f(2500*time.Millisecond, 1, 0)
	f(2500*time.Millisecond, 4, 2500*time.Millisecond)
}
