package edge

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A viewer of HLS does not wait for an origin that lags, and still has a listed segment open.
func TestAListedSegmentThatStillGrowsComesFromTheNextOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lagging := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if strings.HasSuffix(req.Path, ".m3u8") {
				return answering(200, windowOf(10, 5), "Cache-Control", "max-age=1")(ctx, req)
			}
			if strings.HasSuffix(req.Path, "seg13.ts") { // it has abandoned that one
				return web.NewResponse(204, web.Bytes(nil), "Cache-Control", "no-store"), nil
			}
			w, body := spool.NewSlab(spool.SlabOptions{}).New(0)
			time.AfterFunc(6*time.Second, func() { w.Abort(web.ErrAborted) })
			return web.NewResponse(200, body, web.GrowingField, "1"), nil
		})
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true, Hold: -1}, Options{}, lagging, web.HandlerFunc(answering(200, "whole")))
		get(t, e, "/v/index.m3u8")
		says(t, e, "/v/seg12.ts", 200, "whole")
		says(t, e, "/v/seg13.ts", 200, "whole")
		time.Sleep(time.Minute)
	})
}
