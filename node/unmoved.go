package node

import (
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
)

// Embedded returns the records that a node with this config had before it got a database. It changes no file, and the
// node may be running. encoder: the node is a weir encode. The error is fs.ErrNotExist if there are none.
func Embedded(ctx context.Context, cfg *config.Origin, encoder bool) (*records.Export, error) {
	if file := RecordsFile(cfg); file != "" && !encoder {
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

// checkMoved returns an error if the node has records that were never moved into the database. It moves what has
// changed since weir store move ran beside the node, or on the other origin of its pair.
func checkMoved(ctx context.Context, cfg *config.Origin, encoder bool, db *postgres.Store) error {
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

// eraseInFormer takes removed subscribers out of the file that an origin had before it got a database, until ctx is done.
func eraseInFormer(ctx context.Context, file string, db *postgres.Store, log *slog.Logger) error {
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

// bringChannels moves the channels of an encoder that has joined a service into that service's database, once.
func bringChannels(ctx context.Context, cfg *config.Origin, db *postgres.Store) error {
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
