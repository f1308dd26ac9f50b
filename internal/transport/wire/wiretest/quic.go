package wiretest

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"testing"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"
)

// overQUIC returns the client by which b asks over HTTP/3.
func (b *bridge) overQUIC(t *testing.T) http.RoundTripper {
	t.Helper()
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, err := net.ResolveUDPAddr("udp", b.addr)
	if err != nil {
		t.Fatal(err)
	}
	b.local = socket.LocalAddr()
	transport := &quic.Transport{Conn: socket}
	const window = 256 << 10
	client := &http3.Transport{
		DisableCompression: true,
		Dial: func(ctx context.Context, _ string, _ *tls.Config, _ *quic.Config) (*quic.Conn, error) {
			return transport.Dial(ctx, server, clientConfig("h3"), &quic.Config{
				HandshakeIdleTimeout:       soon,
				InitialStreamReceiveWindow: window, MaxStreamReceiveWindow: window,
				InitialConnectionReceiveWindow: window, MaxConnectionReceiveWindow: window,
			})
		},
	}
	t.Cleanup(func() {
		_ = client.Close()
		_ = transport.Close()
		_ = socket.Close()
	})
	return client
}
