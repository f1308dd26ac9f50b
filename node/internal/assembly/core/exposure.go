package core

import (
	"cmp"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/internal/assembly/listeners"
	"weir/node/operations/admin"
)

// An Exposure is the keys that say how operators and the public reach a node.
type Exposure struct {
	admin     *config.Admin
	tls       *config.TLS
	publicURL string
}

// OriginExposure returns how an origin or an encoder is reached.
func OriginExposure(c *config.Origin) Exposure { return Exposure{&c.Admin, &c.TLS, c.PublicURL} }

// EdgeExposure returns how an edge is reached.
func EdgeExposure(c *config.Edge) Exposure { return Exposure{&c.Admin.Admin, &c.TLS, c.PublicURL} }

// access returns who may use the admin listener. It answers to the names of the certificates that it shows.
func (d Exposure) access() admin.Access {
	a := admin.Access{Token: d.admin.Token, TrustLocal: d.admin.TrustLocal, Hosts: slices.Concat(d.admin.Hosts, d.adminNames())}
	for _, t := range d.admin.Tokens {
		a.Named = append(a.Named, admin.Token(t))
	}
	return a
}

func (d Exposure) adminNames() []string {
	if d.admin.TLS.AsViewers {
		return d.ViewerNames()
	}
	return d.admin.TLS.Certificate.Hosts()
}

// ViewerNames returns the names that the certificates for viewers are for.
func (d Exposure) ViewerNames() []string {
	names := slices.Concat(d.tls.ACME.Names, d.tls.Certificate.Hosts())
	if public, err := url.Parse(d.publicURL); err == nil && d.tls.Certificate.IsFor(public.Hostname()) { // perhaps by a wildcard
		names = slices.Insert(names, 0, public.Hostname())
	}
	for _, p := range d.tls.Certificates {
		names = append(names, p.Certificate.Hosts()...)
	}
	return names
}

// listenerURL returns the URL at which the public reaches a listener; "": addr is none. host is the name to use if the
// config has none, and the listener is not bound to one address.
func (d Exposure) listenerURL(scheme, addr, host string) string {
	bound, err := netip.ParseAddrPort(addr)
	if err != nil {
		return ""
	}
	switch ip := bound.Addr(); {
	case !ip.IsUnspecified() && !ip.IsLoopback():
		host = ip.String()
	case ip.IsUnspecified() && config.Loopback(net.JoinHostPort(host, "0")) && config.Loopback(d.admin.Listen):
		// The operator may have come through a tunnel. In a container, whose address is of no use, admin.listen is open.
		all, _ := net.InterfaceAddrs() // without them, host is the best that is known
		host = cmp.Or(outerAddress(all), host)
	}
	if public, err := url.Parse(d.publicURL); err == nil && public.Host != "" {
		host = public.Hostname()
	} else {
		host = cmp.Or(cmp.Or(d.ViewerNames()...), host)
	}
	_, port, _ := net.SplitHostPort(addr)
	return strings.TrimSuffix(scheme+"://"+net.JoinHostPort(host, port), map[string]string{"http": ":80", "https": ":443"}[scheme])
}

// outerAddress returns a machine's first public IPv4 address, or else its first private one; "": it has neither.
func outerAddress(all []net.Addr) (private string) {
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
			if !n.IP.IsPrivate() {
				return n.IP.String()
			}
			private = cmp.Or(private, n.IP.String())
		}
	}
	return private
}

// ViewersURL returns where viewers reach a node, by HTTPS if they can.
func (d Exposure) ViewersURL(v *listeners.Viewers, host string) string {
	plain, secure := v.Addrs()
	return cmp.Or(d.publicURL, d.listenerURL("https", secure, host), d.listenerURL("http", plain, host))
}

// DescribePublishers adds where publishers reach a node.
func (n *Node) DescribePublishers(d Exposure, u *api.PublicURLs, host string) {
	a := &n.Addrs
	u.RTMP, u.RTMPS = d.listenerURL("rtmp", a.RTMP, host), d.listenerURL("rtmps", a.RTMPS, host)
	u.SRT, u.HTTP = d.listenerURL("srt", a.SRT, host), d.listenerURL("http", a.Ingest, host)
}
