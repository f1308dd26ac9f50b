package edge

import (
	"context"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/web"
	"weir/token"
)

// An origin may respond to a POST with the file, so a viewer's limit of quality holds for that too. An edge that passes
// methods on looks for no multivariant playlist. It knows those that it has served, also before a reload.
func TestALimitOfQualityHoldsForAPOST(t *testing.T) {
	files := map[string]string{
		"/live/master.m3u8": "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=5000000\nhd/a.m3u8\n",
		"/live/hd/a.m3u8":   "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\nindex.ts\n#EXT-X-ENDLIST\n",
		"/live/hd/index.ts": "media",
	}
	origin := web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		return web.NewResponse(http.StatusOK, web.String(files[req.Path]), "Cache-Control", "max-age=60"), nil
	})
	f := func(path string, reloads bool) {
		synctest.Test(t, func(t *testing.T) {
			tokens, _, sign := signerOf(t)
			link := func(limit int64) string {
				return "/t/" + sign(token.Claims{Paths: []string{"/"}, Expires: time.Now().Add(time.Hour), Most: token.Quality{Bitrate: limit}})
			}
			e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: tokens, QueryAll: !reloads}, origin)
			get(t, e, link(0)+"/live/master.m3u8")
			if reloads {
				e = newEdge(t, Options{Tokens: tokens, QueryAll: true, Aware: e.opts.Aware}, origin)
			}
			post := func(limit int64) int { return ask(t, e, newRequest(http.MethodPost, link(limit)+path)).Status }
			want(t, path+" above the limit", post(1_000_000), http.StatusForbidden)
			want(t, path+" within the limit", post(6_000_000), http.StatusOK)
		})
	}
	f("/live/hd/a.m3u8", false)
	f("/live/hd/index.ts", true) // a GET would leave the check to the origin's offer
}
