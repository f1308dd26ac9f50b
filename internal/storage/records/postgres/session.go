package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Each transaction sets what its statements depend on, since a server, a database or a role may have any defaults.
// Settings of the session would not do: PgBouncer refuses most at the start, and changes sessions between transactions.
const (
	begin = `BEGIN ISOLATION LEVEL READ COMMITTED`
	// Values travel as text, and callers have their own deadlines. lock_timeout frees a backend whose caller has given
	// up, where a proxy has lost the request to cancel.
	setLocal = `SELECT set_config('datestyle', 'ISO', true), set_config('timezone', 'UTC0', true),
		set_config('intervalstyle', 'postgres', true), set_config('bytea_output', 'hex', true), set_config('array_nulls', 'on', true),
		set_config('statement_timeout', '0', true), set_config('lock_timeout', '1min', true)`
)

// transact runs statements as one transaction, in one round trip.
//
// After an error the transaction stays open, so the pool closes the connection, and PgBouncer closes its own. That
// ends a session which started while the database was read-only, and would stay so.
func transact(ctx context.Context, pool *pgxpool.Pool, batch *pgx.Batch) error {
	all := slices.Concat([]*pgx.QueuedQuery{{SQL: begin}, {SQL: setLocal}}, batch.QueuedQueries, []*pgx.QueuedQuery{{SQL: "COMMIT"}})
	return pool.SendBatch(ctx, &pgx.Batch{QueuedQueries: all}).Close()
}

func (s *Store) transact(ctx context.Context, batch *pgx.Batch) error {
	return transact(ctx, s.pool, batch)
}

// keepSession switches off the timeouts that end a whole session, where the server's release has them.
func keepSession(ctx context.Context, conn *pgconn.PgConn) error {
	ctx, cancel := context.WithTimeout(ctx, patience) // the pool sets no deadline
	defer cancel()
	return conn.Exec(ctx, `SELECT set_config(name, '0', false) FROM unnest('{idle_session_timeout,transaction_timeout}'::text[]) AS name
		WHERE current_setting(name, true) <> '0'`).Close()
}
