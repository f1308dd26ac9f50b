package postgres

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/storage/records"
)

const sweepEvery = time.Hour

// Run keeps the local copy up to date, and notices when the database fails or returns. It returns when ctx is done.
func (s *Store) Run(ctx context.Context) error {
	var tasks sync.WaitGroup
	defer tasks.Wait()
	tasks.Go(func() { _ = s.local.Run(ctx) }) // it has no error
	tasks.Go(func() { s.keepHashed(ctx) })
	var faults faultlog.Log
	tasks.Go(func() {
		for {
			err := s.listen(ctx)
			loop.Wake(s.wake)
			if !backoff.Sleep(ctx, s.poll) {
				return
			}
			if s.Err() == nil {
				faults.Any("listen").Info(s.opts.Log, "the database's notifications were interrupted, so changes are polled meanwhile", "error", s.failure(err))
			}
		}
	})
	tasks.Go(func() {
		for backoff.Sleep(ctx, sweepEvery) {
			if err := s.sweep(ctx); err != nil && s.Err() == nil {
				faults.Any("sweep").Warn(s.opts.Log, "cannot delete expired leases, retrying in an hour", "error", err)
			}
		}
	})
	for backoff.SleepOrWake(ctx, s.poll, s.wake); ctx.Err() == nil; backoff.SleepOrWake(ctx, s.poll, s.wake) {
		if err := s.check(ctx); ctx.Err() == nil {
			s.report(err)
		}
	}
	return nil
}

// check brings the local copy up to date, and returns the database's fault.
func (s *Store) check(ctx context.Context) error {
	if err := s.follow(ctx, false); err != nil {
		return err
	}
	return s.probe(ctx)
}

// listen wakes Run at each change, until its connection fails.
func (s *Store) listen(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.stopListening.Store(&cancel)
	cfg, err := s.config()
	if err != nil {
		return err
	}
	conn, err := pgx.ConnectConfig(ctx, cfg.ConnConfig)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	for _, err = conn.Exec(ctx, "LISTEN weir"); err == nil; _, err = conn.WaitForNotification(ctx) {
		loop.Wake(s.wake)
	}
	return err
}

// follow brings the local copy up to date, and first makes the database fit it where that needs no operator. With adopt
// an operator has agreed to an empty database, or to that of another fleet.
func (s *Store) follow(ctx context.Context, adopt bool) error {
	s.following.Lock()
	defer s.following.Unlock()
	err := s.pull(ctx, s.copy)
	if fleet := s.fleet.Load(); errors.Is(err, errOlder) || errors.Is(err, errEmpty) && (adopt || fleet.Fleet == "") {
		if fleet.Fleet == "" {
			fleet = &records.Source{Fleet: newID(), Secret: make([]byte, 32)}
			_, _ = rand.Read(fleet.Secret) // it never fails
		}
		if err = s.migrate(ctx, *fleet); err == nil {
			err = s.pull(ctx, s.copy)
		}
	}
	if foreign := errors.Is(err, errForeign); errors.Is(err, errRestored) || foreign && adopt {
		s.report(err) // no write comes between, and the next has another writer
		if err = s.refill(ctx, foreign); err == nil {
			s.refilled.Store(new(time.Now()))
			s.refills.Inc()
			s.opts.Log.Warn(refilledWarning)
			err = s.pull(ctx, s.copy)
		}
	}
	if err != nil {
		return err
	}
	source, err := s.copy.Source()
	if err == nil {
		s.fleet.Store(&source)
	}
	return err
}

// refill merges the local copy into a database that lacks some of it, and has the next pull read all of the database.
// The records of another fleet win where the two differ.
func (s *Store) refill(ctx context.Context, foreign bool) error {
	db, err := records.Open(records.Options{})
	if err != nil {
		return err
	}
	defer db.Close()
	theirs := newReplica(db)
	if err := s.pull(ctx, theirs); err != nil {
		return err
	}
	for page, err := range s.local.Pages() {
		if err == nil {
			err = s.commit(ctx, theirs, func(r records.Replica) (records.Draft, error) {
				if foreign {
					return r.DraftJoin(page)
				}
				return r.DraftMerge(false, page)
			})
		}
		if err != nil {
			return err
		}
	}
	source, err := theirs.Source()
	if err != nil {
		return err
	}
	source.Position, source.Writer = 0, ""
	return s.inTurn(ctx, s.copy, func() error { return s.copy.Apply(&source, nil) })
}
