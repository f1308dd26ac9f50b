package postgres

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"weir/internal/storage/records"
)

const (
	pageRecords = 2000

	// Codes of PostgreSQL's errors.
	readOnly         = "25006"
	undefinedTable   = "42P01"
	cannotConnectNow = "57P03"
)

// A replica is a local copy of the database.
type replica struct {
	records.Replica
	turn chan struct{} // is full while the copy is brought up to date
}

func newReplica(db *records.DB) *replica { return &replica{db.Replica(), make(chan struct{}, 1)} }

// inTurn calls f while no other call changes a copy. Calls do not queue up behind a database that hangs.
func (s *Store) inTurn(ctx context.Context, r *replica, f func() error) error {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
		return f()
	case <-time.After(s.patience):
		return context.DeadlineExceeded
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// A reading is the database's time, and when it arrived.
type reading struct{ theirs, ours time.Time }

// pull brings a copy up to date. It changes nothing if the database is not the one that the copy is of. Calls take turns
// page by page: one that waited through a large import would take the database for dead.
func (s *Store) pull(ctx context.Context, r *replica) (err error) {
	for more := true; more && err == nil; {
		err = s.inTurn(ctx, r, func() error {
			from, err := r.Source()
			if err != nil {
				return err
			}
			upTo, edits, err := s.read(ctx, from)
			more = len(edits) == pageRecords
			if err == nil && (len(edits) > 0 || from.Fleet == "" || !bytes.Equal(upTo.Secret, from.Secret)) {
				err = r.Apply(&upTo, edits)
			}
			return err
		})
	}
	return err
}

// read returns the next page of changes, in one round trip. It waits for as long as rows keep arriving.
func (s *Store) read(ctx context.Context, from records.Source) (upTo records.Source, edits []records.Edit, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(s.patience, func() { cancel(context.DeadlineExceeded) })
	defer stall.Stop()
	upTo = from
	var found bool
	var batch pgx.Batch
	// Every version of the schema answers this, so that a release can tell that it is too old.
	batch.Queue(`SELECT id, secret, version, oldest_reader, clock_timestamp() FROM weir_fleet`).QueryRow(func(row pgx.Row) error {
		var version, oldest int
		var now time.Time
		err := row.Scan(&upTo.Fleet, &upTo.Secret, &version, &oldest, &now)
		found = err == nil
		switch {
		case err != nil:
			return err
		case from.Fleet != "" && upTo.Fleet != from.Fleet:
			return errForeign
		case oldest > len(s.migrations):
			return fmt.Errorf("%w: version %d needs a release of weir that knows version %d, and this one knows %d: upgrade this node", errNewer, version, oldest, len(s.migrations))
		case version < len(s.migrations):
			return errOlder
		}
		s.clock.Store(&reading{now, time.Now()})
		return nil
	})
	batch.Queue(`SELECT weir_has($1, $2)`, from.Writer, from.Position).QueryRow(func(row pgx.Row) error {
		var has bool
		if err := row.Scan(&has); err != nil || has {
			return err
		}
		return errRestored
	})
	batch.Queue(`SELECT kind, key, record, position, writer FROM weir_records WHERE position > $1 ORDER BY position LIMIT $2`, from.Position, pageRecords).Query(func(rows pgx.Rows) error {
		var kind string
		var key, text []byte
		_, err := pgx.ForEachRow(rows, []any{&kind, &key, &text, &upTo.Position, &upTo.Writer}, func() error {
			stall.Reset(s.patience)
			e := records.Edit{Kind: kind, Key: string(key), Record: new(records.Record)}
			if err := json.Unmarshal(text, e.Record); err != nil {
				return fmt.Errorf("the record %.120q at position %d: %w", records.Label(kind, e.Key), upTo.Position, err)
			}
			edits = append(edits, e)
			return nil
		})
		return err
	})
	err = s.transact(ctx, &batch)
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == undefinedTable && !found {
		err = errEmpty
	}
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return upTo, edits, err
}

// commit drafts a change on a copy, stores it in the database, and brings the copy up to date. It drafts anew if the
// copy was behind.
func (s *Store) commit(ctx context.Context, r *replica, draft func(records.Replica) (records.Draft, error)) error {
	for fresh := false; ; fresh = true {
		d, err := draft(r.Replica)
		var done bool
		switch {
		case errors.Is(err, records.ErrChanged) && !fresh: // the caller may have the version from another node
		case err != nil || len(d.Edits) == 0:
			return err
		default:
			if done, err = s.send(ctx, d); err != nil {
				return err
			}
		}
		if done {
			err = s.forget(ctx, r, d.Edits)
		}
		if err == nil {
			err = s.pull(ctx, r)
		}
		if done && err != nil {
			return fmt.Errorf("the change is stored, but this node cannot read it yet: %w", err)
		}
		if done || err != nil {
			return err
		}
	}
}

// forget deletes from a copy what no feed reports as deleted.
func (s *Store) forget(ctx context.Context, r *replica, edits []records.Edit) error {
	edits = slices.DeleteFunc(edits, func(e records.Edit) bool { return e.Record != nil })
	if len(edits) == 0 {
		return nil
	}
	return s.inTurn(ctx, r, func() error { return r.Apply(nil, edits) })
}

// send stores a draft in one round trip, and reports whether it was still valid.
func (s *Store) send(ctx context.Context, d records.Draft) (done bool, err error) {
	edits := slices.Concat(d.Hashed, d.Edits)
	n, size := len(edits), 0
	kinds, keys, bodies := make([]string, n), make([][]byte, n), make([][]byte, n)
	for i, e := range edits {
		kinds[i], keys[i] = e.Kind, []byte(e.Key)
		if e.Record != nil {
			e.Record.Position = 0
			if bodies[i], err = json.Marshal(e.Record); err != nil {
				return false, err
			}
		}
		size += 1<<10 + len(bodies[i])
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience+time.Duration(size>>20)*time.Second)
	defer cancel()
	// A frozen database finds the request when it runs again. By the deadline it knows that the caller was refused.
	deadline, _ := ctx.Deadline()
	clock := s.clock.Load()
	var batch pgx.Batch
	batch.Queue(`SELECT weir_write($1, $2, $3, $4, $5, $6, $7, $8, $9)`, d.Base.Fleet, len(s.migrations), d.Base.Writer, d.Base.Position,
		s.state.Load().writer, clock.theirs.Add(deadline.Sub(clock.ours)), kinds, keys, bodies).QueryRow(func(row pgx.Row) error { return row.Scan(&done) })
	err = s.transact(ctx, &batch)
	return done, err
}
