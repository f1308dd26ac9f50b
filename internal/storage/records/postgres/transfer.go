package postgres

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"weir/internal/storage/records"
)

// Import takes in an embedded store, as [records.Replica.DraftJoin] says, and notes that it has. It is idempotent.
func (s *Store) Import(ctx context.Context, x *records.Export) error {
	ours := append([]string{x.ID}, x.Members...)
	all := slices.Clone(x.Records)
	for i := range all {
		r := &all[i]
		have, err := s.Get(ctx, r.Kind, r.Key)
		switch {
		case err != nil:
			return err
		// Version 0 would win or lose without a conflict, so it gets a writer, which is the same on both origins of a pair.
		case r.Version == 0:
			r.Version, r.By = 1, fmt.Sprintf("%.8x", sha256.Sum256(r.Value))
			r.Seen = map[string]int64{r.By: 1, x.ID: 1}
		// The store has replaced such a record since it was moved.
		case have.Version == 1 && r.Seen != nil && slices.ContainsFunc(ours, func(id string) bool { return have.Seen[id] > 0 }):
			r.Seen = maps.Clone(r.Seen)
			r.Seen[have.By] = 1
		}
	}
	if err := s.merge(ctx, all, records.Replica.DraftJoin); err != nil {
		return err
	}
	return s.Merge(ctx, false, x.Receipts()...)
}

// Refresh brings a local copy that no node has open up to date. It changes nothing in the database.
func Refresh(ctx context.Context, url, file string) error {
	s := &Store{opts: Options{URL: url, File: file}, migrations: migrations, patience: patience}
	if err := s.assemble(ctx); err != nil {
		return err
	}
	return errors.Join(s.failure(s.pull(ctx, s.copy)), s.Close())
}
