package core

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/control/secrets"
	"weir/node/operations/admin"
	"weir/origin/fleet"
)

// Secrets is what a node needs to have its secrets replaced. Its origin and its edge each add to it.
type Secrets struct {
	Ledger *secrets.Ledger
	keeper *secrets.Keeper

	Parts    []string
	Held     []func() []secrets.Held
	Recorded map[string]secrets.Recorded
	Groups   []secrets.Group
	Appliers []func() error            // put in force those that no config has
	Content  func() (time.Time, error) // when the secret of content keys may change; nil: the node is no origin
}

// shareSecrets has the node exchange its ledger with the others of its fleet.
func (n *Node) shareSecrets(f *fleet.Fleet) {
	f.Offer(fleet.Secrets, n.PeerSecrets())
	n.Secrets.Groups = append(n.Secrets.Groups, secrets.Group{Name: "fleet", Members: func() map[string]secrets.Neighbour {
		all := map[string]secrets.Neighbour{}
		for name, node := range f.Others(fleet.Secrets) {
			all[name] = secrets.Peer(node)
		}
		return all
	}})
}

// PeerSecrets returns what responds to other nodes about secrets. It must not be served before Run.
func (n *Node) PeerSecrets() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return n.Secrets.keeper.Serve(ctx, req)
	})
}

// applySecrets puts in force the secrets that count now.
func (n *Node) applySecrets() error {
	err := n.control.RefreshSecrets()
	for _, apply := range n.Secrets.Appliers {
		err = errors.Join(err, apply())
	}
	return err
}

// keepSecrets makes the node's keeper, and adds it to the admin listener, once all parts are made.
func (n *Node) keepSecrets(o *admin.Options) {
	p := &n.Secrets
	name := cmp.Or(n.Health.fleetName, n.Name)
	if host, err := os.Hostname(); err == nil && name == api.PartOrigin {
		name += " on " + host
	}
	p.keeper = secrets.NewKeeper(secrets.Options{Ledger: p.Ledger, Name: name, Parts: p.Parts, Apply: n.applySecrets, Groups: p.Groups,
		Recorded: p.Recorded,
		Log:      n.Log, Registerer: o.Registerer,
		Held: func() (all []secrets.Held) {
			for _, held := range p.Held {
				all = append(all, held()...)
			}
			if n.Member != nil {
				all = append(all, n.Member.Rotation.Held()...)
			}
			return all
		},
		Earliest: func(kind string) (time.Time, error) {
			if kind == api.SecretContent {
				return p.Content()
			}
			return time.Time{}, nil
		}})
	n.Life.Background("secrets", p.keeper.Run)
	status := o.Status
	o.Status = func() admin.Status {
		s := status()
		s.Problems = append(s.Problems, p.keeper.Warnings()...)
		return s
	}
	o.API = slices.Concat(o.API, admin.SecretRoutes(p.keeper))
}
