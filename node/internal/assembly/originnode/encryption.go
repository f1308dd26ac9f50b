package originnode

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/encryption"
	"weir/node/internal/titles/listings"
	"weir/node/internal/titles/titleindex"
	"weir/node/operations/admin"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/drm"
	"weir/origin/encrypt"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/policy"
)

// titleEncryption decides which titles are encrypted, and encrypts them.
type titleEncryption struct {
	encryptionOptions
	service   *encryption.Service
	encrypter *encrypt.Encrypter
	pair      *policy.Shared // nil: the origin is in a fleet
}

type encryptionOptions struct {
	records *recordStore
	bucket  blob.Store // nil: no store.s3
	keys    *drm.Keys
	others  *peers.Origins

	// These are made with the encrypter or the policy.
	videos   *late[videoLibrary]
	titles   *late[titleindex.Index]
	listings *late[listings.Merger]
	catalog  *late[catalog.Catalog]
	finder   *late[programmeSource] // of all titles, in the clear
}

func openEncryption(env *partEnv, cfg *config.Origin, o encryptionOptions) (*titleEncryption, error) {
	e := &titleEncryption{encryptionOptions: o}
	p, err := e.openPolicy(cfg, env.log)
	if err != nil {
		return nil, err
	}
	p.Configure(cfg.EncryptionRules())
	env.onReload(func(next *config.Origin) { p.Configure(next.EncryptionRules()) })
	if !o.others.InFleet { // a fleet has the rules among its listings
		e.pair = policy.NewShared(p)
		env.shareWithPeer(e.pair)
	}
	e.encrypter = encrypt.New(p.Scheme, o.keys, env.registry)
	e.service = encryption.New(encryption.Options{
		Policy:           p,
		Pair:             e.pair,
		Encrypter:        e.encrypter,
		Keys:             o.keys,
		Config:           env.config,
		Others:           o.others.EncryptionPeers,
		AbilitiesChanged: o.others.RefreshOffer,
		HasMetOthers:     func() bool { return o.videos.get().hasMetOthers() },
		FollowFleet:      func() { o.listings.get().Refresh() },
		Finder:           func() media.Finder { return o.finder.get() },
		Running:          func() []string { return o.titles.get().Running() },
		HasVideo:         func(name string) bool { return o.videos.get().has(name) },
		Log:              env.log,
	})
	e.encrypter.Log = env.log
	exportUnencryptable(env.registry, e.service.Unencryptable)
	env.warnOf(e.service.Warnings)
	return e, e.service.AdoptDefinitions(o.records.added)
}

func (e *titleEncryption) openPolicy(cfg *config.Origin, log *slog.Logger) (*policy.Policy, error) {
	witness, err := e.witness(cfg, log)
	if err != nil {
		return nil, err
	}
	return policy.New(policy.Options{
		Records:         e.records.store,
		Witness:         witness,
		Known:           e.hasHeardOthers,
		Parts:           func(title string) []string { return e.titles.get().PartsOf(title) },
		Composed:        func() []string { return e.titles.get().Composed() },
		PartsRevision:   func() uint64 { return e.titles.get().PartsRevision() },
		LibraryRevision: func() uint64 { return e.catalog.get().FilmsRevision() },
		Allow:           func(ctx context.Context, t policy.Trial) error { return e.service.Allow(ctx, t) },
		Library:         func() policy.Library { return e.catalog.get().Overview() },
		Episodes:        func(series string) []string { return episodeNames(e.catalog.get(), series) },
	})
}

// witness returns where the origin keeps the second copy of its settings.
func (e *titleEncryption) witness(cfg *config.Origin, log *slog.Logger) (policy.Witness, error) {
	w := policy.Witness{Bucket: e.bucket, KeysVersion: e.keys.RecordVersion(), Log: log,
		Settled: func() bool { return e.videos.get().hasMetOthers() && e.records.store.MayWrite() == nil }}
	if cfg.Store.Dir != "" {
		w.File = filepath.Join(cfg.Store.Dir, policy.WitnessName)
	}
	if db := e.records.embedded; db != nil && !cfg.Peer.On() && w.File != "" { // other origins have the records too
		w.Store = db.ID()
		w.Suspect = e.keys.HasUnrecordedSecret() && (cfg.DRM.SecretFile == "" || db.WasDamaged())
	}
	if w.Bucket == nil {
		return w, nil
	}
	recorded := map[string]bool{}
	for r, err := range records.All(context.Background(), e.records.store, film.Kind) {
		if err != nil {
			return w, fmt.Errorf("read which videos the store has: %w", err)
		}
		recorded[r.Key] = true
	}
	w.Had = func(video string) bool {
		_, isRecording := e.videos.get().recordings.Asset(video)
		return recorded[video] || isRecording || e.videos.get().library.IsInFormer(video)
	}
	return w, nil
}

// forgetPeer drops the rules that came from the config file of the other origin of a pair.
func (e *titleEncryption) forgetPeer() {
	if !e.others.InFleet {
		e.service.Policy.Learn()
	}
}

// serve watches the titles while the node runs. It returns the routes about channels and all other routes with the
// encryption of their titles, and adds its own to the others.
func (e *titleEncryption) serve(env *partEnv, ofChannels, others []admin.Route) (_, _ []admin.Route) {
	s := e.service
	a := admin.Encryption{Policy: s.Policy, Catalog: e.catalog.get(), Keys: e.keys,
		CheckName: config.CheckChannelName, Problem: s.WhyNotEncrypted}
	others = append(a.Marking(others, s.WhyUnserved), a.Routes()...)
	if f := e.others.Fleet; f != nil {
		f.Offer(fleet.Encryption, s)
	}
	env.life.Background("encryption", s.Watch)
	env.life.Background("second copy of the encryption settings", s.Policy.Run)
	return a.Marking(ofChannels, s.WhyUnserved), others
}

// hasHeardOthers reports whether the origin has the settings of its fleet and its pair, or has found its peer away.
func (e *titleEncryption) hasHeardOthers() bool {
	if e.others.Fleet != nil {
		return e.listings.get().Refresh() != nil
	}
	s := e.others.Peer.Status()
	return s.Ready || s.State != origin.PeerStarting && e.records.pulled() && !slices.Contains(s.Behind, e.pair.Name())
}
