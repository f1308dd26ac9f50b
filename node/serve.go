package node

import (
	"context"
	"errors"

	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/internal/assembly/servenode"
	"weir/node/operations/storemove"
)

// A PartError says which part of a node of [NewServe] could not be made.
type PartError = servenode.PartError

// NewServe assembles an origin and an edge in one node, and opens its listeners; Run serves them. The config must come
// from [config.LoadServe]. The edge starts after the origin, and stops before it. A machine that has joined as an edge or
// an encoder has only that part.
func NewServe(o Options[config.Serve]) (*Node, error) {
	if c := o.Config; c != nil {
		o.state = c.State
		switch c.Role() {
		case api.PartEdge:
			return newJoined(o, func(c *config.Serve) *config.Edge { return &c.Edge }, NewEdge)
		case api.PartEncoder:
			return newJoined(o, func(c *config.Serve) *config.Origin { return &c.Origin }, NewEncoder)
		}
	}
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := n.assembleServe(&o); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// assembleServe makes the origin and the edge of a weir serve. After an error the caller closes n.
func (n *Node) assembleServe(o *Options[config.Serve]) (err error) {
	if err := n.core.OpenAdmin(o.Config.Edge.Admin.Listen); err != nil {
		return &PartError{Part: "edge", Err: err}
	}
	n.core.Secrets.Ledger, err = secrets.OpenLedger(&o.Config.Origin, &o.Config.Edge)
	if err != nil {
		return err
	}
	read := o.Config
	layers := openLayers(n, o, false)
	s, err := servenode.New(n.core, servenode.Options{Config: read, Loaded: layers.loaded,
		PrepareRestart: func(ctx context.Context) error { return n.prepareRestart(ctx, o.Reread) }})
	if err != nil {
		return err
	}
	n.origin, n.edge = s.Origin, s.Edge
	return layers.govern(n, s, s.Role())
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

// prepareRestart tries what could keep the next node from starting with its database. Then it announces the restart, so that
// connections wait for that node.
func (n *Node) prepareRestart(ctx context.Context, reread func() (*config.Serve, error)) error {
	if reread == nil {
		return errors.New("this node cannot read its config again")
	}
	next, err := reread()
	if err != nil {
		return err
	}
	if err := storemove.TryFleet(ctx, &next.Origin); err != nil {
		return err
	}
	n.AnnounceRestart()
	return nil
}
