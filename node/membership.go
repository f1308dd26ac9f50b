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
	own := partOptions(&o, part(o.Config))
	own.Warnings, own.Outdated, own.Store, own.observe, own.state = o.Warnings, o.Outdated, o.Store, o.observe, o.state
	own.Sockets, own.DiskHangs = o.Sockets, o.DiskHangs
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
		return nil, &PartError{"edge", err}
	} else if err != nil {
		return nil, &PartError{"origin", err}
	}
	return n, nil
}

// openMember makes the node's member, and adds it to the admin listener, once all parts are made.
func (n *Node) openMember(o *admin.Options) (err error) {
	p := &n.membership
	if p.state == "" {
		return nil
	}
	n.member, err = membership.New(membership.Options{Dir: p.state, Origin: p.ofOrigin, Apply: n.applyMembership, Stop: p.outdated,
		Busy: p.hasChannels, Channels: p.ownChannels, Ledger: n.secrets.keeper, Edges: n.livingEdges,
		Transport: n.transport, Edge: p.edge, Nodes: p.otherNodes, Reported: n.reported, DrainDelay: func() time.Duration { return n.drain().Delay },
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
func (n *Node) reported() map[string]time.Time { return n.reports.exchange.Heard() }

// livingEdges returns the members of the node's cluster that are not lost.
func (n *Node) livingEdges() (all []membership.Edge) {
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
func (n *Node) reloadInherited() error {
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
func (n *Node) applyMembership() (pending []string, _ error) {
	done, err := n.ApplyLayers()
	if n.name == api.PartEncoder && slices.ContainsFunc(done.Restart, func(key string) bool {
		return strings.HasPrefix(key, "encoder.origins") || strings.HasPrefix(key, "database")
	}) {
		n.membership.outdated()
	}
	return done.Restart, err
}

// memberOrigin returns what the node's member needs of its origin.
func (s *serveNode) memberOrigin() *membership.Origin {
	b := s.origin
	o := &membership.Origin{Records: b.records.store, Sync: b.records.sync, Publishers: &b.publishers,
		Operators: b.admin.accounts, Config: s.inForce, Files: s.filesFor, LacksMedia: b.titles.lacksMedia,
		LacksHistoryOf: s.edge.census.LacksHistoryOf, InSync: b.records.isInSync, SeesFetches: s.outer.isSeparate}
	if b.others.fleet != nil {
		o.Fleet = b.others.fleet
	}
	return o
}

// inForce returns the config with the secrets that count now, and with the ports that the system has chosen.
func (s *serveNode) inForce() *config.Serve {
	c, a := *s.current.Load(), s.Addrs()
	c.Origin, c.Edge = *s.origin.live.get(), *s.edge.live.get()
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
		files[SettingsFile(&theirs.Origin, true)] = s.settings.Copy(api.OnEncoder)
		return files, nil
	case api.PartEdge:
		files[SettingsFile(&theirs.Edge, false)] = s.settings.Copy(api.OnEdge)
	case api.PartOrigin:
		files[SettingsFile(&theirs, false)] = s.settings.Copy(api.OnAll)
	}
	for _, name := range []string{secrets.FileName, secrets.KeyFileName} { // by which former links still play
		text, err := os.ReadFile(s.edge.live.get().StateFile(name))
		if errors.Is(err, fs.ErrNotExist) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read which secrets were replaced: %w", err)
		}
		files[filepath.Join(config.EdgeDir, name)] = text
	}
	return files, nil
}
