package reach

import (
	"cmp"
	"context"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
)

// An Entrance is where viewers arrive at this edge if nothing stands in front of it.
type Entrance struct {
	Public    string       // steering.public, at which a proxy for this edge alone may listen; "": none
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
}

// A way is what an arrival shows of where else the viewer can go.
type way struct {
	scheme  string
	proxied bool
	client  netip.Addr
	widest  func() scope // of the viewer's own network and the one through which they have come; it may wait for DNS
}

// A scope says from where an address can be reached.
type scope uint8

const (
	machine scope = iota
	private
	internet
	elsewhere // the viewer has come through an address of another machine, such as a balancer
)

var sharedSpace = netip.MustParsePrefix("100.64.0.0/10") // of carriers' NAT and of overlay networks (RFC 6598)

func scopeOf(a netip.Addr) scope {
	switch {
	case a.IsLoopback():
		return machine
	case a.IsPrivate(), !a.IsGlobalUnicast(), sharedSpace.Contains(a):
		return private
	}
	return internet
}

// IsPublic reports whether an address is one of the internet.
func IsPublic(a netip.Addr) bool { return scopeOf(a) == internet }

func (e *Entrance) wayOf(ctx context.Context, a Arrival) way {
	site, err := url.Parse(a.Site)
	if err != nil || site.Path != "" {
		return way{proxied: true}
	}
	w := way{scheme: site.Scheme, client: a.Client.Unmap(), proxied: a.Forwarded || a.TLS != (site.Scheme == "https")}
	w.widest = sync.OnceValue(func() scope { return max(scopeOf(w.client), e.scopeOf(ctx, site)) })
	if scheme, host, _ := strings.Cut(e.Public, "://"); w.proxied && strings.EqualFold(host, site.Host) {
		return way{scheme: scheme, widest: func() scope { return elsewhere }} // only named edges have such a proxy too
	}
	return w
}

// scopeOf returns the narrowest scope of other edges' addresses that those can reach who have reached a site.
func (e *Entrance) scopeOf(ctx context.Context, site *url.URL) scope {
	port := cmp.Or(site.Port(), usualPort(site.Scheme))
	if !slices.Contains(e.Ports, port) {
		return elsewhere
	}
	isOwn := func(a netip.Addr) bool { return a.IsLoopback() || slices.Contains(e.Addresses, a) }
	all, asked := e.Names.resolve(ctx, site.Hostname(), isOwn)
	switch {
	case !asked:
		return elsewhere
	case len(all) == 0, slices.Contains(all, e.Guess), all[0].IsLoopback(): // by the first and the last, only viewers can resolve the name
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
// usually a proxy or a tunnel, so it stays here. So does one of the other IP version, to which a token may be bound.
func (w *way) leadsTo(edge netip.Addr) bool {
	return edge.Is4() == w.client.Is4() && edge.IsLoopback() == w.client.IsLoopback() && scopeOf(edge) >= w.widest()
}
