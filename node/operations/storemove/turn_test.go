package storemove

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

const databaseURL = "postgres://db.example/weir"

// A machine is an origin of a pair. It is down from its restart until the test starts it again.
type machine struct {
	Service
	name                 string
	peer                 *machine
	named, blocked, cold atomic.Bool
	running              atomic.Pointer[Mover]
}

func (m *machine) List(context.Context) (api.Membership, error) {
	return api.Membership{Self: m.name}, nil
}

func (m *machine) Database() string {
	if m.named.Load() {
		return databaseURL
	}
	return ""
}

func (m *machine) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if mover := m.running.Load(); mover != nil {
		return mover.Serve(ctx, req)
	}
	return nil, errors.New("connection refused")
}

func (m *machine) prepare(context.Context) error {
	if m.blocked.Load() {
		return errors.New("fleet.listen is taken")
	}
	return nil
}

func (m *machine) start(t *testing.T, database string) {
	mover := New(Options{URL: database, Prepare: m.prepare, Log: slog.New(slog.DiscardHandler),
		ID:      func() string { return "id" },
		Service: func() Service { return m },
		Peer:    func() web.Handler { return m.peer },
		Ready:   func() bool { return true },
		Covered: func() bool { return !m.peer.cold.Load() },
		Restart: func() { m.running.Store(nil) }})
	m.running.Store(mover)
	go mover.Run(t.Context())
}

// One origin always serves viewers, and neither is left behind without the database.
func TestTheOriginsOfAPairRestartInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := &machine{name: "a"}, &machine{name: "b"}
		a.peer, b.peer = b, a
		runAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			got := ""
			for _, m := range []*machine{a, b} {
				if m.running.Load() != nil {
					got += m.name
				}
			}
			if got != want {
				t.Fatalf("%q run, want %q", got, want)
			}
		}
		b.named.Store(true)
		b.start(t, "")
		runAfter(2*awayFor, "b") // a would never learn of the database
		a.start(t, "")
		runAfter(2*awayFor, "ab")

		b.blocked.Store(true)
		a.named.Store(true)
		runAfter(2*awayFor, "ab")
		if s := a.running.Load().Status(t.Context()); !s.Moving || !strings.Contains(s.Problem, "fleet.listen") {
			t.Errorf("%+v", s)
		}

		b.blocked.Store(false)
		runAfter(awayFor/2, "a")
		b.cold.Store(true)
		b.start(t, databaseURL)
		runAfter(coverWithin/2, "ab")
		b.cold.Store(false)
		runAfter(lookEvery, "b")
		a.start(t, databaseURL)
		if s := a.running.Load().Status(t.Context()); s != (api.StoreMove{Database: databaseURL}) {
			t.Errorf("%+v", s)
		}
	})
}
