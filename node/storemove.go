package node

import (
	"context"
	"errors"
	"time"

	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/node/operations/storemove"
)

// newMover returns what takes the node's running origin into a database, and then has the node assembled anew.
func (b *originNode) newMover(cfg *config.Origin) *storemove.Mover {
	r, peer := b.records, b.others.Peer
	return storemove.New(storemove.Options{URL: cfg.DatabaseURL(), Store: r.database, Ready: b.state.Ready, Covered: b.channels.transcoder.PeerCanContinue,
		Log:     b.log,
		ID:      func() string { return r.database.ID() },
		Export:  func(ctx context.Context) (*records.Export, error) { return storemove.Embedded(ctx, cfg, false) },
		Prepare: b.o.prepareRestart,
		Restart: b.membership.outdated,
		Service: func() storemove.Service {
			if b.member == nil {
				return nil
			}
			return b.member.Service
		},
		Peer: func() web.Handler {
			if !peer.IsPaired() {
				return nil
			}
			return peer
		}})
}

// serveMover lets operators start that move.
func serveMover(env *originEnv, m *storemove.Mover) {
	env.route(admin.StoreMoveRoutes(m)...)
	env.warnOf(m.Warnings)
	env.life.background("move into a database", m.Run)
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

// placeWithin is how long viewers' connections may wait for their channels' places.
const placeWithin = 2 * time.Second

// placeChannels gives the channels of a restarted origin of a fleet their place, before its edge accepts
// the viewers who have waited. They would receive 503, at which some players give up.
func (b *originNode) placeChannels() {
	if !b.sockets.Inherited() || b.others.Fleet == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), placeWithin)
	defer cancel()
	for _, name := range b.channels.origin.RunningChannels() {
		_ = b.others.Fleet.Place(ctx, name, nil) // the fleet tries again, and warns
	}
}
