package originnode

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"weir/encoder/added"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/assembly/fleetnode"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/sources"
	"weir/node/operations/snapshots"
	"weir/origin"
)

// A recordStore has an origin's records, and knows whether they are as new as those of the other origins.
type recordStore struct {
	store    records.Owned
	database *postgres.Store // the same store if the origin is in a fleet, else nil
	embedded *records.DB     // the same store if it is not, else nil
	volatile bool            // the records are only in memory
	added    *added.Channels // by the API
	sources  *sources.Store  // the lists that some of those come from
	peer     *peers.Pair
}

// wasPaired is for a migration. It reports whether there are files that only a pair wrote, before there were records.
func wasPaired(cfg *config.Origin) bool {
	name := cfg.ChannelsFile(false) + ".changes"
	if cfg.Store.Dir != "" {
		name = filepath.Join(cfg.Store.Dir, "removed")
	}
	_, err := os.Stat(name)
	return err == nil
}

// openFleetRecords returns the records of an origin with a database.
func openFleetRecords(env *partEnv, db *postgres.Store, peer *peers.Pair) (*recordStore, error) {
	r := &recordStore{store: db, database: db, peer: peer}
	env.warnOf(db.Warnings)
	env.onPrepare(func(c *reload.Changes, next *config.Origin) error {
		return fleetnode.PrepareDatabase(c, db, env.config(), next)
	})
	return r, r.openChannels(added.Options{Log: env.log}) // a file would undo the changes of other nodes
}

// openChannels reads the partners' lists and the added channels.
func (r *recordStore) openChannels(o added.Options) (err error) {
	if r.sources, err = sources.Open(context.Background(), r.store); err != nil {
		return err
	}
	o.Records, o.ReadOthers = r.store, r.sources.CatchUp
	r.added, err = added.Open(o)
	return err
}

// openEmbeddedRecords opens the records of an origin without a database. It reads the added channels before the bucket
// or the peer can find the store foreign, so an edit of their file is never refused.
func openEmbeddedRecords(env *partEnv, cfg *config.Origin, bucket blob.Store,
	peer *peers.Pair) (*recordStore, error) {
	o := records.Options{File: cfg.RecordsFile(), WasPaired: cfg.Peer.On() && wasPaired(cfg), Bucket: bucket, Log: env.log, Registerer: env.registry}
	if cfg.Store.Dir != "" {
		o.Fallbacks = func() []records.Fallback { return snapshots.Fallbacks(cfg.Store.Dir, env.log) }
	}
	db, err := records.Open(o)
	switch {
	case errors.Is(err, disk.ErrLocked) && cfg.Store.Dir != "":
		return nil, fmt.Errorf("store.dir %s: another origin uses it: %w", cfg.Store.Dir, err)
	case err != nil && cfg.Store.Dir != "":
		return nil, fmt.Errorf("store.dir: %w", err)
	case err != nil:
		return nil, fmt.Errorf("encoder.channels_file: %w", err)
	}
	env.life.OnStopBounded("records", db.Close)
	env.life.Background("records", db.Run)
	env.life.Background("copies of the records", db.ServeCopies)
	r := &recordStore{store: db, embedded: db, volatile: cfg.RecordsFile() == "", peer: peer}
	env.shareWithPeer(db.Mirror())
	env.warnOf(db.Warnings)
	return r, r.openChannels(added.Options{File: cfg.ChannelsFile(false), Paired: cfg.Peer.On(), Fetch: r.sync, Log: env.log})
}

// pulled reports whether the records have what the other origin of a pair has, or need not wait for it.
func (r *recordStore) pulled() bool {
	return r.database != nil || r.peer.HasRunAlone() || r.embedded.Mirror().Pulled()
}

// isInSync reports whether the origin has all that the other origin of its pair has.
func (r *recordStore) isInSync() bool {
	return r.pulled() && r.peer.Status().State == origin.PeerInSync
}

// sync fetches what the other origins of a fleet or a pair have written.
func (r *recordStore) sync(ctx context.Context) error {
	if r.database != nil {
		return r.database.Sync(ctx)
	}
	if r.peer.Responds() {
		return r.embedded.Mirror().Sync(ctx)
	}
	return nil
}

// whyStale returns why other origins may have newer records, or nil.
func (r *recordStore) whyStale() error {
	switch err := r.store.MayWrite(); {
	case errors.Is(err, records.ErrNotAdopted):
		return err
	case r.database != nil:
		return r.database.Err()
	case !r.pulled():
		return errors.New("it has not heard from the other origin of its pair since it started")
	}
	return nil
}

// peerWithSameRecords returns the other origin of a pair, or nil while that is away or has another service's store.
func (r *recordStore) peerWithSameRecords() web.Handler {
	if r.embedded == nil || !r.peer.Responds() || !r.embedded.Mirror().Pulled() {
		return nil
	}
	if foreign, _ := r.embedded.Mirror().Lacks(); foreign { // the records warn of it
		return nil
	}
	return r.peer
}
