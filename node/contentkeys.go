package node

import (
	"context"
	"errors"
	"io/fs"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/origin/drm"
	"weir/origin/fleet"
)

// openContentKeys makes the content keys, which [delivery] hands to edges behind the access check.
func openContentKeys(env *originEnv, cfg *config.Origin, ledger *secrets.Ledger, r *recordStore,
	others *otherOrigins, titles *late[titleIndex]) (*drm.Keys, error) {
	var settings atomic.Pointer[drm.Settings]
	settings.Store(keySettings(cfg, ledger))
	env.onReload(func(next *config.Origin) { settings.Store(keySettings(next, ledger)) })
	k, err := drm.New(drm.Options{
		Settings:   settings.Load,
		Records:    r.store,
		Sync:       r.sync,
		HasMetPeer: r.pulled,
		Others:     others.encryptionPeers,
		Channels:   func(ctx context.Context) map[string]media.Scheme { return titles.get().encryptedChannels(ctx) },
		Keeps:      func(title string) time.Duration { return titles.get().keeps(title) },
		Log:        env.log,
		Registerer: env.registry,
	})
	env.warnOf(k.Warnings)
	return k, err
}

func keySettings(cfg *config.Origin, ledger *secrets.Ledger) *drm.Settings {
	s := cfg.KeySettings(RecordsFile(cfg))
	s.Secret.Terms = ledger.ContentTerms
	return s
}

// CheckContentSecret returns the ID of the secret with which an origin would make content keys, or why it would make none.
// The ID is "" if there is no secret yet, or nothing needs one. It changes nothing.
func CheckContentSecret(ctx context.Context, cfg *config.Origin) (id string, _ error) {
	ledger, err := OpenLedger(cfg, nil)
	if errors.Is(err, fs.ErrPermission) { // this user cannot read the store either
		ledger, err = OpenLedger(nil, nil)
	}
	if err != nil {
		return "", err
	}
	file, secret := RecordsFile(cfg), keySettings(cfg, ledger).Secret
	if cfg.InFleet() {
		file = copyFile(cfg, false)
	}
	var all []records.Record
	if x, err := records.ReadExport(ctx, file); err == nil { // else the origin has not run, or this user cannot read its store
		all = x.Records
	}
	return secret.Check(all, cfg.Encrypts() || cfg.DRM.SecretFile != "")
}

// runContentKeys keeps the keys current while the node runs. f is nil outside a fleet.
func runContentKeys(env *originEnv, k *drm.Keys, f *fleet.Fleet) {
	env.life.background("content keys", func(ctx context.Context) error {
		for f != nil && !f.Started() { // the secret may have to come from its other origins
			if !backoff.Sleep(ctx, 20*time.Millisecond) {
				return nil
			}
		}
		return k.Run(ctx)
	})
}
