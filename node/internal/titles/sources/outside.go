package sources

import (
	"context"
	"net"
	"net/http/httptrace"
	"net/netip"
	"slices"
	"sync"
	"time"

	"weir/internal/transport/hostaddr"
)

// A partner may control the DNS of their list's host. So a host that has had a public address once gets no private one.

const lookupWithin = 2 * time.Second

// own returns the one host that may have a private address; "": none. A file stays outside when it names another host.
func (s *source) own() string {
	if s.Outside != "" && (s.URL == "" || s.Outside == s.host()) {
		return ""
	}
	return s.host()
}

// isOutside reports whether an address shows that its host is outside this machine's network.
func isOutside(a netip.Addr) bool {
	networks, _ := net.InterfaceAddrs() // without them each public address counts, which is the stricter verdict
	return isOutsideOf(networks, a)
}

// isOutsideOf allows for the public IPv6 address that a host of a LAN has beside its private one.
func isOutsideOf(networks []net.Addr, a netip.Addr) bool {
	hasIt := func(network net.Addr) bool {
		prefix, err := netip.ParsePrefix(network.String())
		return err == nil && prefix.Addr().Is6() && prefix.Contains(a)
	}
	return hostaddr.LeadsOutside(a) && !slices.ContainsFunc(networks, hasIt)
}

// noteOutside returns a context for the requests of a list, which notes whether the first goes to a public address.
func (l *list) noteOutside(ctx context.Context) context.Context {
	var first sync.Once
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) {
		first.Do(func() {
			a, err := netip.ParseAddrPort(c.Conn.RemoteAddr().String())
			l.outside = err == nil && isOutside(a.Addr())
		})
	}})
}

// locate looks up the hosts of sources, since a file, a command and a proxy bring lists without such a connection. seen
// has the host of each source that was looked up.
func (s *Service) locate(ctx context.Context, seen map[string]string) {
	all := s.store.current.Load()
	for name := range seen {
		if all.sources[name] == nil {
			delete(seen, name)
		}
	}
	for name, x := range all.sources {
		host := x.own()
		if host == "" || seen[name] == host || !s.opts.Leads() {
			continue
		}
		looking, cancel := context.WithTimeout(ctx, lookupWithin)
		addresses, err := s.opts.Lookup(looking, host)
		cancel()
		if slices.ContainsFunc(addresses, isOutside) {
			_, err = s.changeSource(ctx, name, false, func(p *plan) error {
				p.putOutside(host)
				return nil
			})
		}
		if err == nil { // or else the next call tries again
			seen[name] = host
		}
	}
}

// putOutside notes that the source's host has a public address, which also holds for its logos.
func (p *plan) putOutside(host string) {
	if p.source.own() != host {
		return
	}
	p.source.Outside = host
	for name, m := range p.members {
		p.setDetails(name, m, false)
	}
}
