package node

import (
	"context"
	"errors"
	"io/fs"
	"strings"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/secrets"
	"weir/origin/drm"
)

// openKeys makes the content keys, which serveViewers delivers behind the access check.
func (b *originNode) openKeys(cfg *config.Origin) (err error) {
	var settings atomic.Pointer[drm.Settings]
	settings.Store(keySettings(cfg, b.secrets.ledger))
	b.preparers = append(b.preparers, func(c *changes, _, next *config.Origin) error {
		c.add(func() { settings.Store(keySettings(next, b.secrets.ledger)) }, nil)
		return nil
	})
	b.keys, err = drm.New(drm.Options{Settings: settings.Load, Records: b.records, Sync: b.syncRecords, Channels: b.encryptedChannels, Others: b.encryptionPeers,
		HasMetPeer: b.pulled,
		Keeps: func(title string) time.Duration {
			c := b.lineup.Settings(strings.TrimPrefix(title, "/live/"))
			return max(c.DVR, c.Archive, c.Window+c.Retention)
		}, Log: b.log, Registerer: b.o.Registry})
	b.warners = append(b.warners, b.keys.Warnings)
	return err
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

func (b *originNode) runKeys(*config.Origin) error {
	b.life.background("content keys", func(ctx context.Context) error {
		for b.fleet != nil && !b.fleet.Started() { // the secret may have to come from its other origins
			if !backoff.Sleep(ctx, 20*time.Millisecond) {
				return nil
			}
		}
		return b.keys.Run(ctx)
	})
	return nil
}

// encryptedChannels returns the schemes of the running channels that are encrypted.
func (b *originNode) encryptedChannels(ctx context.Context) map[string]media.Scheme {
	all := map[string]media.Scheme{}
	verdict, _ := b.encryption.Verdicts(ctx) // /-/ready reports an error, and these are the last that could be read
	for _, name := range append(b.origin.RunningChannels(), b.playout.Names()...) {
		if v := verdict("/live/" + name); v.Scheme != media.Clear {
			all["/live/"+name] = v.Scheme
		}
	}
	return all
}
