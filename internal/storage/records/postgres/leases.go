package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"weir/internal/storage/records"
)

// keepExpired is how long an expired lease keeps its note for a successor.
const keepExpired = 30 * 24 * time.Hour

// lease runs statements on leases in one round trip. held is the lease that they renew, if any.
func (s *Store) lease(ctx context.Context, batch *pgx.Batch, held records.Lease) error {
	if st := s.state.Load(); st.fault != nil && !st.leasesWork {
		return st.fault
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	err := s.transact(ctx, batch)
	if err != nil {
		s.suspect(held)
	}
	return s.failure(err)
}

// Hold implements [records.Leases].
func (s *Store) Hold(ctx context.Context, l records.Lease) (holder string, err error) {
	if len(l.Note) > records.MaxValue {
		return "", fmt.Errorf("the note of the lease %s %.80q has more than %d MiB", l.Kind, l.Key, records.MaxValue>>20)
	}
	var batch pgx.Batch
	batch.Queue(`INSERT INTO weir_leases AS old (kind, key, holder, note, expires) VALUES ($1, $2, $3, $4, clock_timestamp() + $5::interval)
		ON CONFLICT (kind, key) DO UPDATE SET holder = $3, note = $4, expires = excluded.expires
		WHERE old.holder = $3 OR old.expires <= clock_timestamp()`, l.Kind, []byte(l.Key), l.Holder, l.Note, l.For)
	// The row stays locked until the batch ends, also if it was not changed.
	batch.Queue(`SELECT holder FROM weir_leases WHERE kind = $1 AND key = $2`, l.Kind, []byte(l.Key)).QueryRow(func(row pgx.Row) error { return row.Scan(&holder) })
	if err := s.lease(ctx, &batch, l); err != nil {
		return "", err
	}
	return holder, nil
}

// Leases implements [records.Leases].
func (s *Store) Leases(ctx context.Context, kind string, keys ...string) (found []records.Lease, _ error) {
	only, args := "", []any{kind}
	if len(keys) > 0 {
		raw := make([][]byte, len(keys))
		for i, key := range keys {
			raw[i] = []byte(key)
		}
		only, args = "AND key = ANY ($2)", append(args, raw)
	}
	var batch pgx.Batch
	batch.Queue(`SELECT key, holder, note, expires - clock_timestamp() FROM weir_leases WHERE kind = $1 `+only+` ORDER BY key`, args...).Query(func(rows pgx.Rows) (err error) {
		found, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (l records.Lease, err error) {
			var key []byte
			err = row.Scan(&key, &l.Holder, &l.Note, &l.For)
			l.Kind, l.Key = kind, string(key)
			return l, err
		})
		return err
	})
	if err := s.lease(ctx, &batch, records.Lease{}); err != nil {
		return nil, err
	}
	return found, nil
}

// Drop implements [records.Leases].
func (s *Store) Drop(ctx context.Context, kind, key, holder string) error {
	var batch pgx.Batch
	batch.Queue(`DELETE FROM weir_leases WHERE kind = $1 AND key = $2 AND (holder = $3 OR expires <= clock_timestamp())`, kind, []byte(key), holder)
	return s.lease(ctx, &batch, records.Lease{})
}

// sweep deletes the leases that expired long ago.
func (s *Store) sweep(ctx context.Context) error {
	var batch pgx.Batch
	batch.Queue(`DELETE FROM weir_leases WHERE expires < clock_timestamp() - $1::interval`, keepExpired)
	return s.lease(ctx, &batch, records.Lease{})
}
