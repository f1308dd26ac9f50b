package core

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/control/operators"
	"weir/node/operations/admin"
	"weir/node/operations/drain"
	"weir/origin/fleet"
)

// Membership is what a weir serve needs to belong to a service of several machines.
type Membership struct {
	StateDir string // its directory; "": the node is no weir serve
	onChange func() // [Options.Outdated]
	OfOrigin *membership.Origin
	Edge     string       // the name of its edge; "": it has none
	Edges    drain.Edges  // nil: likewise
	Fleet    *fleet.Fleet // nil: it is in no fleet

	StopsForChange atomic.Bool // the node stops, because the machine has left or its parts are made anew

	OwnChannels func() int // nil: it is no encoder outside a fleet
}

// openMember makes the node's member, and adds it to the admin listener, once all parts are made.
func (n *Node) openMember(o *admin.Options, drainOf func() config.Drain) (err error) {
	p := &n.Membership
	if p.StateDir == "" {
		return nil
	}
	n.Member, err = membership.New(membership.Options{Dir: p.StateDir, Origin: p.OfOrigin, Apply: n.applyMembership, Stop: p.StopForChange,
		Busy: p.hasChannels, Channels: p.OwnChannels, Ledger: n.Secrets.keeper, Edges: n.livingEdges,
		Transport: n.Transport, Edge: p.Edge, Nodes: p.otherNodes, Reported: n.reported, DrainDelay: func() time.Duration { return drainOf().Delay },
		Log: n.Log, Registerer: o.Registerer})
	if err != nil {
		return err
	}
	n.Life.Background("membership", n.Member.Run)
	if n.Admin.Accounts == nil { // it has joined as an edge or an encoder
		o.Accounts = operators.NewCopy(n.Member.Operators, n.Log)
	}
	status := o.Status
	o.Status = func() admin.Status {
		s := status()
		s.Problems = append(s.Problems, n.Member.Warnings()...)
		return s
	}
	waiter := drain.Waiter{Edges: p.Edges, Say: func(format string, args ...any) {
		n.Log.Info("removing a machine", "state", fmt.Sprintf(format, args...))
	}}
	o.API, o.Closed = slices.Concat(o.API, admin.MembershipRoutes(n.Member.Service, n.Member.Invitations, n.Member.Removals, waiter)), true
	return nil
}

// reported returns when machines have last sent their reports. It must not be called before Run.
func (n *Node) reported() map[string]time.Time { return n.Reports.exchange.Heard() }

// livingEdges returns the members of the node's cluster that are not lost.
func (n *Node) livingEdges() (all []membership.Edge) {
	c := n.Seat.Cluster()
	if c == nil {
		return nil
	}
	for _, m := range c.Members() {
		if m.State != cluster.Lost {
			all = append(all, membership.Edge{Name: m.Name, Zone: m.Zone, Gossip: m.Gossip, Peers: m.Peer})
		}
	}
	return all
}

// ReloadInherited reads the service's config again, if this origin has taken that over from the first machine.
func (n *Node) ReloadInherited() error {
	if n.Member == nil {
		return nil
	}
	err := n.Member.SharedConfig.Reload()
	if err != nil {
		n.Log.Error("reload: the inherited config cannot be applied, and the former one stays in force", "error", err)
	}
	return err
}

// StopForChange asks for the stop of a node whose machine has left, or whose parts have to be made anew.
func (p *Membership) StopForChange() {
	p.StopsForChange.Store(true)
	if p.onChange != nil {
		p.onChange()
	}
}

// otherNodes returns the names of the other living nodes of the fleet.
func (p *Membership) otherNodes() []string {
	if p.Fleet == nil {
		return nil
	}
	return slices.Collect(maps.Keys(p.Fleet.Others(fleet.Machine)))
}

// hasChannels reports whether the fleet has channels that only this node publishes or encodes.
func (p *Membership) hasChannels() bool {
	f := p.Fleet
	return f != nil && slices.ContainsFunc(f.Channels(), func(name string) bool {
		at := f.Placement(name)
		return at != nil && (at.Origin == f.Name() || at.Encoder == f.Name())
	})
}

// applyMembership puts the stored layer in force. An encoder is made anew for other origins, or for a database.
func (n *Node) applyMembership() (pending []string, _ error) {
	done, err := n.control.ApplyLayers()
	if n.Name == api.PartEncoder && slices.ContainsFunc(done.Restart, func(key string) bool {
		return strings.HasPrefix(key, "encoder.origins") || strings.HasPrefix(key, "database")
	}) {
		n.Membership.StopForChange()
	}
	return done.Restart, err
}
