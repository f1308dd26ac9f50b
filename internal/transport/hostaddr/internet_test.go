package hostaddr

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
)

// A farConn leads to an address, and notes whether it was closed.
type farConn struct {
	net.Conn
	remote string
	closed bool
}

func (c *farConn) LocalAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1)} }

func (c *farConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.remote))
}

func (c *farConn) Close() error {
	c.closed = true
	return nil
}

func TestOnlyPrivateConnectionsStayOpen(t *testing.T) {
	f := func(remote string, want error) {
		t.Helper()
		far := &farConn{remote: remote}
		dial := PrivateOnly(func(context.Context, string, string) (net.Conn, error) { return far, nil })
		if _, err := dial(t.Context(), "tcp", "origin.example:9180"); !errors.Is(err, want) || far.closed != (want != nil) {
			t.Errorf("%s: %v, closed %t", remote, err, far.closed)
		}
	}
	f("11.0.0.1:9180", ErrExposed)
	f("[::ffff:11.0.0.1]:9180", ErrExposed)
	f("10.0.0.2:9180", nil)
	f("100.64.0.2:9180", nil)
	f("[fd00::2]:9180", nil)
	f("127.0.0.1:9180", nil)
}
