package node

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/secrets"
	"weir/node/control/settings"
	"weir/node/internal/control/operators"
	"weir/node/operations/admin"
	"weir/node/operations/drain"
	"weir/origin/fleet"
)

// membershipPart is what a weir serve needs to belong to a service of several machines.
type membershipPart struct {
	state    string // its directory; "": the node is no weir serve
	onChange func() // [Options.Outdated]
	ofOrigin *membership.Origin
	edge     string       // the name of its edge; "": it has none
	edges    drain.Edges  // nil: likewise
	placer   *fleet.Fleet // nil: it is in no fleet

	isOutdated atomic.Bool // the node stops, because the machine has left or its parts are made anew

	ownChannels func() int // nil: it is no encoder outside a fleet
}

// newJoined assembles the one part that a machine runs which has joined as an edge or an encoder.
func newJoined[C config.Origin | config.Edge](o Options[config.Serve], part func(*config.Serve) *C, assemble func(Options[C]) (*Node, error)) (*Node, error) {
	own := Options[C]{Config: part(o.Config), Log: o.Log, Level: o.Level, Registry: o.Registry, Version: o.Version,
		Warnings: o.Warnings, DiskHangs: o.DiskHangs, Outdated: o.Outdated, Store: o.Store, Sockets: o.Sockets,
		state: o.state, observe: o.observe}
	if o.Reread != nil {
		own.Reread = func() (*C, error) {
			next, err := o.Reread()
			if err != nil {
				return nil, err
			}
			return part(next), nil
		}
	}
	n, err := assemble(own)
	if err != nil && o.Config.Role() == api.PartEdge {
		return nil, &PartError{Part: "edge", Err: err}
	} else if err != nil {
		return nil, &PartError{Part: "origin", Err: err}
	}
	return n, nil
}

// openMember makes the node's member, and adds it to the admin listener, once all parts are made.
func (n *coreNode) openMember(o *admin.Options, drainOf func() config.Drain) (err error) {
	p := &n.membership
	if p.state == "" {
		return nil
	}
	n.member, err = membership.New(membership.Options{Dir: p.state, Origin: p.ofOrigin, Apply: n.applyMembership, Stop: p.outdated,
		Busy: p.hasChannels, Channels: p.ownChannels, Ledger: n.secrets.keeper, Edges: n.livingEdges,
		Transport: n.transport, Edge: p.edge, Nodes: p.otherNodes, Reported: n.reported, DrainDelay: func() time.Duration { return drainOf().Delay },
		Log: n.log, Registerer: o.Registerer})
	if err != nil {
		return err
	}
	n.life.background("membership", n.member.Run)
	if n.admin.accounts == nil { // it has joined as an edge or an encoder
		o.Accounts = operators.NewCopy(n.member.Operators, n.log)
	}
	status := o.Status
	o.Status = func() admin.Status {
		s := status()
		s.Problems = append(s.Problems, n.member.Warnings()...)
		return s
	}
	waiter := drain.Waiter{Edges: p.edges, Say: func(format string, args ...any) {
		n.log.Info("removing a machine", "state", fmt.Sprintf(format, args...))
	}}
	o.API, o.Closed = slices.Concat(o.API, admin.MembershipRoutes(n.member.Service, n.member.Invitations, n.member.Removals, waiter)), true
	return nil
}

// reported returns when machines have last sent their reports. It must not be called before Run.
func (n *coreNode) reported() map[string]time.Time { return n.reports.exchange.Heard() }

// livingEdges returns the members of the node's cluster that are not lost.
func (n *coreNode) livingEdges() (all []membership.Edge) {
	c := n.seat.Cluster()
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

// reloadInherited reads the service's config again, if this origin has taken that over from the first machine.
func (n *coreNode) reloadInherited() error {
	if n.member == nil {
		return nil
	}
	err := n.member.SharedConfig.Reload()
	if err != nil {
		n.log.Error("reload: the inherited config cannot be applied, and the former one stays in force", "error", err)
	}
	return err
}

func (p *membershipPart) outdated() {
	p.isOutdated.Store(true)
	if p.onChange != nil {
		p.onChange()
	}
}

// otherNodes returns the names of the other living nodes of the fleet.
func (p *membershipPart) otherNodes() []string {
	if p.placer == nil {
		return nil
	}
	return slices.Collect(maps.Keys(p.placer.Others(fleet.Machine)))
}

// hasChannels reports whether the fleet has channels that only this node publishes or encodes.
func (p *membershipPart) hasChannels() bool {
	f := p.placer
	return f != nil && slices.ContainsFunc(f.Channels(), func(name string) bool {
		at := f.Placement(name)
		return at != nil && (at.Origin == f.Name() || at.Encoder == f.Name())
	})
}

// applyMembership puts the stored layer in force. An encoder is made anew for other origins, or for a database.
func (n *coreNode) applyMembership() (pending []string, _ error) {
	done, err := n.control.applyLayers()
	if n.name == api.PartEncoder && slices.ContainsFunc(done.Restart, func(key string) bool {
		return strings.HasPrefix(key, "encoder.origins") || strings.HasPrefix(key, "database")
	}) {
		n.membership.outdated()
	}
	return done.Restart, err
}

// withPorts returns the config with the secrets that count now, and with the ports that the system has chosen.
func (s *serveNode) withPorts() *config.Serve {
	c, a := *s.current.Load(), s.listening()
	c.Origin, c.Edge = *s.origin.inForce().get(), *s.edge.inForce().get()
	c.Origin.Listen = cmp.Or(s.outer.addr(), c.Origin.Listen)
	c.Origin.Ingest.Listen = a.Ingest
	c.Origin.Fleet.Listen = cmp.Or(a.Fleet, c.Origin.Fleet.Listen)
	c.Edge.Cluster.Bind = cmp.Or(a.Gossip, c.Edge.Cluster.Bind)
	c.Edge.Cluster.Peers = cmp.Or(a.Peers, c.Edge.Cluster.Peers)
	return &c
}

// filesFor returns the copies with which a new machine serves as the others do from its first request on.
func (s *serveNode) filesFor(role string) (map[string][]byte, error) {
	var theirs config.Serve
	theirs.Origin.Store.Dir, theirs.Edge.Cluster.StateDir = config.OriginDir, config.EdgeDir
	theirs.Origin.Encoder.ChannelsFile = filepath.Join(config.OriginDir, config.EncoderChannelsFile)
	files := map[string][]byte{}
	switch role {
	case api.PartEncoder:
		files[settings.FileOf(&theirs.Origin, true)] = s.settings.Copy(api.OnEncoder)
		return files, nil
	case api.PartEdge:
		files[settings.FileOf(&theirs.Edge, false)] = s.settings.Copy(api.OnEdge)
	case api.PartOrigin:
		files[settings.FileOf(&theirs, false)] = s.settings.Copy(api.OnAll)
	}
	for _, name := range []string{secrets.FileName, secrets.KeyFileName} { // by which former links still play
		text, err := os.ReadFile(s.edge.inForce().get().StateFile(name))
		if errors.Is(err, fs.ErrNotExist) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read which secrets were replaced: %w", err)
		}
		files[filepath.Join(config.EdgeDir, name)] = text
	}
	return files, nil
}
