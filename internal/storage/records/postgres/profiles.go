package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"weir/internal/storage/records"
)

const (
	profileConns = 4
	profilePage  = 500 // rows
)

// Profiles is the [records.Table] of viewers' profiles. It has its own connections, and takes no lock that records need.
type Profiles struct {
	table   string
	pool    *pgxpool.Pool
	refusal func() error
	failure func(error) error
}

// Profiles returns the table, which the caller closes. It connects only while it is used.
func (s *Store) Profiles() (*Profiles, error) { return s.openProfiles(s.Err) }

func (s *Store) openProfiles(refusal func() error) (*Profiles, error) {
	cfg, err := s.config()
	if err != nil {
		return nil, fmt.Errorf("database: %w", err)
	}
	cfg.MinConns, cfg.MaxConns, cfg.MaxConnIdleTime = 0, profileConns, time.Minute
	pool, err := pgxpool.NewWithConfig(context.Background(), cfg)
	if err != nil {
		return nil, s.failure(err)
	}
	s.profilePool.Store(pool)
	return &Profiles{"weir_profiles", pool, refusal, s.failure}, nil
}

// Activity returns the table of subscribers' playbacks and refusals, which shares the connections of p.
func (p *Profiles) Activity() records.Table {
	return &Profiles{"weir_activity", p.pool, p.refusal, p.failure}
}

// DumpProfiles copies the profiles of a database into a table.
func DumpProfiles(ctx context.Context, url string, to records.Table) error {
	p, err := (&Store{opts: Options{URL: url}}).openProfiles(func() error { return nil })
	if err != nil {
		return err
	}
	return errors.Join(records.CopyRows(ctx, to, p), p.Close())
}

// Close frees the connections.
func (p *Profiles) Close() error {
	closePool(p.pool)
	return nil
}

// use runs statements, unless the database is away or not this fleet's.
func (p *Profiles) use(ctx context.Context, run func(context.Context) error) error {
	if err := p.refusal(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return p.failure(run(ctx))
}

func keyBytes(keys []string) [][]byte {
	all := make([][]byte, len(keys))
	for i, key := range keys {
		all[i] = []byte(key)
	}
	return all
}

// queueValues has a batch read the values of keys.
func (p *Profiles) queueValues(batch *pgx.Batch, keys [][]byte, values *[][]byte) {
	batch.Queue(`SELECT (SELECT value FROM `+p.table+` WHERE key = u.key) FROM unnest($1::bytea[]) WITH ORDINALITY AS u (key, n) ORDER BY n`,
		keys).Query(func(rows pgx.Rows) (err error) {
		*values, err = pgx.CollectRows(rows, pgx.RowTo[[]byte])
		return err
	})
}

// Get implements [records.Table].
func (p *Profiles) Get(ctx context.Context, keys []string) (values [][]byte, err error) {
	var batch pgx.Batch
	p.queueValues(&batch, keyBytes(keys), &values)
	err = p.use(ctx, func(ctx context.Context) error { return transact(ctx, p.pool, &batch) })
	return values, err
}

// Update implements [records.Table], in two round trips.
func (p *Profiles) Update(ctx context.Context, keys []string, change func([][]byte)) error {
	all := keyBytes(keys)
	var before [][]byte
	var read pgx.Batch
	read.Queue(begin)
	read.Queue(setLocal)
	// The timeout frees the locks of a node that hangs.
	read.Queue(fmt.Sprintf(`SET LOCAL idle_in_transaction_session_timeout = %d`, patience.Milliseconds()))
	// This locks the rows that exist without writing them, and reserves the others. The order prevents deadlocks.
	read.Queue(`INSERT INTO `+p.table+` (key) SELECT key FROM unnest($1::bytea[]) AS key ORDER BY key
		ON CONFLICT (key) DO UPDATE SET value = NULL WHERE false`, all)
	p.queueValues(&read, all, &before)
	return p.use(ctx, func(ctx context.Context) error {
		// The pool closes a connection that comes back within a transaction.
		return p.pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error {
			if err := conn.SendBatch(ctx, &read).Close(); err != nil {
				return err
			}
			after := slices.Clone(before)
			change(after)
			return conn.SendBatch(ctx, p.commitValues(all, before, after)).Close()
		})
	})
}

// commitValues returns the statements that write what has changed.
func (p *Profiles) commitValues(keys, before, after [][]byte) *pgx.Batch {
	var removed, changed, values [][]byte
	for i, key := range keys {
		if after[i] == nil {
			removed = append(removed, key)
		} else if !bytes.Equal(before[i], after[i]) {
			changed, values = append(changed, key), append(values, after[i])
		}
	}
	batch := new(pgx.Batch)
	batch.Queue(`DELETE FROM `+p.table+` WHERE key = ANY ($1::bytea[])`, removed)
	batch.Queue(`INSERT INTO `+p.table+` (key, value) SELECT * FROM unnest($1::bytea[], $2::bytea[])
		ON CONFLICT (key) DO UPDATE SET value = excluded.value`, changed, values)
	batch.Queue(`COMMIT`)
	return batch
}

// Scan implements [records.Table], in the order of keys.
func (p *Profiles) Scan(ctx context.Context, cursor string, keysOnly bool) (rows []records.Row, next string, err error) {
	var batch pgx.Batch
	batch.Queue(`SELECT key, CASE WHEN NOT $2 THEN value END FROM `+p.table+` WHERE key > $1 ORDER BY key LIMIT $3`,
		[]byte(cursor), keysOnly, profilePage).Query(func(found pgx.Rows) error {
		var key, value []byte
		_, err := pgx.ForEachRow(found, []any{&key, &value}, func() error {
			next = string(key)
			rows = append(rows, records.Row{Key: next, Value: value})
			return nil
		})
		return err
	})
	err = p.use(ctx, func(ctx context.Context) error { return transact(ctx, p.pool, &batch) })
	return rows, next, err
}
