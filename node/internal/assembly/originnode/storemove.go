package originnode

import (
	"context"

	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/node/operations/storemove"
)

// newMover returns what takes the node's running origin into a database, and then has the node assembled anew.
func (p *Part) newMover(cfg *config.Origin) *storemove.Mover {
	r, peer := p.records, p.others.Peer
	return storemove.New(storemove.Options{URL: cfg.DatabaseURL(), Store: r.database, Ready: p.State.Ready, Covered: p.channels.transcoder.PeerCanContinue,
		Log:     p.Log,
		ID:      func() string { return r.database.ID() },
		Export:  func(ctx context.Context) (*records.Export, error) { return storemove.Embedded(ctx, cfg, false) },
		Prepare: p.o.PrepareRestart,
		Restart: p.Membership.StopForChange,
		Service: func() storemove.Service {
			if p.Member == nil {
				return nil
			}
			return p.Member.Service
		},
		Peer: func() web.Handler {
			if !peer.IsPaired() {
				return nil
			}
			return peer
		}})
}

// serveMover lets operators start that move.
func serveMover(env *partEnv, m *storemove.Mover) {
	env.route(admin.StoreMoveRoutes(m)...)
	env.warnOf(m.Warnings)
	env.life.Background("move into a database", m.Run)
}
