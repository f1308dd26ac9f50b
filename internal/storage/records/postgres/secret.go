package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"weir/internal/base/loop"
)

// ReplaceSecret gives the fleet another secret, unless the database has another than former by now.
func (s *Store) ReplaceSecret(ctx context.Context, former, next []byte) error {
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	defer loop.Wake(s.wake)
	var batch pgx.Batch
	batch.Queue(`UPDATE weir_fleet SET secret = $1 WHERE secret = $2`, next, former)
	return s.failure(s.transact(ctx, &batch))
}
