package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"weir/encoder/added"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/web"
	"weir/node/config"
)

// recordsPart is the store of records.
type recordsPart struct {
	records  records.Owned
	database *postgres.Store // the same store if the origin is in a fleet, else nil
	added    *added.Channels
	pulled   func() bool // reports whether the records have what the other origin of a pair has, or need not wait for it
}

// RecordsFile returns where an origin with this config keeps its records; "": in memory.
func RecordsFile(cfg *config.Origin) string {
	switch {
	case cfg.Store.Dir != "":
		return filepath.Join(cfg.Store.Dir, "records.db")
	case cfg.ChannelsFile(false) != "":
		return cfg.ChannelsFile(false) + ".db"
	}
	return ""
}

// wasPaired reports whether there are files that only an origin of a pair wrote, before there were records.
func wasPaired(cfg *config.Origin) bool {
	name := cfg.ChannelsFile(false) + ".changes"
	if cfg.Store.Dir != "" {
		name = filepath.Join(cfg.Store.Dir, "removed")
	}
	_, err := os.Stat(name)
	return err == nil
}

// copyFile returns where a node with this config keeps its copy of the database; "": in memory. encoder: the node is a
// weir encode.
func copyFile(cfg *config.Origin, encoder bool) string {
	switch {
	case cfg.Store.Dir != "" && !encoder:
		return filepath.Join(cfg.Store.Dir, "records.db"+records.ReplicaSuffix)
	case cfg.ChannelsFile(encoder) != "":
		return cfg.ChannelsFile(encoder) + ".db" + records.ReplicaSuffix
	}
	return ""
}

// databaseWait is how long a node without a copy waits for a database that starts at the same time.
const databaseWait = 15 * time.Second

// openDatabase opens the database of a fleet for an origin or a weir encode, and follows it while the node runs.
func (n *Node) openDatabase(o Options[config.Origin], encoder bool, bucket blob.Store) (*postgres.Store, error) {
	file := copyFile(o.Config, encoder)
	db, err := postgres.Open(context.Background(), postgres.Options{URL: o.Config.DatabaseURL(), File: file, Wait: databaseWait, Bucket: bucket,
		Log: n.log, Registerer: o.Registry})
	if e, ok := errors.AsType[*web.Error](err); ok && e.Reason == "database" {
		return nil, fmt.Errorf("this node has no local copy of its database to start from: %w", err)
	} else if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("another node uses the same store.dir or encoder.channels_file: %w", err)
	} else if err != nil {
		return nil, err
	}
	n.life.onStopBounded("records", db.Close)
	n.life.background("records", db.Run)
	if encoder && n.membership.state != "" {
		if err := bringChannels(context.Background(), o.Config, db); err != nil {
			return nil, fmt.Errorf("move this encoder's channels into the service's database: %w", err)
		}
	}
	return db, checkMoved(context.Background(), o.Config, encoder, db)
}

// openRecords opens the records, and the channels that were added by the API. It reads those before the bucket or the
// peer can find the store foreign, so an edit of their file is never refused.
func (b *originNode) openRecords(cfg *config.Origin) (err error) {
	if cfg.DatabaseURL() == "" {
		return b.openEmbedded(cfg)
	}
	if b.database, err = b.openDatabase(b.o, false, b.storage.bucket); err != nil {
		return err
	}
	b.records, b.pulled = b.database, func() bool { return true }
	b.warners = append(b.warners, b.database.Warnings)
	b.added, err = added.Open(added.Options{Records: b.database, Log: b.log}) // a file would undo the changes of other nodes
	return err
}

func (b *originNode) openEmbedded(cfg *config.Origin) error {
	db, err := records.Open(records.Options{File: RecordsFile(cfg), WasPaired: cfg.Peer.On() && wasPaired(cfg), Bucket: b.storage.bucket,
		Log: b.log, Registerer: b.o.Registry})
	switch {
	case errors.Is(err, disk.ErrLocked) && cfg.Store.Dir != "":
		return fmt.Errorf("store.dir %s: another origin uses it: %w", cfg.Store.Dir, err)
	case err != nil && cfg.Store.Dir != "":
		return fmt.Errorf("store.dir: %w", err)
	case err != nil:
		return fmt.Errorf("encoder.channels_file: %w", err)
	}
	b.life.onStopBounded("records", db.Close)
	b.life.background("records", db.Run)
	b.records, b.pulled = db, func() bool { return b.pair.ranAlone.Load() || db.Mirror().Pulled() }
	b.shared = append(b.shared, db.Mirror(), added.EarlierPeer{Records: db})
	b.warners = append(b.warners, db.Warnings)
	b.added, err = added.Open(added.Options{Records: db, File: cfg.ChannelsFile(false), Paired: cfg.Peer.On(), Fetch: b.syncRecords, Log: b.log})
	return err
}
