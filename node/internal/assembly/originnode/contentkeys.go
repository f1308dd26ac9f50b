package originnode

import (
	"context"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/titleindex"
	"weir/origin/drm"
	"weir/origin/fleet"
)

// openContentKeys makes the content keys, which [delivery] hands to edges behind the access check.
func openContentKeys(env *partEnv, cfg *config.Origin, ledger *secrets.Ledger, r *recordStore,
	others *peers.Origins, titles *late[titleindex.Index]) (*drm.Keys, error) {
	var settings atomic.Pointer[drm.Settings]
	settings.Store(secrets.KeySettings(cfg, ledger))
	env.onReload(func(next *config.Origin) { settings.Store(secrets.KeySettings(next, ledger)) })
	k, err := drm.New(drm.Options{
		Settings:   settings.Load,
		Records:    r.store,
		Sync:       r.sync,
		HasMetPeer: r.pulled,
		Others:     others.EncryptionPeers,
		Channels:   func(ctx context.Context) map[string]media.Scheme { return titles.get().EncryptedChannels(ctx) },
		Keeps:      func(title string) time.Duration { return titles.get().Keeps(title) },
		Log:        env.log,
		Registerer: env.registry,
	})
	env.warnOf(k.Warnings)
	return k, err
}

// runContentKeys keeps the keys current while the node runs. f is nil outside a fleet.
func runContentKeys(env *partEnv, k *drm.Keys, f *fleet.Fleet) {
	env.life.Background("content keys", func(ctx context.Context) error {
		for f != nil && !f.Started() { // the secret may have to come from its other origins
			if !backoff.Sleep(ctx, 20*time.Millisecond) {
				return nil
			}
		}
		return k.Run(ctx)
	})
}
