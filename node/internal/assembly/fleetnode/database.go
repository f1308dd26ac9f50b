package fleetnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/reload"
	"weir/node/operations/storemove"
	"weir/origin/fleet"
)

// databaseWait is how long a node without a copy waits for a database that starts at the same time.
const databaseWait = 15 * time.Second

// OpenDatabase opens the database of a fleet for an origin or a weir encode, and follows it while the node runs.
func OpenDatabase(n *core.Node, cfg *config.Origin, encoder bool, bucket blob.Store) (*postgres.Store, error) {
	file := cfg.ReplicaFile(encoder)
	isUpgrading := func(ctx context.Context, db *postgres.Store) (bool, error) {
		return fleet.HasOtherRelease(ctx, db, db, n.Version)
	}
	db, err := postgres.Open(context.Background(), postgres.Options{URL: cfg.DatabaseURL(), File: file, Wait: databaseWait, Bucket: bucket,
		NeedsKeys: isUpgrading, Log: n.Log, Registerer: n.Registry})
	if e, ok := errors.AsType[*web.Error](err); ok && e.Reason == "database" {
		return nil, fmt.Errorf("this node has no local copy of its database to start from: %w", err)
	} else if errors.Is(err, disk.ErrLocked) {
		return nil, fmt.Errorf("another node uses the same store.dir or encoder.channels_file: %w", err)
	} else if err != nil {
		return nil, err
	}
	n.Life.OnStopBounded("records", db.Close)
	n.Life.Background("records", db.Run)
	n.Life.Background("copies of the records", db.ServeCopies)
	if encoder && n.Membership.StateDir != "" {
		if err := storemove.BringChannels(context.Background(), cfg, db); err != nil {
			return nil, fmt.Errorf("move this encoder's channels into the service's database: %w", err)
		}
	}
	if !encoder {
		n.Life.AfterViewers("former records", func(ctx context.Context) error {
			return storemove.EraseInFormer(ctx, cfg.RecordsFile(), db, n.Log)
		})
	}
	return db, storemove.CheckMoved(context.Background(), cfg, encoder, db)
}

// PrepareDatabase gets a new URL ready. The same URL changes nothing, since weir store move may be trying another.
func PrepareDatabase(c *reload.Changes, db *postgres.Store, old, new *config.Origin) error {
	url := new.DatabaseURL()
	if url == old.DatabaseURL() {
		return nil
	}
	c.Add(func() { db.SetURL(url) }, nil)
	return db.CheckNewURL(context.Background(), url)
}
