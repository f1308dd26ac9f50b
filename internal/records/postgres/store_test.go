package postgres

import (
	"cmp"
	"context"
	"sync"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/records"
	"weir/internal/records/recordstest"
)

func server(t *testing.T) *pgserver.Server {
	tier.Long(t)
	t.Parallel()
	return pgserver.Start(t)
}

// A node is a Store that runs.
type node struct {
	*Store
	t    *testing.T
	stop func()
}

// start opens s, with the usual values where it has none, and runs it.
func start(t *testing.T, s *Store) node {
	t.Helper()
	s.patience, s.poll = cmp.Or(s.patience, time.Minute), cmp.Or(s.poll, 50*time.Millisecond)
	if s.migrations == nil {
		s.migrations = migrations
	}
	if err := s.open(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(ctx) })
	n := node{s, t, sync.OnceFunc(func() { cancel(); running.Wait(); _ = s.Close() })}
	t.Cleanup(n.stop)
	return n
}

func on(t *testing.T, url string) node { return start(t, &Store{opts: Options{URL: url}}) }

func TestTheStorePassesTheSuites(t *testing.T) {
	pg := server(t)
	empty := func(t *testing.T) *Store {
		pg.Exec(pg.URL, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
		return on(t, pg.URL).Store
	}
	recordstest.Run(t, func(t *testing.T) records.Store { return empty(t) })
	recordstest.RunLeases(t, func(t *testing.T) records.Leases { return empty(t) })
}
