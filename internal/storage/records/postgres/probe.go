package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"weir/internal/base/loop"
	"weir/internal/storage/records"
)

// What a probe can find in a database that responds to reads.
var (
	errNoLeases  = errors.New("it renews no leases")
	errNoChanges = errors.New("it stores no changes")
)

// suspect has Run probe the database, because a call has failed. l is the lease of that call, if it had one.
func (s *Store) suspect(l records.Lease) {
	s.suspected.Store(&l)
	loop.Wake(s.wake)
}

// probe tries to write if a call has failed or the database had a fault. A database can respond to reads while it is
// a standby, is full, has a table locked, or waits for a synchronous standby. One failed call proves none of that: its
// caller may have given up. A probe leaves nothing behind.
func (s *Store) probe(ctx context.Context) error {
	if s.Err() != nil {
		s.suspected.CompareAndSwap(nil, new(records.Lease))
	}
	l := s.suspected.Load()
	if l == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	key := []byte(newID())

	var leases pgx.Batch
	leases.Queue(`INSERT INTO weir_leases (kind, key, holder, expires) VALUES ('probe', $1, '', now())`, key)
	leases.Queue(`DELETE FROM weir_leases WHERE kind = 'probe' AND key = $1`, key)
	if err := s.transact(ctx, &leases); err != nil {
		return fmt.Errorf("%w: %w", errNoLeases, err)
	}

	var changes pgx.Batch
	changes.Queue(`SAVEPOINT probe`)
	// One lease that is locked is a fault too, but must not cost the node its others.
	changes.Queue(`UPDATE weir_leases SET expires = expires WHERE kind = $1 AND key = $2`, l.Kind, []byte(l.Key))
	changes.Queue(`SELECT weir_write($1, $2, '', 0, 'probe', 'infinity', '{probe,probe}', $3, $4)`,
		s.ID(), len(s.migrations), [][]byte{key, key}, [][]byte{[]byte("{}"), nil})
	changes.Queue(`ROLLBACK TO probe`)
	if err := s.transact(ctx, &changes); err != nil {
		return fmt.Errorf("%w: %w", errNoChanges, err)
	}
	s.suspected.CompareAndSwap(l, nil)
	return nil
}
