package cluster

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"weir/edge/cluster/internal/gossiplog"
)

// An advertisement is the gossip address that this node announces. Its peer listener has the same
// address, unless PeerAddr names a host.
type advertisement struct {
	at    netip.AddrPort // zero: the Transport decides
	why   string         // where the address comes from, for operators
	guess bool           // others may reach this node at another address

	unresolved error // why Advertise could not be used; nil: it was, or is not set
}

// givenAddresses are Options.Advertise and Options.PeerAddr, as SetAdvertised has changed them.
type givenAddresses struct{ gossip, peer string }

// SetAdvertised changes Options.Advertise and Options.PeerAddr. The other members learn of that within Options.RejoinEvery.
func (c *Cluster) SetAdvertised(gossip, peer string) error {
	o := c.opts
	o.Advertise, o.PeerAddr = gossip, peer
	if err := o.complete(); err != nil {
		return fmt.Errorf("cluster: %w", err)
	}
	if next := (givenAddresses{o.Advertise, o.PeerAddr}); next != *c.given.Load() {
		c.given.Store(&next)
		c.announceSoon()
	}
	return nil
}

// Where an address comes from.
const (
	byAdvertise = "cluster.advertise"
	byBind      = "cluster.bind"
	bySeeds     = "the route to cluster.join"
	byMembers   = "the route to other members"
	bySelf      = "cluster.join, which names this machine"
	byCards     = "this machine's network interfaces, since cluster.join gives no hint"
)

// maxRoutes bounds how many addresses are looked at to find this node's own.
const maxRoutes = 64

// findAddress returns the address at which others reach this node, as far as it can be known now.
// Seeds are the addresses of Join.
func (c *Cluster) findAddress(ctx context.Context, seeds []netip.AddrPort) advertisement {
	if !c.bound.IsValid() {
		return advertisement{}
	}
	var unresolved error
	if given := c.given.Load().gossip; given != "" {
		at, err := c.opts.resolve(ctx, given, int(c.bound.Port()))
		if err == nil && (at[0].Addr().IsUnspecified() || at[0].Addr().IsMulticast()) {
			err = fmt.Errorf("%v is no address of a machine", at[0].Addr())
		}
		now := c.advertised.Load()
		switch {
		case err == nil && now != nil && slices.Contains(at, now.at): // of several addresses the current one stays
			return advertisement{at: now.at, why: byAdvertise}
		case err == nil:
			return advertisement{at: at[0], why: byAdvertise}
		case now != nil && now.why == byAdvertise: // it was resolved before: DNS fails at the moment
			return *now
		}
		unresolved = err
	}
	p := advertisement{at: c.bound, why: byBind}
	if c.bound.Addr().IsUnspecified() {
		p = c.ownAddress(seeds)
		p.at = netip.AddrPortFrom(p.at.Addr(), c.bound.Port())
	}
	p.unresolved = unresolved
	return p
}

// ownAddress finds the address that this machine uses to reach the others, seeds first, which an
// operator has named. Machines have addresses that others cannot reach, such as that of docker0,
// which is the same on all of them.
func (c *Cluster) ownAddress(seeds []netip.AddrPort) advertisement {
	there, here := c.routes(seeds)
	if len(there) > 0 {
		return advertisement{at: c.preferred(there), why: bySeeds}
	}
	if there, _ := c.routes(c.others()); len(there) > 0 {
		return advertisement{at: c.preferred(there), why: byMembers}
	}
	if len(here) > 0 {
		return advertisement{at: c.preferred(here), why: bySelf}
	}
	now, guess := c.advertised.Load(), c.opts.guess()
	// A machine that has lost its address may get it back, and docker0 is no better one.
	if now != nil && (!now.guess || guess.IsLoopback() || c.isLocal(now.at.Addr())) {
		return *now
	}
	return advertisement{at: netip.AddrPortFrom(guess, 0), why: byCards, guess: true}
}

// routes returns the addresses of this machine that it uses to reach others: there are those for
// other machines, here those of this machine itself.
func (c *Cluster) routes(to []netip.AddrPort) (there, here []netip.Addr) {
	for _, a := range to[:min(len(to), maxRoutes)] {
		a = netip.AddrPortFrom(a.Addr().Unmap(), a.Port())
		if a.Addr().IsLoopback() { // its route is of no use, and each look-up opens a socket
			continue
		}
		switch from := c.opts.route(a); {
		case !from.IsValid() || from.IsLoopback() || from.Is6() && from.IsLinkLocalUnicast(): // other machines cannot use it
		case from == a.Addr():
			here = append(here, from)
		default:
			there = append(there, from)
		}
	}
	return there, here
}

// preferred returns the most frequent address. If there are several it prefers the current one,
// then IPv4, then the first.
func (c *Cluster) preferred(from []netip.Addr) netip.AddrPort {
	var now netip.Addr
	if p := c.advertised.Load(); p != nil {
		now = p.at.Addr()
	}
	rank := func(a netip.Addr) (n int) {
		for _, b := range from {
			if a == b {
				n += 4
			}
		}
		if a == now {
			n += 2
		}
		if a.Is4() {
			n++
		}
		return n
	}
	best := from[0]
	for _, a := range from[1:] {
		if rank(a) > rank(best) {
			best = a
		}
	}
	return netip.AddrPortFrom(best, 0)
}

// others returns the gossip addresses of all members that are alive or lost.
func (c *Cluster) others() (at []netip.AddrPort) {
	for _, m := range c.view.Load().members {
		if a, err := netip.ParseAddrPort(m.gossip); err == nil && !m.self {
			at = append(at, a)
		}
	}
	for _, l := range c.lostPeers() {
		if a, err := netip.ParseAddrPort(l.gossip); err == nil {
			at = append(at, a)
		}
	}
	return at
}

// isLocal reports whether this machine has the address.
func (c *Cluster) isLocal(a netip.Addr) bool {
	return a.IsLoopback() || a.IsValid() && c.opts.route(netip.AddrPortFrom(a, 1)) == a
}

// isSelf reports whether this node listens at the address: nodes may share a list of seeds that
// names each of them.
func (c *Cluster) isSelf(a netip.AddrPort) bool {
	return c.bound.IsValid() && a.Port() == c.bound.Port() && (a.Addr() == c.bound.Addr() || c.bound.Addr().IsUnspecified() && c.isLocal(a.Addr()))
}

// A diagnosis says why this node may be alone, and why others may not reach it.
type diagnosis struct {
	alone, unreachable string // "": no problem was found
}

// diagnose updates the diagnosis after an attempt to reach other nodes. Missing says that some did
// not answer or could not be resolved, err why.
func (c *Cluster) diagnose(seeds []netip.AddrPort, missing bool, err error) {
	o := &diagnosis{}
	if missing {
		o.alone = fmt.Sprintf("none of cluster.join answers (%v)", err)
		if why, ok := gossiplog.RefusalIn(fmt.Sprint(err)); ok && why == gossiplog.OtherKey {
			o.alone = fmt.Sprintf("the edges of cluster.join have another secret than cluster.secret_file (%v)", err)
		}
	}
	if err := c.advertised.Load().unresolved; err != nil {
		o.unreachable = fmt.Sprintf("cannot resolve cluster.advertise, the other edges get %s instead: %v", c.Addr(), err)
	} else if why := c.localOnly(); why != "" {
		if elsewhere, _ := c.routes(append(c.others(), seeds...)); len(elsewhere) > 0 {
			o.unreachable = why
		}
	}
	c.diagnosis.Store(o)
}

// localOnly returns which of the announced addresses only this machine can reach; "": none.
func (c *Cluster) localOnly() string {
	p := c.advertised.Load()
	if !p.at.IsValid() {
		return ""
	}
	host, _, _ := net.SplitHostPort(c.given.Load().peer)
	ip, _ := netip.ParseAddr(host)
	switch {
	case p.at.Addr().IsLoopback():
		return fmt.Sprintf("other machines cannot reach %v, where %s has them look for this edge: set cluster.bind or cluster.advertise", p.at, p.why)
	case ip.IsLoopback() || strings.EqualFold(host, "localhost"):
		return fmt.Sprintf("other machines cannot reach %s, where this edge has them ask for objects: set cluster.peers or cluster.advertise_peers", c.given.Load().peer)
	}
	return ""
}

// Alone returns why this node is a cluster of one although Join names others; "": it is not, or
// nothing is known.
func (c *Cluster) Alone() string {
	if c.Alive() > 1 || len(*c.join.Load()) == 0 {
		return ""
	}
	if o := c.diagnosis.Load(); o != nil {
		return o.alone
	}
	return "cluster.join is being looked for"
}

// Unreachable returns why nodes on other machines cannot reach this one at its announced address;
// "": no problem is known.
func (c *Cluster) Unreachable() string {
	if o := c.diagnosis.Load(); o != nil {
		return o.unreachable
	}
	return ""
}

// Advertised returns the announced gossip address, and where it comes from; "" before Up.
func (c *Cluster) Advertised() (addr, why string) {
	p := c.advertised.Load()
	if p == nil {
		return "", ""
	}
	return c.Addr(), p.why
}
