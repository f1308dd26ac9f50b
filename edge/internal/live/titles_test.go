package live

import (
	"context"
	"testing"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/edge/internal/stitch"
	"weir/internal/transport/web"
)

// viaEcho responds with the Via field of the request.
type viaEcho struct{}

func (viaEcho) Fetch(_ context.Context, r *request.Request, _ *cache.Object) (request.Answer, error) {
	return request.Answer{Response: web.NewResponse(200, web.String(r.Header.Get("Via"))), Source: request.FromOrigin}, nil
}

// An origin that admits or logs edges by Via also knows the requests for a title's playlists.
func TestTitlesAreRequestedWithVia(t *testing.T) {
	a := NewPlaylists(PlaylistsOptions{NoPrefetch: true})
	c, err := cache.New(cache.Options{Bytes: 1 << 20, Judge: a.Judge})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	headers := &request.HeaderPolicy{Via: "1.1 edge1"}
	s := New(Options{Steering: func() bool { return false }, Stitcher: new(stitch.Stitcher), Playlists: a, Cache: c, Headers: headers, Parser: request.NewParser(headers, false),
		Peers: alone{}, Next: viaEcho{}})
	if via, err := s.readPlaylist(t.Context(), "/v/index.m3u8", 100); string(via) != headers.Via {
		t.Errorf("Via is %q: %v", via, err)
	}
}
