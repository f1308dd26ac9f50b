package storemove

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"weir/encoder/added"
	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/node/config"
	"weir/node/system/listen"
)

// Embedded returns the records that a node with this config had before it got a database. It changes no file, and the
// node may be running. encoder: the node is a weir encode. The error is fs.ErrNotExist if there are none.
func Embedded(ctx context.Context, cfg *config.Origin, encoder bool) (*records.Export, error) {
	if file := cfg.RecordsFile(); file != "" && !encoder {
		if x, err := records.ReadExport(ctx, file); !errors.Is(err, fs.ErrNotExist) {
			return x, err
		}
	}
	// An encoder, and an origin whose store is not migrated yet, have only the file of channels.
	file := cfg.ChannelsFile(encoder)
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	x := &records.Export{File: file, ID: fmt.Sprintf("file-%.8x", sha256.Sum256(text))}
	if x.Records, err = added.RecordsOf(text); err != nil {
		return nil, fmt.Errorf("encoder.channels_file: %s: %w", file, err)
	}
	return x, nil
}

// CheckMoved returns an error if the node has records that were never moved into the database. It moves what has
// changed since weir store move ran beside the node, or on the other origin of its pair.
func CheckMoved(ctx context.Context, cfg *config.Origin, encoder bool, db *postgres.Store) error {
	x, err := Embedded(ctx, cfg, encoder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("cannot tell whether this node's former records are in the database; if they are, delete their file: %w", err)
	}
	member, err := db.Get(ctx, records.MemberKind, x.ID)
	switch {
	case err != nil || x.IsMoved(member):
		return err
	case member.Value != nil:
		if err := db.Import(ctx, x); err != nil {
			return fmt.Errorf("move the last changes of %s: %w", x.File, err)
		}
	case x.Count() > 0:
		command := "weir store move"
		if encoder {
			command += " --encoder"
		}
		return fmt.Errorf("%s has records that are not in the database (%d): run %s with this node's config, or delete the file to do without them", x.File, x.Count(), command)
	}
	return nil
}

// EraseInFormer takes removed subscribers out of the file that an origin had before it got a database, until ctx is done.
func EraseInFormer(ctx context.Context, file string, db *postgres.Store, log *slog.Logger) error {
	const retryAfter = time.Minute
	var faults faultlog.Log
	for {
		if _, err := os.Stat(file); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err := records.EraseAlong(ctx, file, db, log); ctx.Err() == nil {
			faults.Any("erase").Warn(log, "removed subscribers stay in the file from before the move into the database, retrying: delete it unless you want to go back", "file", file, "error", err)
		}
		if !backoff.Sleep(ctx, retryAfter) {
			return nil
		}
	}
}

// BringChannels moves the channels of an encoder that has joined a service into that service's database, once.
func BringChannels(ctx context.Context, cfg *config.Origin, db *postgres.Store) error {
	x, err := Embedded(ctx, cfg, true)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	member, err := db.Get(ctx, records.MemberKind, x.ID)
	if err != nil || x.IsMoved(member) || x.Count() == 0 {
		return err
	}
	return db.Import(ctx, x)
}

// TryFleet opens an origin's port and its database, and closes both again. That leaves a current local copy to start from.
func TryFleet(ctx context.Context, cfg *config.Origin) error {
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
	db, err := postgres.Open(ctx, postgres.Options{URL: cfg.DatabaseURL(), File: cfg.ReplicaFile(false)})
	if err != nil {
		return err
	}
	return errors.Join(cmp.Or(db.Sync(ctx), CheckMoved(ctx, cfg, false, db)), db.Close())
}
