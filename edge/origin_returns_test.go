package edge

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// The first of two origins is back after a restart. Another edge has noticed, and its playlists list that
// origin's names; this edge still skips it. Viewers get the segment, not the second origin's 404.
func TestWhatIsListedIsAskedOfAnOriginInBackoffToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var back atomic.Bool
		first := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if !back.Load() {
				return unreachable(ctx, req)
			}
			return answering(200, "a")(ctx, req)
		})
		second := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if strings.HasSuffix(req.Path, ".m3u8") {
				return answering(200, windowOf(10, 5), "Cache-Control", "max-age=1")(ctx, req)
			}
			return answering(404, "no")(ctx, req)
		})
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true, Hold: -1}, Options{}, first, second)
		get(t, e, "/v/index.m3u8")
		back.Store(true)
		says(t, e, "/v/seg12.ts", 200, "a")
		time.Sleep(time.Minute)
	})
}
