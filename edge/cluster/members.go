package cluster

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// A State is the state of a member, as this node sees it.
type State string

// The states of members.
const (
	Alive      State = "alive"      // it owns its share of the keys
	Draining   State = "draining"   // it is about to leave and owns nothing
	Failing    State = "failing"    // alive, but requests to it fail: it owns nothing at the moment
	OtherZone  State = "other_zone" // it is in another zone, which has its own owners
	Unroutable State = "unroutable" // its address or version is not understood
	Lost       State = "lost"       // it became unreachable without leaving; this node keeps trying to reconnect
)

var states = [...]State{Alive, Draining, Failing, OtherZone, Unroutable, Lost}

// A Member is one node, as /debug/cluster shows it.
type Member struct {
	Name     string  `json:"name"`
	Self     bool    `json:"self,omitempty"`
	State    State   `json:"state"`
	Why      string  `json:"why,omitempty"` // why it is not Alive, has less than its share, or has a conflicting name
	Gossip   string  `json:"gossip"`        // gossip address
	Peer     string  `json:"peer"`          // address of its peer listener
	Zone     string  `json:"zone,omitempty"`
	Weight   int     `json:"weight,omitempty"`
	Protocol int     `json:"protocol,omitempty"`            // version of the protocol between edges
	Ahead    float64 `json:"clock_ahead_seconds,omitempty"` // how far its clock is ahead of this node's; negative: it is behind
	Share    float64 `json:"share"`                         // of the keys of this node's zone, from 0 to 1
	Lacks    int     `json:"lacks,omitempty"`               // percent of its weight that do not count at the moment

	Gone time.Duration `json:"-"` // since it was lost or began to drain
}

// Members returns all members that are alive or lost, by name.
func (c *Cluster) Members() []Member {
	v := c.view.Load()
	total, weights := 0.0, map[*member]float64{}
	for i, m := range v.owners.members {
		if !failing(m) {
			weights[m] = v.owners.weights[i]
			total += weights[m]
		}
	}
	list := make([]Member, 0, len(v.members))
	clocks, twin := c.ahead(), c.Twin()
	for _, m := range v.members {
		out := m.describe(c.opts.Zone)
		out.Ahead = clocks[m.name]
		if out.State == OtherZone && m.zone == c.opts.shield() {
			out.Why = c.whyShield(m)
		}
		if out.State == Alive && weights[m] == float64(m.weight) {
			out.Why = "" // if no member has its full weight, all count in full
		}
		if m.self && twin != "" {
			out.Why = "the node at " + twin + " has this name"
		}
		if total > 0 {
			out.Share = weights[m] / total
		}
		list = append(list, out)
	}
	for name, l := range c.lostPeers() {
		list = append(list, Member{Name: name, State: Lost, Why: whyLost, Gossip: l.gossip, Gone: time.Since(l.since)})
	}
	slices.SortStableFunc(list, func(a, b Member) int { return strings.Compare(a.Name, b.Name) })
	return list
}

func (m *member) describe(zone string) Member {
	out := Member{Name: m.name, Self: m.self, State: Alive, Gossip: m.gossip, Zone: m.zone, Weight: m.weight, Protocol: int(m.protocol), Lacks: int(m.lacks)}
	switch {
	case m.peer != nil:
		out.Peer = m.peer.addr
	case m.self:
		out.Peer = m.meta.peer
	}
	switch {
	case m.peer == nil && !m.self:
		out.State = Unroutable
	case m.draining:
		out.State, out.Gone = Draining, time.Since(m.gone)
	case m.zone != zone:
		out.State = OtherZone
	case failing(m):
		out.State = Failing
	}
	out.Why = m.reason(out.State)
	return out
}

// Alive returns the number of members that are alive, with this node.
func (c *Cluster) Alive() int { return len(c.view.Load().members) }

// A Ranking is the relation of a member to a key, for operators.
type Ranking struct {
	Member Member
	Rank   int     // 1: it owns the key, 2: it is next if the first fails; 0: it cannot own it now
	Shield int     // the same in the shield zone, whose owner gets requests before the origins
	Score  float64 // the member with a rank and the highest score owns the key; 0: it cannot own it
}

// Rankings returns the relation of all members to key: first the owners, in the order of
// [Cluster.Owners], then those of the shield, then the others by name.
func (c *Cluster) Rankings(key string) []Ranking {
	v, at := c.view.Load(), pointOf(key)
	scores, shield := v.owners.scores(at), v.shield.scores(at)
	var rankings []Ranking
	for _, m := range c.Members() {
		if m.State == Lost {
			continue
		}
		ranking := Ranking{Member: m, Score: scores[m.Name] + shield[m.Name]} // no member is in both zones
		ranking.Rank = btoi(scores[m.Name] > 0 && m.State == Alive)           // the position follows below
		ranking.Shield = btoi(shield[m.Name] > 0 && !failing(v.member(m.Name)))
		rankings = append(rankings, ranking)
	}
	slices.SortStableFunc(rankings, func(a, b Ranking) int {
		of, than := 2*a.Rank+a.Shield, 2*b.Rank+b.Shield
		if of != than || of == 0 {
			return cmp.Compare(than, of)
		}
		return cmp.Compare(b.Score, a.Score)
	})
	owners := 0
	for i := range rankings {
		switch c := &rankings[i]; {
		case c.Rank > 0:
			owners++
			c.Rank = owners
		case c.Shield > 0:
			c.Shield = i - owners + 1
		}
	}
	return rankings
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}

// Closed is the value for SetUsed of a node that accepts no viewers.
const Closed = 255

// SetUsed announces how much of this node's capacity is in use, in percent, or [Closed], so that
// viewers can be sent to other edges. Each change is gossiped to all members and should be rare.
// Without Options.Public or an [Address] it is not announced.
func (c *Cluster) SetUsed(percent uint8) {
	if a := c.address.Load(); c.opts.Public == "" && (a == nil || a.Host == "") {
		return
	}
	before := c.used.Swap(int32(percent))
	if before != int32(percent) {
		c.announceSoon()
	}
}

// A Frontend is the address at which viewers reach a member, with its load.
type Frontend struct {
	Name, Zone string
	Self       bool
	Public     string // "https://host[:port]"
	Started    time.Time
	Weight     int
	Lacks      int  // percent of Weight that do not count at the moment
	Used       int  // percent of its capacity in use
	Closed     bool // it accepts no viewers: it is about to leave, or drained
	Failing    bool // requests to it have just failed
	Autoscaled bool // it may vanish

	Address Address // in the place of Public
}

// Frontends returns the addresses for viewers of all members that have one, by name.
func (c *Cluster) Frontends() []Frontend { return c.AppendFrontends(nil) }

// AppendFrontends appends [Cluster.Frontends] to frontends.
func (c *Cluster) AppendFrontends(frontends []Frontend) []Frontend {
	members := c.view.Load().members
	for i, m := range members {
		if m.public != "" || m.address.Host != "" {
			frontends = slices.Grow(frontends, len(members)-i)
			frontends = append(frontends, Frontend{Name: m.name, Zone: m.zone, Self: m.self, Public: m.public, Started: time.UnixMilli(m.started),
				Weight: m.weight, Lacks: int(m.lacks), Used: int(m.used), Closed: m.draining || m.used == Closed, Failing: failing(m),
				Autoscaled: m.autoscaled, Address: m.address})
		}
	}
	return frontends
}

// checkPublic accepts http:// or https://, a host, and an optional port.
func checkPublic(s string) error {
	scheme, at, _ := strings.Cut(s, "://")
	if _, _, err := net.SplitHostPort(at); err != nil {
		at += ":1" // any port
	}
	if scheme != "http" && scheme != "https" || len(s) > maxPublic || at[0] == ':' || checkPeerAddr(at) != nil {
		return fmt.Errorf("public address %.80q: want http:// or https://, a host, and a port if need be", s)
	}
	return nil
}

// sameButUsed reports whether nothing has changed but the capacity in use and the address for viewers.
func sameButUsed(old, now *member) bool {
	if old == nil {
		return false
	}
	was := old.meta
	was.used, was.address = now.used, now.address
	return was == now.meta && old.gossip == now.gossip && old.why == now.why
}
