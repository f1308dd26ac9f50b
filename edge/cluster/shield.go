package cluster

import (
	"strconv"
)

// A Shield is the zone whose edges send requests to the origins on behalf of all zones. All nodes
// agree on the owner of a key there, so that all zones ask the same edge.
type Shield struct{ c *Cluster }

// shield returns the zone that gets requests before the origins; "": none.
func (o *Options) shield() string {
	if o.Shield == o.Zone {
		return ""
	}
	return o.Shield
}

// Shield returns the zone that gets requests before the origins, nil if there is none, as in the
// shield zone itself. The result never changes.
func (c *Cluster) Shield() *Shield {
	if c.opts.shield() == "" {
		return nil
	}
	return &Shield{c}
}

// ShieldedZones returns the number of other zones whose owners ask this node's zone: 0 unless it is the
// shield.
func (c *Cluster) ShieldedZones() int {
	if c.opts.Shield == "" || c.opts.Shield != c.opts.Zone {
		return 0
	}
	return c.view.Load().zones
}

// Owner returns the peer that owns key in the shield zone, nil if none can be reached. Self is
// always false. It neither waits nor allocates.
func (s *Shield) Owner(key string) (owner Peer, self bool) { return s.at(key, 0), false }

// Second returns the next owner of key there after the one that Owner returns.
func (s *Shield) Second(key string) (owner Peer, self bool) { return s.at(key, 1), false }

// Zone returns the name of the zone.
func (s *Shield) Zone() string { return s.c.opts.Shield }

// Alive returns the number of edges there that may own keys, whether or not requests to them fail.
func (s *Shield) Alive() int { return len(s.c.view.Load().shield.members) }

func (s *Shield) at(key string, position int) Peer {
	var top [2]*member
	if rank(top[:position+1], pointOf(key), &s.c.view.Load().shield, failing) <= position {
		return nil
	}
	return top[position].peer
}

// whyShield describes a member of the shield zone.
func (c *Cluster) whyShield(m *member) string {
	why := "zone " + strconv.Quote(m.zone) + " is the shield: its owners are asked before the origins"
	if failing(m) {
		why += "; " + m.reason(Failing)
	}
	return why
}
