package cluster

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/edge/cluster/internal/nodename"
)

const (
	duplicateFor = time.Minute // how long a name counts as taken after the last conflict
	maxMembers   = 1024        // that are accepted; a cluster has tens
	maxLogged    = 64          // conflicts that are remembered
)

// A duplicate is another node that had this node's name first.
type duplicate struct {
	gossip   string    // its address
	lastSeen time.Time // time of the last conflict
}

// NotifyConflict implements [memberlist.ConflictDelegate]: two nodes have the same name. The others
// keep the one that they know. The two find out by their start times which of them has to give way.
func (d delegate) NotifyConflict(existing, other *memberlist.Node) {
	c := d.c
	if c.hasMoved(existing, other) {
		return
	}
	c.metrics.conflicts.Inc()
	e := Event{Kind: Conflict, Member: Member{Name: existing.Name, Gossip: existing.Address()}, Other: other.Address()}
	if existing.Name == c.opts.Name && c.isYounger(other, existing.Address()) {
		e.Kind, e.Member.Self = NameTaken, true
		c.duplicate.Store(&duplicate{gossip: e.Other, lastSeen: time.Now()})
	}
	if c.shouldLog(string(e.Kind) + e.Member.Name + " " + e.Other) {
		c.emit(e)
	}
}

// hasMoved reports whether the two nodes are the same one at a new address, which is not known
// everywhere yet. Nodes that were started at the same moment find that out themselves.
func (c *Cluster) hasMoved(existing, other *memberlist.Node) bool {
	a, err := parseMeta(existing.Meta)
	b, bad := parseMeta(other.Meta)
	if err != nil || bad != nil || a.started == 0 || a.started != b.started {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return existing.Name != c.opts.Name || slices.Contains(c.formerAddrs, other.Address())
}

// isYounger reports whether this node was started after the other one of its name.
func (c *Cluster) isYounger(other *memberlist.Node, own string) bool {
	said, err := parseMeta(other.Meta)
	if err != nil || said.started == c.started {
		return own > other.Address()
	}
	return said.started < c.started
}

// shouldLog reports whether a conflict has not been logged for a while: conflicts are reported
// every few seconds for as long as they last.
func (c *Cluster) shouldLog(what string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.logged[what]) < logEvery {
		return false
	}
	if len(c.logged) >= maxLogged {
		clear(c.logged)
	}
	c.logged[what] = time.Now()
	return true
}

// Twin returns the gossip address of another node that had this node's name first, so that the
// others do not accept this one; "" if there is none.
func (c *Cluster) Twin() string {
	if t := c.duplicate.Load(); t != nil && time.Since(t.lastSeen) < duplicateFor {
		return t.gossip
	}
	return ""
}

// NotifyAlive implements [memberlist.AliveDelegate]: it decides which nodes may be members. Nodes
// of another version may, so that operators see them; their state is checked later.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	if err := nodename.Check(n.Name); err != nil {
		return err
	}
	if len(n.Meta) > memberlist.MetaMaxSize {
		return fmt.Errorf("state of %d bytes: at most %d", len(n.Meta), memberlist.MetaMaxSize)
	}
	d.c.mu.Lock()
	defer d.c.mu.Unlock()
	if len(d.c.members) >= maxMembers && d.c.members[n.Name] == nil {
		return fmt.Errorf("there are %d members: no more are let in", maxMembers)
	}
	return nil
}
