package hostaddr

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
)

// unrouted has the ranges beside those of RFC 1918 and RFC 4193 that the internet does not carry. Overlay networks and
// clusters of containers use them.
var unrouted = []netip.Prefix{
	netip.MustParsePrefix("100.64.0.0/10"),   // RFC 6598
	netip.MustParsePrefix("192.0.2.0/24"),    // RFC 5737
	netip.MustParsePrefix("198.51.100.0/24"), // RFC 5737
	netip.MustParsePrefix("203.0.113.0/24"),  // RFC 5737
	netip.MustParsePrefix("198.18.0.0/15"),   // RFC 2544
	netip.MustParsePrefix("240.0.0.0/4"),     // RFC 1112
	netip.MustParsePrefix("2001:db8::/32"),   // RFC 3849
}

// IsOnInternet reports whether what is sent to an address may cross the networks of strangers.
func IsOnInternet(a netip.Addr) bool {
	a = a.Unmap().WithZone("")
	return a.IsGlobalUnicast() && !a.IsPrivate() && !slices.ContainsFunc(unrouted, func(p netip.Prefix) bool { return p.Contains(a) })
}

// ErrExposed refuses a connection on which secrets or media would travel in the clear.
var ErrExposed = errors.New("strangers could read plain HTTP to this address of the internet: " +
	"use https or a private network, or set fetch.trust_network: true (in an encoder, encoder.trust_network)")

// CrossesInternet reports whether a connection leads to another machine, at an address of the internet.
func CrossesInternet(c net.Conn) bool {
	local, _ := c.LocalAddr().(*net.TCPAddr) // a nil one has the zero address
	remote, _ := c.RemoteAddr().(*net.TCPAddr)
	to := remote.AddrPort().Addr()
	return IsOnInternet(to) && to != local.AddrPort().Addr()
}

// KeepPrivate closes a new connection and returns ErrExposed if it crosses the internet.
func KeepPrivate(c net.Conn) error {
	if !CrossesInternet(c) {
		return nil
	}
	_ = c.Close()
	return ErrExposed
}

// A Dial connects to an address.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// PrivateOnly returns dial with [KeepPrivate] for each of its connections.
func PrivateOnly(dial Dial) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		c, err := dial(ctx, network, address)
		if err == nil {
			err = KeepPrivate(c)
		}
		if err != nil {
			return nil, err
		}
		return c, nil
	}
}
