package web

import (
	"net/netip"
	"testing"
)

// Whoever comes through the proxy gets the public URL, however the proxy is set up. Whoever has another way to the
// service keeps it.
func TestThePublicURLCoversWhatCameThroughTheProxy(t *testing.T) {
	u := PublicURL("https://tv.example.com/tv")
	var by Arrival
	var like Request
	f := func(want bool, host string, fields ...string) {
		t.Helper()
		req := like
		req.Host, req.Header = host, NewHeader(fields...)
		if got := u.Covers(&req, by); got != want {
			t.Errorf("%s covers %s %q: %t", u, host, fields, got)
		}
	}
	const client = "X-Forwarded-For"
	f(true, "tv.example.com")
	f(true, "TV.example.com.:443")
	f(true, "tv.example.com:8090", client, "192.0.2.1")
	f(true, "edge.internal:8090", "X-Forwarded-Host", "tv.example.com, inner.example")
	f(true, "127.0.0.1:8090", client, "192.0.2.1")
	f(true, "[::ffff:10.0.0.2]:8090", "Via", "1.1 Caddy")
	f(true, "[::1]", "Forwarded", "for=192.0.2.1")
	f(true, "weir:8090", "X-Real-IP", "192.0.2.1")
	f(false, "tv.example.com:8090")
	f(false, "192.168.1.5:8090")
	f(false, "127.0.0.1:8090")
	f(false, "tv.example.org", client, "192.0.2.1")
	f(false, "tv.example.com.evil.example", client, "192.0.2.1")
	f(false, "127.0.0.1:8090", "X-Forwarded-Host", "tv.example.org")

	like = Request{HTTP10: true, Remote: netip.MustParseAddrPort("127.0.0.1:4000")}
	f(true, "127.0.0.1:8090")
	like.Remote = netip.MustParseAddrPort("192.168.1.7:4000")
	f(false, "192.168.1.5:8090")
	by = Arrival{Trusted: true}
	f(true, "192.168.1.5:8090")
	like = Request{Remote: netip.MustParseAddrPort("127.0.0.1:4000")} // a browser on the proxy's machine
	f(false, "127.0.0.1:8090")
	f(false, "localhost:8090")
	f(false, "tv.example.com:8090")
	by.OnPort80 = true
	f(false, "localhost")
	f(true, "tv.example.com") // by a proxy that only ends TLS

	by = Arrival{OnPort80: true}
	f(false, "tv.example.com") // a set-top box without TLS
	f(true, "tv.example.com", client, "192.0.2.1")
	like.TLS = true
	f(true, "tv.example.com")
	f(false, "tv.example.com:8443")

	u = "http://tv.example.com:8090"
	f(false, "tv.example.com")
	like.TLS = false
	f(true, "tv.example.com:8090")
	u = ""
	f(false, "127.0.0.1", client, "192.0.2.1")
}
