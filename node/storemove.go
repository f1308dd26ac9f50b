package node

import (
	"cmp"
	"context"
	"errors"
	"time"

	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/operations/storemove"
	"weir/node/operations/admin"
	"weir/node/system/listen"
	"weir/node/titles/channels"
)

// newMover returns what takes the node's running origin into a database, and then has the node assembled anew.
func (n *Node) newMover(cfg *config.Origin, r *recordStore, peer *peerClient,
	t *channels.Transcoder) *storemove.Mover {
	return storemove.New(storemove.Options{URL: cfg.DatabaseURL(), Store: r.database, Ready: n.Ready, Covered: t.PeerCanContinue,
		Log:     n.log,
		ID:      func() string { return r.database.ID() },
		Export:  func(ctx context.Context) (*records.Export, error) { return Embedded(ctx, cfg, false) },
		Prepare: func(ctx context.Context) error { return n.restart.prepare(ctx) },
		Restart: n.membership.outdated,
		Service: func() storemove.Service {
			if n.member == nil {
				return nil
			}
			return n.member.Service
		},
		Peer: func() web.Handler {
			if !peer.isPaired() {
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
func (s *serveNode) prepareRestart(ctx context.Context) error {
	if s.o.Reread == nil {
		return errors.New("this node cannot read its config again")
	}
	next, err := s.o.Reread()
	if err != nil {
		return err
	}
	if err := tryFleet(ctx, &next.Origin); err != nil {
		return err
	}
	s.AnnounceRestart()
	return nil
}

// placeWithin is how long viewers' connections may wait for their channels' places.
const placeWithin = 2 * time.Second

// placeChannels gives the channels of a restarted origin of a fleet their place, before its edge accepts
// the viewers who have waited. They would receive 503, at which some players give up.
func (s *serveNode) placeChannels() {
	if !s.Restarted() || s.origin.others.fleet == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), placeWithin)
	defer cancel()
	for _, name := range s.origin.channels.origin.RunningChannels() {
		_ = s.origin.others.fleet.Place(ctx, name, nil) // the fleet tries again, and warns
	}
}

// tryFleet opens an origin's port and its database, and closes both again. That leaves a current local copy to start from.
func tryFleet(ctx context.Context, cfg *config.Origin) error {
	if !cfg.InFleet() {
		return errors.New("the config file leaves origin.database_file empty: delete that key")
	}
	ln, err := listen.Open(listen.Options{Key: "fleet.listen", Address: cfg.Fleet.Listen})
	if err != nil {
		return err
	}
	if err := ln.Shutdown(ctx); err != nil {
		return err
	}
	db, err := postgres.Open(ctx, postgres.Options{URL: cfg.DatabaseURL(), File: copyFile(cfg, false)})
	if err != nil {
		return err
	}
	return errors.Join(cmp.Or(db.Sync(ctx), checkMoved(ctx, cfg, false, db)), db.Close())
}
