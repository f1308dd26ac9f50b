package upstream

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"sync/atomic"
	"testing"

	"weir/internal/transport/web"
)

// A disguised connection of the loopback claims other addresses.
type disguised struct {
	net.Conn
	local, remote string
}

func tcpAddr(ip string) net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 80))
}

func (d disguised) LocalAddr() net.Addr  { return tcpAddr(d.local) }
func (d disguised) RemoteAddr() net.Addr { return tcpAddr(d.remote) }

// A name that leads to the internet gets no request in the clear, so nobody on the way reads the pull key.
func TestAPrivateClientSendsNothingPlainAcrossTheInternet(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer server.Close()
	f := func(private bool, local, remote string, want int32) {
		t.Helper()
		requests.Store(0)
		c, err := New(Options{Base: &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, Private: private,
			Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
				conn, err := new(net.Dialer).DialContext(ctx, network, addr)
				return disguised{conn, local, remote}, err
			}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		resp, err := c.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: "/"})
		if err == nil {
			resp.Close()
		}
		if got := requests.Load(); got != want || want == 0 && web.ReasonOf(err) != "upstream_tls" {
			t.Errorf("from %s to %s: %d requests, %v", local, remote, got, err)
		}
	}
	f(true, "10.0.0.1", "11.0.0.2", 0)
	f(true, "2a00::1", "2a00::2", 0)
	f(true, "10.0.0.1", "10.0.0.2", 1)
	f(true, "11.0.0.2", "11.0.0.2", 1)
	f(false, "10.0.0.1", "11.0.0.2", 1)
}
