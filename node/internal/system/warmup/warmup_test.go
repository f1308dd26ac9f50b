package warmup

import (
	"context"
	"net/http"
	"net/netip"
	"testing"

	"weir/internal/transport/web"
)

func TestEachSpareConnectionIsWarmedUpOnce(t *testing.T) {
	w := &Handler{Next: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.Text(http.StatusOK, "news"), nil
	})}
	f := func(remote, path string, want int) {
		t.Helper()
		body, _, err := web.Fetch(t.Context(), w, &web.Request{Method: http.MethodGet, Path: path, Remote: netip.MustParseAddrPort(remote)}, warmUpBytes)
		if err != nil || len(body) != want {
			t.Errorf("%s gets %d bytes of %s, want %d (%v)", remote, len(body), path, want, err)
		}
	}
	f("192.0.2.1:1000", path, warmUpBytes)
	f("192.0.2.1:1000", path, 0)
	f("192.0.2.1:1001", path, warmUpBytes)
	f("192.0.2.1:1002", "/live/news/index.m3u8", len("news"))
}
