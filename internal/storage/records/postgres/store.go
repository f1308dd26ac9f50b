// Package postgres keeps the records and the leases of a fleet in PostgreSQL.
//
// Each node reads from a local copy, so reads never wait for the database, and a node restarts without it. A write is
// drafted on the copy and stored if the database has no later change of its keys. A database that is empty, another
// fleet's or too new changes nothing in the copy. One that has lost changes gets them back from the copies.
package postgres

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/backoff"
	"weir/internal/base/problem"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

const (
	patience      = 5 * time.Second // with a database that does not respond
	pollEvery     = time.Second
	startWithin   = 2 * time.Second // for a node that has a copy to start from
	migrateWithin = time.Minute
	maxConns      = 4 // of the pool; one more listens

	refilledWarning = "the database lacked changes that this node had, as after a restore or a failover, and has got them back from its local copy"
	warnOfRefillFor = time.Hour
)

// Options configures a [Store].
type Options struct {
	URL  string
	File string // holds the local copy. "": it is in memory.
	// Wait is how long Open waits for a database that is not up yet, if there is no copy to start from.
	Wait time.Duration
	// NeedsKeys reports whether the fleet has a node that may not know hashed tombstones. nil: it has none.
	NeedsKeys  func(context.Context, *Store) (bool, error)
	Bucket     blob.Store            // where the origin keeps films and archive. nil: it has none.
	Log        *slog.Logger          // nil: nothing is logged
	Registerer prometheus.Registerer // nil: no metrics
}

// A Store is a [records.Owned] and [records.Leases] on PostgreSQL. While the database is away, changes and leases fail
// with a web.Error of status 503 and reason "database".
type Store struct {
	opts           Options
	migrations     []migration
	patience, poll time.Duration
	hosts          *addressBook // nil in a store that only dumps profiles
	pool           *pgxpool.Pool
	local          *records.DB
	copy           *replica // local, as the copy
	tenancy        records.Tenancy
	wake           chan struct{} // has Run look at the database now
	refills        prometheus.Counter

	following sync.Mutex // is held through follow
	reporting sync.Mutex // is held while state is replaced
	state     atomic.Pointer[state]
	fleet     atomic.Pointer[records.Source]
	clock     atomic.Pointer[reading]       // nil only while state has a fault
	suspected atomic.Pointer[records.Lease] // not nil: a call has failed, and no probe has succeeded since
	refilled  atomic.Pointer[time.Time]

	url           atomic.Pointer[string]             // nil: that of opts
	profilePool   atomic.Pointer[pgxpool.Pool]       // nil: the profiles are not open
	stopListening atomic.Pointer[context.CancelFunc] // ends the connection of listen; nil: there was none
}

// A state is what the last look at the database found.
type state struct {
	fault      error
	leasesWork bool // the fault is that of the copy's disk, or only of changes
	// writer names this process in the database. It changes at each fault, which may have lost its last write.
	writer string
}

func newID() string { return strings.ToLower(rand.Text()[:16]) }

// Open opens the local copy and brings it up to date. It makes the schema in an empty database, and migrates an older
// one. It fails for want of the database only if there is no copy.
func Open(ctx context.Context, o Options) (*Store, error) {
	s := &Store{opts: o, migrations: migrations, patience: patience, poll: pollEvery}
	if err := s.open(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *Store) open(ctx context.Context) error {
	if err := s.assemble(ctx); err != nil {
		return err
	}
	if err := s.start(ctx); err != nil {
		return errors.Join(err, s.Close())
	}
	return nil
}

// assemble opens the copy, and does not connect.
func (s *Store) assemble(ctx context.Context) error {
	o := &s.opts
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s.hosts = cmp.Or(s.hosts, newAddressBook(net.DefaultResolver.LookupHost, o.Log))
	cfg, err := s.config()
	if err != nil {
		return fmt.Errorf("database: %w", err)
	}
	if s.local, err = records.Open(records.Options{File: o.File, Log: o.Log, Registerer: o.Registerer, Foreign: s.isForeign}); err != nil {
		return err
	}
	if s.pool, err = pgxpool.NewWithConfig(context.WithoutCancel(ctx), cfg); err != nil {
		return errors.Join(s.failure(err), s.local.Close())
	}
	s.copy, s.wake = newReplica(s.local), make(chan struct{}, 1)
	s.tenancy = records.Tenancy{Store: s, ID: s.ID, Bucket: o.Bucket}
	s.state.Store(&state{writer: newID()})
	s.register()
	return nil
}

// config returns the settings of a new pool or connection.
func (s *Store) config() (*pgxpool.Config, error) {
	cfg, err := parse(s.URL())
	if err != nil {
		return nil, err
	}
	if s.hosts != nil {
		cfg.ConnConfig.LookupFunc = s.hosts.lookup
	}
	cfg.BeforeConnect = func(_ context.Context, next *pgx.ConnConfig) error { return reparse(s.URL(), next) }
	return cfg, nil
}

func (s *Store) start(ctx context.Context) error {
	source, err := s.copy.Source()
	if err != nil {
		return err
	}
	s.fleet.Store(&source)
	if source.Fleet != "" {
		ctx, cancel := context.WithTimeout(ctx, startWithin)
		defer cancel()
		s.report(s.follow(ctx, false))
		return nil
	}
	for limit := time.Now().Add(s.opts.Wait); ; {
		if err = s.follow(ctx, false); err == nil {
			s.report(nil)
			if s.fleet.Load().Position == 0 {
				return nil
			}
			return s.AcceptBirth()
		}
		e, refused := errors.AsType[*pgconn.PgError](err)
		if refused && e.Code != cannotConnectNow || errors.Is(err, errNewer) || time.Now().After(limit) || !backoff.Sleep(ctx, s.poll) {
			return s.failure(err)
		}
		s.report(err)
	}
}

// Close frees the copy and the connections. It does not wait for a database that hangs.
func (s *Store) Close() error {
	closePool(s.pool)
	return s.local.Close()
}

func closePool(pool *pgxpool.Pool) {
	closed := make(chan struct{})
	go func() { pool.Close(); close(closed) }()
	select {
	case <-closed:
	case <-time.After(time.Second):
	}
}

// failure gives an error of the database its name and a status.
func (s *Store) failure(err error) error {
	if _, ours := errors.AsType[*web.Error](err); ours || err == nil {
		return err
	}
	e, refused := errors.AsType[*pgconn.PgError](err)
	late := errors.Is(err, context.DeadlineExceeded)
	switch {
	case refused && e.Code == readOnly:
		err = fmt.Errorf("it is read-only, as a standby or a full database is: %w", e)
	case late && (errors.Is(err, errNoLeases) || errors.Is(err, errNoChanges)):
		err = fmt.Errorf("it does not respond to writes, as when they wait for a lock or a synchronous standby: %w", context.DeadlineExceeded)
	case late:
		err = fmt.Errorf("it does not respond: %w", context.DeadlineExceeded)
	}
	return &web.Error{Status: http.StatusServiceUnavailable, Reason: "database", Err: oneLine{fmt.Errorf("database %s: %w", Redacted(s.URL()), err)}}
}

// oneLine joins the lines in which pgx lists its attempts to connect.
type oneLine struct{ error }

func (e oneLine) Error() string {
	return strings.Join(slices.Compact(strings.Split(e.error.Error(), "\n\t")), " ")
}
func (e oneLine) Unwrap() error { return e.error }

// report puts in force what a look at the database found, and logs what is new.
func (s *Store) report(err error) {
	s.reporting.Lock()
	defer s.reporting.Unlock()
	was := s.state.Load()
	next := &state{fault: s.failure(err), writer: was.writer}
	_, local := errors.AsType[*web.Error](err)
	next.leasesWork = local || errors.Is(err, errNoChanges)
	switch {
	case err != nil && was.fault == nil:
		next.writer = newID()
		s.pool.Reset() // after a failover its other connections are dead too
		s.opts.Log.Warn("the database cannot be used, retrying", "error", next.fault)
	case err == nil && was.fault != nil:
		s.opts.Log.Info("the database is in use again")
	}
	s.state.Store(next)
}

// Err returns why changes are refused now; nil: the copy follows the database. It does not block.
func (s *Store) Err() error { return s.state.Load().fault }

// ID returns the fleet's ID. It changes only if an operator adopts the database of another fleet.
func (s *Store) ID() string { return s.fleet.Load().Fleet }

// Secret returns 32 random bytes that all nodes of the fleet have. It changes with [Store.ID], and by [Store.ReplaceSecret].
func (s *Store) Secret() []byte { return s.fleet.Load().Secret }

// Sync returns when the copy has all that was written before the call, on any node.
func (s *Store) Sync(ctx context.Context) error {
	return s.use(func() error { return s.pull(ctx, s.copy) })
}

// use calls f unless the database is known to be away.
func (s *Store) use(f func() error) error {
	err := s.Err()
	if err != nil {
		return err
	}
	if err = s.failure(f()); web.StatusOf(err) == http.StatusServiceUnavailable {
		s.suspect(records.Lease{})
	}
	return err
}

// Get implements [records.Store].
func (s *Store) Get(ctx context.Context, kind, key string) (records.Record, error) {
	return s.local.Get(ctx, kind, key)
}

// Changes implements [records.Store]. Positions are those of the local copy.
func (s *Store) Changes(ctx context.Context, kind string, after uint64) ([]records.Record, error) {
	return s.local.Changes(ctx, kind, after)
}

// Changed implements [records.Store].
func (s *Store) Changed(kind string) <-chan struct{} { return s.local.Changed(kind) }

// Write implements [records.Store].
func (s *Store) Write(ctx context.Context, changes ...records.Change) error {
	if len(changes) == 0 {
		return nil
	}
	return s.use(func() error {
		return s.commit(ctx, s.copy, func(r records.Replica) (records.Draft, error) { return r.DraftWrite(changes) })
	})
}

// Merge implements [records.Store]. It needs the database only for records that the copy lacks.
func (s *Store) Merge(ctx context.Context, yield bool, all ...records.Record) error {
	return s.merge(ctx, all, func(r records.Replica, page []records.Record) (records.Draft, error) {
		return r.DraftMerge(yield, page)
	})
}

func (s *Store) merge(ctx context.Context, all []records.Record, draft func(records.Replica, []records.Record) (records.Draft, error)) error {
	for page := range slices.Chunk(all, pageRecords) {
		d, err := draft(s.copy.Replica, page)
		if err == nil && len(d.Edits) > 0 {
			err = s.use(func() error {
				return s.commit(ctx, s.copy, func(r records.Replica) (records.Draft, error) { return draft(r, page) })
			})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Admit implements [records.Owned].
func (s *Store) Admit(ctx context.Context, kind string, merge func(yield bool) error) error {
	return s.tenancy.Admit(ctx, kind, merge)
}

// MayWrite implements [records.Owned]. It does not depend on the database.
func (s *Store) MayWrite() error { return s.tenancy.MayWrite() }

// Adopt implements [records.Owned]. It also accepts a database that is empty or another fleet's, and adds the local copy to it.
func (s *Store) Adopt(ctx context.Context, merge func(yield bool) error) (adopted bool, err error) {
	adopted = errors.Is(s.Err(), errEmpty) || errors.Is(s.Err(), errForeign)
	if adopted {
		s.report(s.follow(context.WithoutCancel(ctx), true))
	}
	if err := s.Err(); err != nil {
		return false, err
	}
	bucket, err := s.tenancy.Adopt(ctx, merge)
	return adopted || bucket, err
}

func (s *Store) isForeign() bool { return errors.Is(s.MayWrite(), records.ErrNotAdopted) }

// Warnings returns what operators have to know or to settle.
func (s *Store) Warnings() problem.List {
	all := s.local.Warnings()
	if err := s.Err(); err != nil {
		code := problem.DatabaseFailing
		if errors.Is(err, errEmpty) || errors.Is(err, errForeign) {
			code = problem.DatabaseForeign
		}
		all = append(all, problem.New(code, "", "this node serves from its local copy, and refuses changes: "+err.Error()))
	}
	if s.isForeign() {
		all = append(all, problem.New(problem.StoreNotAdopted, "bucket", s.MayWrite().Error()))
	}
	if at := s.refilled.Load(); at != nil && time.Since(*at) < warnOfRefillFor {
		all = append(all, problem.New(problem.DatabaseRefilled, "", refilledWarning))
	}
	return all
}
