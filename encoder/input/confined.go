package input

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"

	"weir/internal/transport/dns"
	"weir/internal/transport/hostaddr"
	"weir/internal/transport/outside"
)

// ErrPrivate is why an [Input.ConfinedClient] refuses a server.
var ErrPrivate = errors.New("a URL in a list or an EPG may lead to no private address but that source's own host")

// A fence keeps requests away from private addresses.
type fence struct {
	own    string // the host that may have any address; "": none
	lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	proxy  func(*http.Request) (*url.URL, error)
}

// check returns why a host may not be contacted at an address.
func (f fence) check(ctx context.Context, host string, a netip.Addr) error {
	if hostaddr.LeadsOutside(a) || f.own != "" && strings.EqualFold(host, f.own) {
		return nil
	}
	if f.own != "" {
		own, _ := f.lookup(ctx, f.own) // without its addresses, none is allowed
		if slices.ContainsFunc(own, func(x netip.Addr) bool { return x.Unmap() == a.Unmap() }) {
			return nil
		}
	}
	return fmt.Errorf("%s is refused: %w", a.Unmap(), ErrPrivate)
}

// dial checks each address just before it connects, so neither a redirect nor a changed DNS record gets around it.
func (f fence) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(address) // the dialer reports a bad one
	d := dns.Dialer(connectTimeout)
	d.ControlContext = func(ctx context.Context, _, resolved string, _ syscall.RawConn) error {
		a, err := netip.ParseAddrPort(resolved)
		if err = cmp.Or(err, outside.CheckAddress(resolved)); err != nil { // this takes the place of d.Control
			return err
		}
		return f.check(ctx, host, a.Addr())
	}
	return d.DialContext(ctx, network, address)
}

// A fencedTransport sends a request either by the fence's dial, or through the operator's proxy.
type fencedTransport struct {
	fence
	direct, proxied *transport
}

// RoundTrip implements http.RoundTripper. A proxy dials by itself, so then all addresses of the host are checked first.
func (t *fencedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	through, err := t.proxy(req)
	if err != nil {
		return nil, err
	}
	if through == nil {
		return t.direct.RoundTrip(req)
	}
	if host := req.URL.Hostname(); !strings.EqualFold(host, t.own) {
		all, err := t.lookup(req.Context(), host)
		if err != nil {
			return nil, err
		}
		for _, a := range all {
			if err := t.check(req.Context(), host, a); err != nil {
				return nil, err
			}
		}
	}
	return t.proxied.RoundTrip(req)
}

// CloseIdleConnections is called by that method of the client.
func (t *fencedTransport) CloseIdleConnections() {
	t.direct.CloseIdleConnections()
	t.proxied.CloseIdleConnections()
}

// IsFencedOff reports whether it is clear without DNS that the [Input.ConfinedClient] for own refuses a host.
func IsFencedOff(host, own string) bool {
	a, err := netip.ParseAddr(host)
	if err != nil || hostaddr.LeadsOutside(a) {
		return false
	}
	allowed, err := netip.ParseAddr(withoutPort(own))
	return own == "" || err == nil && allowed.Unmap() != a.Unmap()
}

func withoutPort(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return strings.Trim(address, "[]")
}

// ConfinedClient is [Input.Client] for a URL that a list or an EPG has named. It connects to no private address but
// those of own, which is that source's host, with or without a port. A file has "".
func (in *Input) ConfinedClient(own string) *http.Client {
	fenced := in.Under(Rules{Fenced: true, Own: own})
	return fenced.Client()
}

func (in *Input) fence() fence {
	return fence{own: withoutPort(in.rules.Own), lookup: dns.Lookup, proxy: proxy}
}

func (in *Input) clientWithin(f fence) *http.Client {
	c := in.client()
	proxied := c.Transport.(*transport)
	proxied.Proxy = f.proxy
	direct := &transport{Transport: proxied.Clone(), settings: proxied.settings, own: proxied.own}
	direct.Proxy, direct.DialContext = nil, forHTTP(f.dial)
	c.Transport = &fencedTransport{f, direct, proxied}
	return c
}
