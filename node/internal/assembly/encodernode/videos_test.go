package encodernode

import (
	"context"
	"errors"
	"net"
	"testing"

	"weir/internal/transport/hostaddr"
	"weir/node/config"
)

// A farConn is no socket, and says that it leads across the internet.
type farConn struct{ net.Conn }

func (farConn) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)} }
func (farConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(11, 0, 0, 1)} }
func (farConn) Close() error         { return nil }

func TestAnEncodersKeyStaysOffTheInternetByDefault(t *testing.T) {
	cfg := config.DefaultOrigin().Encoder
	cfg.Origins = []string{"http://a.example", "http://b.example:8081", "https://c.example"}
	f := func(address string, want error) {
		t.Helper()
		dial := dialIngest(&cfg, func(context.Context, string, string) (net.Conn, error) { return farConn{}, nil })
		if _, err := dial(t.Context(), "tcp", address); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", address, err, want)
		}
	}
	f("a.example:80", hostaddr.ErrExposed)
	f("b.example:8081", hostaddr.ErrExposed)
	f("b.example:8084", nil) // a tunnel
	f("c.example:443", nil)
	cfg.TrustNetwork = true
	f("a.example:80", nil)
}
