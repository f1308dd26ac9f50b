package postgres

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"weir/bench/fixture/pgserver"
	"weir/internal/storage/records"
)

func (n node) renew(ctx context.Context) error {
	_, err := n.Hold(ctx, records.Lease{Kind: "node", Key: "a", Holder: "x", For: time.Hour})
	return err
}

// finds renews a lease, as a fleet does, until the node warns. The fault has to outlast a read that succeeds.
func (n node) finds(why string) {
	n.t.Helper()
	eventually(n.t, "a warning of "+why, func() bool {
		_ = n.renew(n.t.Context())
		return strings.Contains(fmt.Sprint(n.Warnings()), why)
	})
	must(n.t, n.follow(n.t.Context(), false))
	if n.check(n.t.Context()) == nil {
		n.t.Fatal("the database counts as healthy again")
	}
}

func (n node) recovers() {
	n.t.Helper()
	eventually(n.t, "the fault ends", func() bool { return n.Err() == nil })
	for i := range 10 {
		n.set("a", fmt.Sprint(i))
		must(n.t, n.renew(n.t.Context()))
	}
}

// session returns a function that runs statements in one session of an operator.
func session(t *testing.T, pg *pgserver.Server) func(sql string) {
	conn, err := pgx.Connect(t.Context(), pg.URL)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return func(sql string) {
		t.Helper()
		_, err := conn.Exec(t.Context(), sql)
		must(t, err)
	}
}

func TestAStandbyIsAFault(t *testing.T) {
	pg := server(t)
	n := on(t, pg.URL)
	pg.WriteFile("standby.signal", "")
	pg.Restart()
	n.finds("it is read-only")
	n.refuses("it is read-only")
	on(t, pg.URL).finds("it is read-only")

	primary := pgserver.Start(t)
	on(t, strings.Replace(pg.URL, pg.Addr, pg.Addr+","+primary.Addr, 1)).set("a", "1")

	pg.Exec(pg.URL, "SELECT pg_promote()")
	n.recovers()
}

// Hosted databases do this while their disk is full. A session that starts meanwhile stays read-only.
func TestChangesWorkAfterTheDatabaseWasReadOnly(t *testing.T) {
	pg := server(t)
	operator := session(t, pg)
	direct, pooled := on(t, pg.URL), on(t, pg.PgBouncer())
	operator("ALTER ROLE weir SET default_transaction_read_only = on")
	operator("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()")
	direct.finds("it is read-only")
	pooled.finds("it is read-only")
	operator("ALTER ROLE weir RESET default_transaction_read_only")
	direct.recovers()
	// Each of the pooler's read-only sessions fails once.
	eventually(t, "a change through PgBouncer", func() bool { return put(t, pooled, "b", "1") == nil })
}

func TestALockedLeaseIsAFault(t *testing.T) {
	pg := server(t)
	n := start(t, &Store{opts: Options{URL: pg.URL}, patience: patience})
	must(t, n.renew(t.Context()))
	operator := session(t, pg)
	operator("BEGIN; SELECT FROM weir_leases FOR UPDATE")
	n.finds("does not respond to writes")
	_, err := n.Hold(t.Context(), records.Lease{Kind: "node", Key: "another", Holder: "x"})
	must(t, err)
	operator("COMMIT")
	n.recovers()
}

func TestANodeKeepsItsLeaseWhileOnlyChangesFail(t *testing.T) {
	pg := server(t)
	n := on(t, pg.URL)
	pg.Exec(pg.URL, "ALTER TABLE weir_records ADD CONSTRAINT no_room CHECK (false)")
	if put(t, n, "a", "1") == nil {
		t.Fatal("the change is stored")
	}
	n.finds("it stores no changes")
	must(t, n.renew(t.Context()))
	pg.Exec(pg.URL, "ALTER TABLE weir_records DROP CONSTRAINT no_room")
	n.recovers()
}

func TestACallerThatGivesUpIsNoFault(t *testing.T) {
	pg := server(t)
	n := on(t, pg.URL)
	writer := n.state.Load().writer
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if n.renew(ctx) == nil {
		t.Fatal("the lease is renewed")
	}
	eventually(t, "a probe", func() bool { return n.suspected.Load() == nil })
	if n.state.Load().writer != writer {
		t.Error("the database had a fault")
	}
	pg.Exec(pg.URL, `DO $$ BEGIN ASSERT NOT EXISTS (SELECT FROM weir_leases UNION ALL SELECT FROM weir_records UNION ALL SELECT FROM weir_writers); END $$`)
}
