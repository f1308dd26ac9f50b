package edge

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// A readOnce is a body that can be drained once, as one from the network.
type readOnce struct {
	web.Body
	t    *testing.T
	used bool
}

func (r *readOnce) Drain(ctx context.Context, w io.Writer) (int64, error) {
	if r.used {
		r.t.Error("the body is drained twice")
	}
	r.used = true
	return web.Copy(ctx, w, r.Body, 0)
}

// A packager that writes its playlist in place truncates it first. Players give a stream up whose
// playlist is empty, and come back after an error: they are shown the last version, and where
// there is none they are told when to come back.
func TestAnEmptyPlaylistIsShownToNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		s.list("/v/index.m3u8", 1, 5)
		s.put("/w/index.m3u8", "")
		s.put("/v/empty.ts", "")
		origin := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			resp, err := s.Serve(ctx, req)
			if resp.Body != nil {
				resp.Body = &readOnce{Body: resp.Body, t: t}
			}
			return resp, err
		})
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{}, origin)
		says(t, e, "/v/index.m3u8", 200, windowOf(1, 5))
		wait(1500 * time.Millisecond)
		s.put("/v/index.m3u8", "")
		says(t, e, "/v/index.m3u8", 200, windowOf(1, 5))
		wait(1500 * time.Millisecond)
		s.list("/v/index.m3u8", 2, 5)
		says(t, e, "/v/index.m3u8", 200, windowOf(2, 5))

		if g := get(t, e, "/w/index.m3u8"); g.Status != 502 || g.Get("Retry-After") != "1" {
			t.Errorf("%d %v", g.Status, g.Flatten())
		}
		says(t, e, "/v/empty.ts", 200, "")
		proxy := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{QueryAll: true}, origin)
		says(t, proxy, "/w/index.m3u8", 200, "") // it is not for a proxy to judge
	})
}
