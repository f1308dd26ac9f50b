package reach

import (
	"cmp"
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"weir/internal/transport/hostaddr"
)

// An Entrance is where viewers arrive at this edge if nothing stands in front of it.
type Entrance struct {
	Public    string       // steering.public, at which a proxy for this edge alone may listen; "": none
	Host      string       // that of Public, or another that the operator has given this edge; "": none
	Guess     netip.Addr   // as in its own [Target]
	Addresses []netip.Addr // of the machine's interfaces
	Ports     []string     // of its listeners for viewers
	Names     *Names
}

// An Arrival is how a viewer has come to this edge.
type Arrival struct {
	Site      string // what their URLs begin with
	Client    netip.Addr
	TLS       bool // of the connection to this edge
	Forwarded bool // the request has traces of a proxy

	Bound bool // their token or signed origin is valid only from this address
}

// A Way is what an arrival shows of where else the viewer can go.
type Way struct {
	scheme  string
	proxied bool
	client  netip.Addr
	orIPv4  bool  // a viewer who came by IPv6 may try it
	widest  scope // of the viewer's own network and the one through which they have come
}

// A scope says from where an address can be reached.
type scope uint8

const (
	machine scope = iota
	private
	internet
	elsewhere // the viewer has come through an address of another machine, such as a balancer
)

func scopeOf(a netip.Addr) scope {
	switch {
	case a.IsLoopback():
		return machine
	case hostaddr.IsPrivate(a):
		return private
	}
	return internet
}

// IsPublic reports whether an address is one of the internet.
func IsPublic(a netip.Addr) bool { return scopeOf(a) == internet }

func (e *Entrance) wayOf(ctx context.Context, a Arrival) Way {
	site, err := url.Parse(a.Site)
	if err != nil || site.Path != "" {
		return Way{proxied: true}
	}
	w := Way{scheme: site.Scheme, client: a.Client.Unmap(), proxied: a.Forwarded || a.TLS != (site.Scheme == "https")}
	if scheme, host, _ := strings.Cut(e.Public, "://"); strings.EqualFold(host, site.Host) {
		if w.proxied {
			return Way{scheme: scheme, widest: elsewhere} // only named edges have such a proxy too
		}
		w.widest = max(scopeOf(w.client), scopeOf(e.Guess))
		return w
	}
	if w.proxied {
		return w
	}
	w.widest = max(scopeOf(w.client), e.scopeOf(ctx, site, w.client))
	// A machine that knows no public address of its own cannot tell a balancer from its NAT. It goes by the operator's names.
	w.proxied = w.widest == elsewhere && (e.Host != "" || IsPublic(e.Guess))
	return w
}

// scopeOf returns the narrowest scope that another edge's address may have, given the site by which a client came.
func (e *Entrance) scopeOf(ctx context.Context, site *url.URL, client netip.Addr) scope {
	host, port := site.Hostname(), cmp.Or(site.Port(), usualPort(site.Scheme))
	literal, _ := netip.ParseAddr(host)                                               // a name has none
	isMapped := (literal.IsLoopback() || host == "localhost") && !client.IsLoopback() // as a container's port is
	if isMapped || !slices.Contains(e.Ports, port) {
		return elsewhere
	}
	own := e.Addresses
	if e.Host != "" {
		outside, _ := e.Names.resolve(ctx, e.Host, func(netip.Addr) bool { return true })
		own = slices.Concat(own, outside)
	}
	isOwn := func(a netip.Addr) bool { return slices.Contains(own, a) }
	all, asked := e.Names.resolve(ctx, host, isOwn)
	switch {
	case !asked:
		return elsewhere
	case len(all) == 0, all[0].IsLoopback(): // only the viewer knows where the name leads
		return scopeOf(e.Guess)
	case slices.Contains(all, e.Guess):
		return scopeOf(e.Guess)
	case slices.ContainsFunc(all, isOwn): // in another network than that of the edges
		return internet
	}
	return elsewhere
}

func usualPort(scheme string) string {
	if scheme == "https" {
		return "443"
	}
	return "80"
}

// leadsTo reports whether the viewer can reach an address that an edge has chosen itself. A client on this machine is
// usually a proxy or a tunnel, so it stays here.
func (w *Way) leadsTo(edge netip.Addr) bool {
	return w.hasVersionOf(edge) && edge.IsLoopback() == w.client.IsLoopback() && scopeOf(edge) >= w.widest
}

func (w *Way) hasVersionOf(edge netip.Addr) bool {
	return edge.Is4() == w.client.Is4() || edge.Is4() && w.orIPv4
}
