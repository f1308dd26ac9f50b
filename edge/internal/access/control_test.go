package access

import (
	"net/netip"
	"testing"

	"weir/edge/internal/overload"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

func TestChannelOf(t *testing.T) {
	f := func(path, want string) {
		t.Helper()
		if got := channelOf(path); got != want {
			t.Errorf("%s belongs to %q, want %q", path, got, want)
		}
	}
	f("/live/news/index.m3u8", "/live/news")
	f("/live/news/hi/index.m3u8", "/live/news")
	f("/live/news/hi/a/b.m3u8", "/live/news")
	f("/hls/news.m3u8", "/hls")
	f("/news.m3u8", "")
}

// Behind a proxy that terminates TLS, X-Forwarded-Proto says which URI the player requested and its
// token has to match. From any other address the field is ignored.
func TestForwardedProtoIsTrustedFromProxiesOnly(t *testing.T) {
	clients := limit.New(limit.Rules{Proxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.1/32")}})
	c := New(Options{Clients: clients, Shedder: &overload.Shedder{}})
	req := &web.Request{Method: "GET", Path: "/a", Header: web.NewHeader("X-Forwarded-Proto", "https")}
	req.Remote = netip.MustParseAddrPort("192.0.2.1:1")
	if !c.overTLS(req) {
		t.Error("X-Forwarded-Proto of a trusted proxy is ignored")
	}
	req.Remote = netip.MustParseAddrPort("192.0.2.2:1")
	if c.overTLS(req) {
		t.Error("X-Forwarded-Proto of a client is trusted")
	}
}

func TestCookiePathHasTheTokensDepth(t *testing.T) {
	for _, c := range []struct {
		path  string
		depth int
		want  string
		ok    bool
	}{
		{"/foo/bar/1.ts", 0, "/", true}, {"/foo/bar/1.ts", 1, "/foo/", true}, {"/foo/bar/1.ts", 2, "/foo/bar/", true},
		{"/foo/bar/1.ts", 3, "/foo/bar/1.ts", true}, {"/foo/bar/1.ts", 4, "", false}, {"/foo/", 1, "/foo/", true}, {"/foo/", 2, "", false}, {"/", 1, "", false}, {"/a;b/c", 1, "", false},
	} {
		if got, ok := cookiePath(c.path, c.depth); got != c.want || ok != c.ok {
			t.Errorf("%s, %d segments: %q, %v", c.path, c.depth, got, ok)
		}
	}
}
