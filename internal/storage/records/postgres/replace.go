package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"weir/internal/base/backoff"
	"weir/internal/base/loop"
)

var errNewURL = errors.New("its URL has changed")

// invalidAuthorization is how the codes of PostgreSQL's errors begin that refuse a user or a password.
const invalidAuthorization = "28"

// URL returns that of the database in use.
func (s *Store) URL() string {
	if url := s.url.Load(); url != nil {
		return *url
	}
	return s.opts.URL
}

// CheckNewURL returns an error if the store would lose a database that works by taking another URL.
func (s *Store) CheckNewURL(ctx context.Context, url string) error {
	if url == s.URL() || s.Err() != nil {
		return nil
	}
	cfg, err := parse(url)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	conn, err := pgx.ConnectConfig(ctx, cfg.ConnConfig)
	if err != nil {
		return oneLine{fmt.Errorf("database %s: %w", Redacted(url), err)}
	}
	return conn.Close(ctx)
}

// IsLost reports whether the fleet's database is not to be found. One that only refuses this node for now is not lost.
func (s *Store) IsLost(ctx context.Context) bool {
	err := s.Sync(ctx)
	if e, responded := errors.AsType[*pgconn.PgError](err); responded {
		return e.Code != readOnly && e.Code != cannotConnectNow && !strings.HasPrefix(e.Code, invalidAuthorization)
	}
	return err != nil && ctx.Err() == nil
}

// SetURL has all further connections use another URL, as for a new password or a new server. If that database lacks
// changes, it gets them from the local copy.
func (s *Store) SetURL(url string) {
	if url == s.URL() {
		return
	}
	s.report(errNewURL) // nothing uses that database before it is checked, and the next write has another writer
	s.url.Store(&url)
	s.pool.Reset()
	if stop := s.stopListening.Load(); stop != nil {
		(*stop)()
	}
	if profiles := s.profilePool.Load(); profiles != nil {
		profiles.Reset()
	}
	loop.Wake(s.wake)
}

// AwaitSync repeats [Store.Sync] until it succeeds, and returns its last error once ctx is done. [Store.Run] must run.
func (s *Store) AwaitSync(ctx context.Context) error {
	for {
		err := s.Sync(ctx)
		if err == nil || !backoff.Sleep(ctx, s.poll/10) {
			return err
		}
	}
}

// Inherit gives a database to which nothing was ever written the ID and the secret of another store's fleet, and reports
// whether it is such a one. That fleet's nodes then take it for their own after a loss, and refill it. s can only be
// closed afterwards.
func (s *Store) Inherit(ctx context.Context, from *Store) (done bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, s.patience)
	defer cancel()
	var batch pgx.Batch
	batch.Queue(`UPDATE weir_fleet SET id = $1, secret = $2 WHERE position = 0`, from.ID(), from.Secret()).Exec(func(tag pgconn.CommandTag) error {
		done = tag.RowsAffected() == 1
		return nil
	})
	err := s.transact(ctx, &batch)
	return done && err == nil, s.failure(err)
}
