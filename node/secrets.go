package node

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/operations/admin"
	"weir/origin/fleet"
	"weir/token"
)

// secretsPart is what a node needs to have its secrets replaced. Its origin and its edge each add to it.
type secretsPart struct {
	ledger *secrets.Ledger
	keeper *secrets.Keeper

	parts    []string
	held     []func() []secrets.Held
	recorded map[string]secrets.Recorded
	groups   []secrets.Group
	appliers []func() error            // put in force those that no config has
	content  func() (time.Time, error) // when the secret of content keys may change; nil: the node is no origin
}

// addSecrets has an origin's secrets replaced. It returns what notices the edges that still use former ones.
func (b *originNode) addSecrets() *secrets.Stragglers {
	p, env, k, others := &b.secrets, b.env, b.keys, b.others
	p.parts = append(p.parts, api.PartOrigin)
	p.content = k.NextChange
	p.held = append(p.held, func() []secrets.Held { return secrets.HeldByOrigin(env.config(), k.Secret()) })
	if !others.InFleet { // a fleet has both among its nodes
		p.groups = append(p.groups, secrets.Group{Name: "pair", Members: others.Peer.Neighbours})
	}
	stragglers := new(secrets.Stragglers)
	stragglers.Follow(p.ledger, env.config())
	env.onReload(func(next *config.Origin) { stragglers.Follow(p.ledger, next) })
	env.warnOf(stragglers.Warnings)
	return stragglers
}

// addSecrets has the edge's secrets replaced.
func (e *edgeNode) addSecrets(*config.Edge) error {
	p := &e.secrets
	p.parts = append(p.parts, api.PartEdge)
	p.held = append(p.held, func() []secrets.Held { return secrets.OfEdge(e.live.get(), e.fetchedKeys()) })
	p.groups = append(p.groups, secrets.Group{Name: "admin.origins", OneWay: true,
		Members: func() map[string]secrets.Neighbour { return e.adminOrigins().Neighbours() }})
	p.groups = append(p.groups, secrets.Group{Name: "cluster", Members: func() map[string]secrets.Neighbour {
		c := e.seat.Cluster()
		if c == nil {
			return nil
		}
		all := map[string]secrets.Neighbour{}
		for _, m := range c.Members() {
			peer := c.Peer(m.Name)
			switch {
			case m.State == cluster.Lost && e.transport.IsExpendable(m.Name): // if it returns, an origin tells it
			case m.State == cluster.Lost:
				all[m.Name] = secrets.Away()
			case peer != nil:
				all[m.Name] = secrets.Peer(peer)
			}
		}
		return all
	}})
	return nil
}

// fetchedKeys returns the keys that the edge and its routes have from key sets.
func (e *edgeNode) fetchedKeys() []token.Key {
	all := e.verifier.Fetched()
	for _, r := range e.routed.all() {
		if r.verifier != nil {
			all = append(all, r.verifier.Fetched()...)
		}
	}
	return all
}

// shareSecrets has the node exchange its ledger with the others of its fleet.
func (n *coreNode) shareSecrets(f *fleet.Fleet) {
	f.Offer(fleet.Secrets, n.peerSecrets())
	n.secrets.groups = append(n.secrets.groups, secrets.Group{Name: "fleet", Members: func() map[string]secrets.Neighbour {
		all := map[string]secrets.Neighbour{}
		for name, node := range f.Others(fleet.Secrets) {
			all[name] = secrets.Peer(node)
		}
		return all
	}})
}

// peerSecrets returns what responds to other nodes about secrets. It must not be served before Run.
func (n *coreNode) peerSecrets() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return n.secrets.keeper.Serve(ctx, req)
	})
}

// applySecrets puts in force the secrets that count now.
func (n *coreNode) applySecrets() error {
	err := n.control.refreshSecrets()
	for _, apply := range n.secrets.appliers {
		err = errors.Join(err, apply())
	}
	return err
}

// keepSecrets makes the node's keeper, and adds it to the admin listener, once all parts are made.
func (n *coreNode) keepSecrets(o *admin.Options) {
	p := &n.secrets
	name := cmp.Or(n.health.fleetName, n.name)
	if host, err := os.Hostname(); err == nil && name == api.PartOrigin {
		name += " on " + host
	}
	p.keeper = secrets.NewKeeper(secrets.Options{Ledger: p.ledger, Name: name, Parts: p.parts, Apply: n.applySecrets, Groups: p.groups,
		Recorded: p.recorded,
		Log:      n.log, Registerer: o.Registerer,
		Held: func() (all []secrets.Held) {
			for _, held := range p.held {
				all = append(all, held()...)
			}
			if n.member != nil {
				all = append(all, n.member.Rotation.Held()...)
			}
			return all
		},
		Earliest: func(kind string) (time.Time, error) {
			if kind == api.SecretContent {
				return p.content()
			}
			return time.Time{}, nil
		}})
	n.life.background("secrets", p.keeper.Run)
	status := o.Status
	o.Status = func() admin.Status {
		s := status()
		s.Problems = append(s.Problems, p.keeper.Warnings()...)
		return s
	}
	o.API = slices.Concat(o.API, admin.SecretRoutes(p.keeper))
}
