package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/storage/records"
)

// A tombstone first reaches the database under its key, by which each copy finds the record at once. A moment later some
// node moves it to [records.HashedKey]. It keeps its position, so only the copies that were behind see that.
const (
	hashAfter  = 3 * time.Second
	hashWindow = 20_000 // positions that one query reads
)

// keepHashed does that until ctx is done. It begins with the first position, and so also migrates the rows of release 1.2.
func (s *Store) keepHashed(ctx context.Context) {
	var faults faultlog.Log
	var done int64
	was, refilled := s.fleet.Load(), s.refilled.Load()
	for range loop.OnBeat(ctx, hashAfter) {
		upTo := was.Position
		was = s.fleet.Load()
		if at := s.refilled.Load(); at != refilled { // the positions are those of another history
			done, refilled = 0, at
			continue
		}
		var err error
		if done, err = s.hashBetween(ctx, done, upTo); err != nil && ctx.Err() == nil && s.Err() == nil {
			faults.Any("hash").Warn(s.opts.Log, "the database still has the names of removed subscribers, retrying", "error", err)
		}
	}
}

// hashBetween hashes the tombstones after one position and up to another. It returns how far it has come.
func (s *Store) hashBetween(ctx context.Context, done, upTo int64) (int64, error) {
	for done < upTo && s.Err() == nil {
		end := min(upTo, done+hashWindow)
		named, err := s.namedTombstones(ctx, done, end)
		if err != nil {
			return done, s.failure(err)
		}
		if len(named) > 0 && s.opts.NeedsKeys != nil {
			if needs, err := s.opts.NeedsKeys(ctx, s); needs || err != nil {
				return done, err
			}
		}
		for some := range slices.Chunk(named, pageRecords) {
			if err := s.hash(ctx, some); err != nil {
				return done, s.failure(err)
			}
		}
		done = end
	}
	return done, nil
}

// namedTombstones returns them with their positions in the database.
func (s *Store) namedTombstones(ctx context.Context, after, upTo int64) (all []records.Record, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	var batch pgx.Batch
	// The conditions on the text only spare the transfer of other records.
	batch.Queue(`SELECT kind, key, record, position FROM weir_records WHERE position > $1 AND position <= $2 AND kind = ANY ($3)
		AND (position('"value":'::bytea IN record) = 0 OR position($4::bytea IN record) > 0)`,
		after, upTo, records.PersonalKinds(), []byte(records.SettledOffer)).Query(func(rows pgx.Rows) error {
		var kind string
		var key, text []byte
		var position uint64
		_, err := pgx.ForEachRow(rows, []any{&kind, &key, &text, &position}, func() error {
			var r records.Record
			if err := json.Unmarshal(text, &r); err != nil {
				return fmt.Errorf("the record at position %d: %w", position, err)
			}
			r.Kind, r.Key, r.Position = kind, string(key), position
			if r.IsTombstone() && r.Key != records.HashedKey(r.Key) {
				all = append(all, r)
			}
			return nil
		})
		return err
	})
	err := s.transact(ctx, &batch)
	return all, err
}

// hash moves those of some tombstones that are still at their positions. If the hashed key has a row, the later one stays.
func (s *Store) hash(ctx context.Context, named []records.Record) error {
	n := len(named)
	kinds, keys, hashes, bodies, positions := make([]string, n), make([][]byte, n), make([][]byte, n), make([][]byte, n), make([]uint64, n)
	for i, r := range named {
		kinds[i], keys[i], positions[i] = r.Kind, []byte(r.Key), r.Position
		r.Key, r.Position = records.HashedKey(r.Key), 0
		body, err := json.Marshal(r)
		if err != nil {
			return err
		}
		hashes[i], bodies[i] = []byte(r.Key), body
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	var batch pgx.Batch
	batch.Queue(`SET LOCAL enable_seqscan = off`)
	batch.Queue(`SELECT FROM weir_fleet FOR UPDATE`) // as weir_write does
	batch.Queue(`DELETE FROM weir_records r USING unnest($1::text[], $2::bytea[], $3::bigint[]) AS u (kind, hash, position)
		WHERE r.kind = u.kind AND r.key = u.hash AND r.position < u.position`, kinds, hashes, positions)
	batch.Queue(`WITH moved AS (
			DELETE FROM weir_records r USING unnest($1::bytea[], $2::bytea[], $3::bytea[], $4::bigint[]) AS u (key, hash, body, position)
			WHERE r.position = u.position AND r.key = u.key RETURNING r.kind, u.hash, u.body, r.position, r.writer)
		INSERT INTO weir_records (kind, key, record, position, writer) SELECT * FROM moved ON CONFLICT (kind, key) DO NOTHING`,
		keys, hashes, bodies, positions)
	return s.transact(ctx, &batch)
}
