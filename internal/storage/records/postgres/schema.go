package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"weir/internal/storage/records"
)

// A migration leads from one version of the schema to the next. A released one never changes.
type migration struct {
	sql string
	// oldestReader is the lowest version whose release can still read and write the schema afterwards. It must admit the
	// release before, so that a fleet can be upgraded one node at a time.
	oldestReader int
}

// migrations[i] makes version i+1.
var migrations = []migration{{oldestReader: 1, sql: `
CREATE TABLE weir_fleet (
	one           boolean PRIMARY KEY DEFAULT true CHECK (one),
	id            text    NOT NULL DEFAULT '',
	secret        bytea   NOT NULL DEFAULT '',
	version       integer NOT NULL DEFAULT 0,
	oldest_reader integer NOT NULL DEFAULT 0,
	position      bigint  NOT NULL DEFAULT 0 -- of the last change
);
INSERT INTO weir_fleet DEFAULT VALUES;

CREATE TABLE weir_records (
	kind     text   NOT NULL,
	key      bytea  NOT NULL,
	record   bytea  NOT NULL, -- JSON
	position bigint NOT NULL UNIQUE,
	writer   text   NOT NULL,
	PRIMARY KEY (kind, key)
);

-- The last position of each process. A restored database lacks later ones, also after others have passed them again.
CREATE TABLE weir_writers (
	writer   text   PRIMARY KEY,
	position bigint NOT NULL
);

CREATE TABLE weir_leases (
	kind    text        NOT NULL,
	key     bytea       NOT NULL,
	holder  text        NOT NULL,
	note    bytea,
	expires timestamptz NOT NULL,
	PRIMARY KEY (kind, key)
) WITH (fillfactor = 50);

CREATE FUNCTION weir_has(base_writer text, base bigint) RETURNS boolean LANGUAGE sql STABLE AS $$
	SELECT base = 0 OR EXISTS (SELECT FROM weir_writers WHERE writer = base_writer AND position >= base)
$$;

-- weir_write stores records unless one of their keys has changed after base. A null body deletes its key.
-- Writers hold the row of weir_fleet until they commit, so positions become visible in their order.
CREATE FUNCTION weir_write(fleet text, reader integer, base_writer text, base bigint, author text, deadline timestamptz,
	kinds text[], keys bytea[], bodies bytea[]) RETURNS boolean LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
	head bigint;
	e    record;
BEGIN
	SELECT position INTO head FROM weir_fleet WHERE one AND id = fleet AND oldest_reader <= reader FOR UPDATE;
	IF NOT FOUND OR clock_timestamp() > deadline OR NOT weir_has(base_writer, base) THEN
		RETURN false;
	END IF;
	FOR e IN SELECT * FROM unnest(kinds, keys) AS u (kind, key) LOOP
		IF (SELECT position FROM weir_records WHERE kind = e.kind AND key = e.key) > base THEN
			RETURN false;
		END IF;
	END LOOP;
	FOR e IN SELECT * FROM unnest(kinds, keys, bodies) AS u (kind, key, body) LOOP
		head := head + 1;
		IF e.body IS NULL THEN
			DELETE FROM weir_records WHERE kind = e.kind AND key = e.key;
		ELSE
			INSERT INTO weir_records (kind, key, record, position, writer) VALUES (e.kind, e.key, e.body, head, author)
			ON CONFLICT (kind, key) DO UPDATE SET record = e.body, position = head, writer = author;
		END IF;
	END LOOP;
	UPDATE weir_fleet SET position = head WHERE one;
	INSERT INTO weir_writers (writer, position) VALUES (author, head) ON CONFLICT (writer) DO UPDATE SET position = head;
	PERFORM pg_notify('weir', '');
	RETURN true;
END $$;
`}, {oldestReader: 1, sql: `
-- Viewers' profiles, of which no node has a copy. The free room lets a position be updated within its page.
CREATE TABLE IF NOT EXISTS weir_profiles (
	key   bytea PRIMARY KEY,
	value bytea -- JSON; null only within a transaction
) WITH (fillfactor = 70);
`}, {oldestReader: 1, sql: `
-- Subscribers' playbacks and refusals. They are apart from the profiles, so that no backup has to read them.
CREATE TABLE IF NOT EXISTS weir_activity (
	key   bytea PRIMARY KEY,
	value bytea -- null only within a transaction
) WITH (fillfactor = 70);
`}}

// migrationLock is the key of the advisory lock that a migration holds: "weir" in ASCII.
const migrationLock = 0x77656972

// migrate brings the schema to this release's version, in one transaction. An empty database becomes that of a fleet.
func (s *Store) migrate(ctx context.Context, fleet records.Source) error {
	ctx, cancel := context.WithTimeout(ctx, migrateWithin)
	defer cancel()
	// The timeout frees the lock of a node that hangs.
	start := fmt.Sprintf(`%s; %s; SET LOCAL idle_in_transaction_session_timeout = %d`, begin, setLocal, patience.Milliseconds())
	err := pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{BeginQuery: start}, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock($1)`, migrationLock)
		var exists bool
		if err == nil { // unlike to_regclass, this sees a table that was made during the wait
			err = tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_tables WHERE tablename = 'weir_fleet' AND schemaname = ANY (current_schemas(false)))`).Scan(&exists)
		}
		var version int
		if err == nil && exists {
			err = tx.QueryRow(ctx, `SELECT version FROM weir_fleet FOR UPDATE`).Scan(&version)
		}
		for ; err == nil && version < len(s.migrations); version++ {
			m := s.migrations[version]
			if _, err = tx.Exec(ctx, m.sql); err == nil {
				_, err = tx.Exec(ctx, `UPDATE weir_fleet SET version = $1, oldest_reader = $2`, version+1, m.oldestReader)
			}
		}
		if err == nil && !exists {
			_, err = tx.Exec(ctx, `UPDATE weir_fleet SET id = $1, secret = $2`, fleet.Fleet, fleet.Secret)
		}
		return err
	})
	if err != nil {
		s.pool.Reset() // the session may be read-only for good
		return fmt.Errorf("migrate the schema to version %d: %w", len(s.migrations), err)
	}
	return nil
}

// What a node can find in the place of the database that its copy is of.
var (
	errOlder    = errors.New("its schema is older than this release's")
	errNewer    = errors.New("its schema is too new")
	errRestored = errors.New("it lacks changes that this node has, as after a restore or a failover")
	errEmpty    = errors.New("it is empty, and this node has the records of a fleet: correct the URL if it is wrong, else restore the database, " +
		"or run weir store adopt against one node to fill it from that node's copy")
	errForeign = errors.New("it belongs to another fleet than this node's records: correct the URL if it is wrong, else run weir store adopt " +
		"against this node, which adds its records to that fleet")
)
