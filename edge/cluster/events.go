package cluster

// A Kind is a kind of [Event].
type Kind string

// The kinds of events.
const (
	Joined   Kind = "joined"   // it is a member, for the first time or again
	Changed  Kind = "changed"  // its state, weight or address has changed
	Left     Kind = "left"     // it left on purpose
	Died     Kind = "died"     // it became unreachable without leaving; this node keeps trying to reconnect
	Conflict Kind = "conflict" // another node uses its name and is not accepted

	NameTaken Kind = "name_taken" // another node has this node's name, and the others do not accept this one
)

// An Event is a change of membership as this node sees it.
type Event struct {
	Kind   Kind
	Member Member // without its share of keys
	Other  string // of Conflict and NameTaken: the gossip address of the other node
}

// emit passes an event to Run. It does not wait, since it is called under locks.
func (c *Cluster) emit(e Event) {
	select {
	case c.events <- e:
	default:
		c.dropped.Add(1)
	}
}

// report logs an event and passes it on.
func (c *Cluster) report(e Event) {
	n := c.dropped.Swap(0)
	if n > 0 {
		c.log.Warn("too many membership changes, some were not logged", "suppressed", n)
	}
	m := e.Member
	log := c.log.With("edge", m.Name, "address", m.Gossip, "edges", c.Alive())
	switch {
	case e.Kind == NameTaken:
		log.Error("another edge has this edge's name, the cluster does not accept this one: give each its own name (after a restart at a new address this resolves within a minute)", "other_address", e.Other)
	case e.Kind == Conflict:
		log.Error("two edges have the same name: give each its own", "other_address", e.Other)
	case m.State == Unroutable:
		log.Warn("cluster member "+string(e.Kind)+", but not usable as a peer", "error", m.Why)
	case e.Kind == Died:
		log.Warn("cluster member unreachable, trying to reconnect", "peer_address", m.Peer)
	case e.Kind == Changed && m.State == Alive && m.Lacks > 0: // one of many steps of a ramp
		log.Debug("cluster member changed", "weight_withheld", m.Lacks)
	case m.Self: // logged where it happens
		log.Debug("cluster member "+string(e.Kind), "state", m.State)
	default:
		log.Info("cluster member "+string(e.Kind), "peer_address", m.Peer, "zone", m.Zone, "weight", m.Weight, "state", m.State)
	}
	if c.opts.OnChange != nil {
		c.opts.OnChange(e)
	}
}
