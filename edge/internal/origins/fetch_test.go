package origins

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"weir/cache"
	"weir/edge/internal/exchange"
	"weir/edge/internal/request"
	"weir/edge/internal/stitch"
	"weir/internal/transport/web"
)

// After a handover both origins have a new publishing, and other renditions move the channel while each responds.
func TestAChannelThatMovesTwiceStillGetsItsPlaylist(t *testing.T) {
	const path = "/live/c/v/index.m3u8"
	text := []byte("#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:7\n#EXTINF:2,\na-7.m4s\n")
	var origins []request.Origin
	o := New(Options{List: func() []request.Origin { return origins }, Shown: &stitch.Stitcher{}, Hedge: HedgeOff,
		Timeouts: request.Timeouts{Head: time.Minute}, Sender: exchange.New(nil), Log: slog.New(slog.DiscardHandler)})
	asked := ""
	for _, names := range [][2]string{{"A", "B"}, {"B", "A"}} {
		origins = append(origins, request.Origin{Name: names[0], Handler: web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			if req.Method == http.MethodGet {
				asked += names[0]
				o.settle(path, names[1])
			}
			resp := web.NewResponse(http.StatusOK, nil)
			resp.Header.Set(request.PublishingField, "b")
			return resp, nil
		})})
	}
	o.opts.Shown.Stitch(stitch.Version{Path: path, Publishing: "a", Text: text, FromOrigin: true, Now: time.Now()})
	o.settle(path, "A")
	got, err := o.Fetch(t.Context(), &request.Request{Target: request.Target{Class: cache.Playlist, Path: path, Header: &web.Header{}}}, nil)
	if err != nil || asked != "AB" {
		t.Fatalf("asked %q, want A and B; error %v", asked, err)
	}
	got.Response.Close()
}
