// Package limit limits connections and requests of each client (rate limiting).
//
// Its tables have a fixed size: no number of clients or invented addresses makes them grow, and
// clients with the fewest requests are forgotten first. The package does no I/O, does not read the
// clock and has no goroutine.
package limit

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

// Rules are the limits for each client. The zero value allows everything.
type Rules struct {
	Connections int  // open connections from one address; 0: no limit
	Address     Rate // requests from one address
	Token       Rate // requests with one token

	// Exempt are addresses without limits: those that many people share (carriers' NAT, CDNs), and
	// the operator's own.
	Exempt []netip.Prefix

	// Proxies are load balancers and CDNs whose field Forwarded names the client
	// ("X-Forwarded-For", the default, or "Forwarded" of RFC 7239). From other addresses the field
	// is ignored. Proxies may open any number of connections.
	Proxies   []netip.Prefix
	Forwarded string
}

// Clients applies Rules to the clients of a node. The rules can be replaced at any time; the
// clients' counts stay. It is safe for concurrent use.
type Clients struct {
	rules     atomic.Pointer[Rules]
	addresses rates
	tokens    rates
	open      connections
}

// tracked is the number of addresses, and of tokens, whose rate is tracked: 4 MiB for each of the
// two, once a rate is set.
const tracked = 1 << 18

// New returns Clients under rules.
func New(rules Rules) *Clients {
	c := &Clients{}
	c.addresses.size, c.tokens.size = tracked, tracked
	c.Store(rules)
	return c
}

// Store replaces the rules.
func (c *Clients) Store(rules Rules) {
	rules.Exempt, rules.Proxies = slices.Clone(rules.Exempt), slices.Clone(rules.Proxies)
	c.rules.Store(&rules)
}

// Enter counts a connection from a. If the limit is reached it returns false and counts nothing.
// Each counted connection must Leave.
func (c *Clients) Enter(a netip.Addr) bool {
	r := c.rules.Load()
	most := r.Connections
	if most > 0 && (holds(r.Exempt, a) || holds(r.Proxies, a)) {
		most = 0
	}
	return c.open.enter(Of(a), most)
}

// Leave takes back an Enter that returned true.
func (c *Clients) Leave(a netip.Addr) { c.open.leave(Of(a)) }

// Addresses returns the number of addresses with open connections.
func (c *Clients) Addresses() int { return c.open.addresses() }

// Who returns the client's address for a request from remote with the header h.
func (c *Clients) Who(remote netip.Addr, h *web.Header) netip.Addr {
	r := c.rules.Load()
	if len(r.Proxies) == 0 || !holds(r.Proxies, remote) {
		return remote
	}
	client, _ := r.behind(remote, h)
	return client
}

// Traces reports whether our proxies are all that a request from remote has passed, and have named its client. Clients may
// be nil.
func (c *Clients) Traces(remote netip.Addr, h *web.Header) bool {
	if c == nil || !c.Proxied(remote) {
		return false
	}
	_, first := c.rules.Load().behind(remote, h)
	return first
}

// Proxied reports whether a request from remote was forwarded by one of our proxies.
func (c *Clients) Proxied(remote netip.Addr) bool { return holds(c.rules.Load().Proxies, remote) }

// Request counts a request of the client at address a, which Who returned. It returns 0, or how
// long the client has to wait: then nothing was counted.
func (c *Clients) Request(a netip.Addr, now time.Time) time.Duration {
	r := c.rules.Load()
	// Clients behind a proxy that does not name them are not limited: the limit would apply to all
	// of them together.
	if r.Address.off() || holds(r.Exempt, a) || holds(r.Proxies, a) {
		return 0
	}
	t := c.addresses.of(now)
	return t.take(t.address(Of(a)), r.Address, now)
}

// Token is Request for the token called id, whose signature must have been verified.
func (c *Clients) Token(id string, a netip.Addr, now time.Time) time.Duration {
	r := c.rules.Load()
	if r.Token.off() || holds(r.Exempt, a) {
		return 0
	}
	t := c.tokens.of(now)
	return t.take(t.text(id), r.Token, now)
}

// LimitsAddresses reports whether Request can refuse.
func (c *Clients) LimitsAddresses() bool { return c != nil && !c.rules.Load().Address.off() }

// LimitsTokens reports whether Token can refuse.
func (c *Clients) LimitsTokens() bool { return c != nil && !c.rules.Load().Token.off() }

// Of returns the address that a client is counted under. An IPv6 client can use any address in its
// /64 (RFC 8981, RFC 6177), so that those are one.
func Of(a netip.Addr) netip.Addr {
	a = a.Unmap()
	if a.Is6() {
		if p, err := a.WithZone("").Prefix(64); err == nil {
			return p.Addr()
		}
	}
	return a
}

func holds(prefixes []netip.Prefix, a netip.Addr) bool {
	if len(prefixes) == 0 {
		return false
	}
	a = a.Unmap().WithZone("")
	for _, p := range prefixes {
		if p.Contains(a) {
			return true
		}
	}
	return false
}
