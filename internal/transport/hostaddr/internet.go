package hostaddr

import (
	"context"
	"errors"
	"net"
)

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
