package node

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"weir/internal/media"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/admin"
	"weir/node/config"
	"weir/node/encryption"
	"weir/node/parts"
	"weir/origin"
	"weir/origin/encrypt"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/policy"
)

// encryptionPart decides which titles are encrypted, and encrypts them.
type encryptionPart struct {
	*encryption.Service
	encrypter *encrypt.Encrypter
	finder    media.Finder   // of all titles, in the clear
	pair      *policy.Shared // nil: the origin is in a fleet
}

func (b *originNode) openEncryption(cfg *config.Origin) error {
	witness, err := b.witness(cfg)
	if err != nil {
		return err
	}
	p, err := policy.New(policy.Options{Records: b.records, Witness: witness, Known: b.hasHeardOthers, Parts: b.partsOf, Composed: b.composedTitles,
		Allow:   func(ctx context.Context, t policy.Trial) error { return b.encryption.Allow(ctx, t) },
		Library: func() policy.Library { return b.catalog.served.Overview() },
		Episodes: func(series string) (names []string) {
			for _, f := range b.catalog.served.Episodes(series) {
				names = append(names, f.Name)
			}
			return names
		}})
	if err != nil {
		return err
	}
	p.Configure(cfg.EncryptionRules())
	b.preparers = append(b.preparers, func(c *changes, _, next *config.Origin) error {
		c.add(func() { p.Configure(next.EncryptionRules()) }, nil)
		return nil
	})
	e := &b.encryption
	if b.database == nil { // a fleet has the rules among its listings
		e.pair = policy.NewShared(p)
		b.shared = append(b.shared, e.pair)
	}
	e.encrypter = encrypt.New(p.Scheme, b.keys, b.o.Registry)
	e.Service = encryption.New(encryption.Options{Policy: p, Pair: e.pair, Encrypter: e.encrypter, Keys: b.keys, Config: b.live.get, Log: b.log,
		Others:       b.encryptionPeers,
		HasMetOthers: b.hasMetOthers,
		Finder:       func() media.Finder { return e.finder },
		Running:      func() []string { return slices.Concat(b.origin.RunningChannels(), b.playout.Names()) },
		Peer:         func() origin.PeerStatus { return b.origin.PeerStatus() },
		FollowFleet:  func() { b.fleetListings() },
		Fleet: func() (f encryption.Fleet) {
			if m := b.catalog.merged.Load(); m != nil {
				f.NoTS, f.Unprotecting = m.NoTS, m.Unprotecting
			}
			return f
		},
		AbilitiesChanged: func() {
			if b.fleet != nil {
				b.fleet.Refresh()
			}
		},
		HasVideo: func(name string) bool {
			_, exists := b.films.library.Newest(name)
			return exists
		}})
	e.encrypter.Log, e.encrypter.HasOlderOrigin = b.log, e.HasOlderOrigin
	exportUnencryptable(b.o.Registry, e.Unencryptable)
	b.warners = append(b.warners, e.Warnings)
	return e.AdoptDefinitions(b.added)
}

// witness returns where the origin keeps the second copy of its settings.
func (b *originNode) witness(cfg *config.Origin) (policy.Witness, error) {
	w := policy.Witness{Bucket: b.storage.bucket, KeysVersion: b.keys.RecordVersion(), Log: b.log,
		Settled: func() bool { return b.hasMetOthers() && b.records.MayWrite() == nil }}
	if cfg.Store.Dir != "" {
		w.File = filepath.Join(cfg.Store.Dir, policy.WitnessName)
	}
	if db, alone := b.records.(*records.DB); alone && !cfg.Peer.On() && w.File != "" { // other origins have the records too
		w.Store = db.ID()
		w.Suspect = b.keys.HasUnrecordedSecret() && (cfg.DRM.SecretFile == "" || db.WasDamaged())
	}
	if w.Bucket == nil {
		return w, nil
	}
	recorded := map[string]bool{}
	for r, err := range records.All(context.Background(), b.records, film.Kind) {
		if err != nil {
			return w, fmt.Errorf("read which videos the store has: %w", err)
		}
		recorded[r.Key] = true
	}
	w.Had = func(video string) bool {
		_, isAsset := b.films.assets.Asset(video)
		return recorded[video] || isAsset || b.films.library.IsInFormer(video)
	}
	return w, nil
}

// hasMetOthers reports whether the store has met the peer's and the bucket's. A write before that makes it foreign to them.
func (b *originNode) hasMetOthers() bool {
	return b.pulled() && b.films.library.Loaded()
}

// serveEncryption adds encryption to the API, whose other routes are complete but for those about channels. It returns these
// with their encryption.
func (b *originNode) serveEncryption(channels []admin.Route) []admin.Route {
	e := &b.encryption
	a := admin.Encryption{Policy: e.Policy, Catalog: b.catalog.served, Keys: b.keys, CheckName: config.CheckChannelName, Problem: e.WhyNotEncrypted}
	b.routes = append(a.Marking(b.routes, e.WhyUnserved), a.Routes()...)
	if b.fleet != nil {
		b.fleet.Offer(fleet.Encryption, e.Service)
	}
	b.life.background("encryption", e.Watch)
	b.life.background("second copy of the encryption settings", e.Policy.Run)
	return a.Marking(channels, e.WhyUnserved)
}

// encryptionPeers returns the other origins of the fleet or the pair, for requests about encryption.
func (b *originNode) encryptionPeers() map[string]web.Handler {
	switch {
	case b.fleet != nil:
		return b.siblings.Clients(fleet.Encryption)
	case b.health.otherNodes != nil:
		return b.health.otherNodes()
	}
	return nil
}

// hasHeardOthers reports whether the origin has the settings of its fleet and its pair, or has found its peer away.
func (b *originNode) hasHeardOthers() bool {
	if b.fleet != nil {
		return b.fleetListings() != nil
	}
	s := b.origin.PeerStatus()
	return s.Ready || s.State != origin.PeerStarting && b.pulled() && !slices.Contains(s.Behind, b.encryption.pair.Name())
}

// titles returns the origin's titles, once it has opened all their stores.
func (b *originNode) titles() parts.Titles {
	return parts.Titles{Lineup: b.lineup, Playout: b.playout.Playout, Library: b.films.library, Assets: b.films.assets}
}

func (b *originNode) partsOf(title string) []string { return b.titles().Of(title) }

func (b *originNode) composedTitles() []string { return b.titles().Composed() }
