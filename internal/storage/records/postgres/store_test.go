package postgres

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/fixture/pgserver"
	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/storage/records/recordstest"
	"weir/internal/transport/web"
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
	pg := pgserver.Start(t)
	empty := func(t *testing.T) *Store {
		pg.Exec(pg.URL, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
		return on(t, pg.URL).Store
	}
	recordstest.Run(t, func(t *testing.T) records.Store { return empty(t) })
	recordstest.RunLeases(t, func(t *testing.T) records.Leases { return empty(t) })
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); !ok(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("did not happen: %s", what)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// put gives a key a value; "" removes it.
func put(t *testing.T, s records.Store, key, value string) error {
	old, err := s.Get(t.Context(), "k", key)
	c := records.Change{Kind: "k", Key: key, Replaces: old.Version}
	if value != "" {
		c.Value = json.RawMessage(value)
	}
	return cmp.Or(err, s.Write(t.Context(), c))
}

func (n node) set(key, value string) {
	n.t.Helper()
	must(n.t, put(n.t, n, key, value))
}

func (n node) value(key string) string {
	r, err := n.Get(n.t.Context(), "k", key)
	must(n.t, err)
	return string(r.Value)
}

// gets waits until the node follows the database and has these keys and values.
func (n node) gets(pairs ...string) {
	n.t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		eventually(n.t, pairs[i]+" is "+pairs[i+1], func() bool { return n.Err() == nil && n.value(pairs[i]) == pairs[i+1] })
	}
}

// refuses waits until the node warns of something, and checks that it refuses changes and leases for that reason.
func (n node) refuses(why string) {
	n.t.Helper()
	eventually(n.t, "a warning of "+why, func() bool { return strings.Contains(fmt.Sprint(n.Warnings()), why) })
	_, held := n.Hold(n.t.Context(), records.Lease{Kind: "k", Key: "a", Holder: "x"})
	for _, err := range []error{put(n.t, n, "refused", "1"), held} {
		if web.StatusOf(err) != http.StatusServiceUnavailable || web.ReasonOf(err) != "database" || !strings.HasPrefix(err.Error(), "database ") ||
			strings.Contains(err.Error(), pgserver.Password) || strings.Contains(err.Error(), "\n") {
			n.t.Fatalf("the refusal is %v", err)
		}
	}
}

func (n node) conflicts() string {
	all, err := records.Conflicts(n.t.Context(), n)
	must(n.t, err)
	var lost []string
	for _, c := range all {
		lost = append(lost, c.Lost.Key+"="+string(c.Lost.Value))
	}
	return strings.Join(lost, " ")
}

// Nodes that start together on an empty database form one fleet, and need no poll to see each other's changes.
func TestNodesShareTheirChangesAtOnce(t *testing.T) {
	pg := server(t)
	nodes := make([]node, 3)
	var all sync.WaitGroup
	for i := range nodes {
		all.Go(func() { nodes[i] = start(t, &Store{opts: Options{URL: pg.URL}, poll: time.Hour}) })
	}
	all.Wait()
	const each = 10
	for i, n := range nodes {
		if n.ID() != nodes[0].ID() || len(n.Secret()) != 32 || string(n.Secret()) != string(nodes[0].Secret()) {
			t.Fatalf("node %d is of another fleet", i)
		}
		all.Go(func() {
			for added := 0; added < each; {
				r, _ := n.Get(t.Context(), "k", "sum")
				err := n.Write(t.Context(), records.Change{Kind: "k", Key: "sum", Value: append([]byte("1"), r.Value...), Replaces: r.Version})
				if err == nil {
					added++
				} else if !errors.Is(err, records.ErrChanged) {
					t.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	for _, n := range nodes {
		n.gets("sum", strings.Repeat("1", each*len(nodes)))
	}
}

func TestAFeedMissesNoChangeThatCommitsLate(t *testing.T) {
	pg := server(t)
	slow, quick := on(t, pg.URL), on(t, pg.URL)
	tx, err := slow.pool.Begin(t.Context())
	must(t, err)
	defer tx.Rollback(t.Context())
	_, err = tx.Exec(t.Context(), `SELECT weir_write($1, 1, '', 0, 'slow', 'infinity', '{k}', '{first}', ARRAY['{"value":1,"version":2}'::bytea])`, slow.ID())
	must(t, err)
	written := make(chan error, 1)
	go func() { written <- put(t, quick, "second", "2") }()
	eventually(t, "the second write waits or ends", func() (waits bool) {
		must(t, slow.pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted)`).Scan(&waits))
		return waits || len(written) > 0
	})
	must(t, cmp.Or(slow.Sync(t.Context()), tx.Commit(t.Context()), <-written))
	slow.gets("first", "1", "second", "2")
	quick.gets("first", "1", "second", "2")
}

// A meter passes connections on to a database, and counts what they carry.
type meter struct{ trips, bytes atomic.Int64 }

type writerFunc func([]byte)

func (f writerFunc) Write(p []byte) (int, error) { f(p); return len(p), nil }

func (m *meter) before(t *testing.T, pg *pgserver.Server) (url string) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for client, err := ln.Accept(); err == nil; client, err = ln.Accept() {
			db, err := net.Dial("tcp", pg.Addr)
			if err != nil {
				return
			}
			var answered atomic.Bool
			forward := func(to, from net.Conn) {
				defer to.Close()
				_, _ = io.Copy(to, io.TeeReader(from, writerFunc(func(p []byte) {
					m.bytes.Add(int64(len(p)))
					wasAnswered := answered.Swap(from == db)
					if wasAnswered && from == client {
						m.trips.Add(1)
					}
				})))
			}
			go forward(db, client)
			go forward(client, db)
		}
	}()
	return strings.Replace(pg.URL, pg.Addr, ln.Addr().String(), 1)
}

func TestAWriteCostsTheSameAmongManyRecords(t *testing.T) {
	pg := server(t)
	var m meter
	s, err := Open(t.Context(), Options{URL: m.before(t, pg)})
	must(t, err)
	defer s.Close()
	write := func(prefix string, n int) (bytes int64) {
		var batch []records.Change
		for i := range n {
			batch = append(batch, records.Change{Kind: "k", Key: fmt.Sprint(prefix, i), Value: json.RawMessage("1")})
		}
		m.trips.Store(0)
		m.bytes.Store(0)
		// The pool pings a connection that was idle for a second, as on a busy machine.
		must(t, s.Write(t.Context(), batch...))
		if n <= 300 && m.trips.Load() > 4 {
			t.Errorf("%d records take %d round trips", n, m.trips.Load())
		}
		return m.bytes.Load()
	}
	few := write("a", 1)
	write("b", 300)
	write("c", 5000)
	if many := write("d", 1); many > few+200 {
		t.Errorf("a write takes %d bytes among few records, and %d among many", few, many)
	}
	pg.Exec(pg.URL, `DO $$ BEGIN
		ASSERT weir_write((SELECT id FROM weir_fleet), 1, '', 0, 'w', 'infinity', '{k,k}', '{e,f}', ARRAY['{}'::bytea, NULL]);
		ASSERT (SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relname = 'weir_records') < 5;
	END $$`)
}

// A node that waited for its copy through a large import would take the database for dead, and lose its leases.
func TestOthersGetATurnWhileACopyCatchesUp(t *testing.T) {
	pg := server(t)
	s, err := Open(t.Context(), Options{URL: pg.URL})
	must(t, err)
	defer s.Close()
	s.patience = time.Minute
	var batch []records.Change
	for i := range 2*pageRecords + 1 {
		batch = append(batch, records.Change{Kind: "k", Key: fmt.Sprint(i), Value: json.RawMessage("1")})
	}
	must(t, on(t, pg.URL).Write(t.Context(), batch...))
	synced, between := make(chan error, 1), false
	go func() { synced <- s.Sync(t.Context()) }()
	for len(synced) == 0 {
		must(t, s.inTurn(t.Context(), s.copy, func() error {
			at, err := s.copy.Source()
			between = between || at.Position > 0 && at.Position < int64(len(batch))
			return err
		}))
	}
	must(t, <-synced)
	if !between {
		t.Error("no call had a turn between two pages")
	}
}

// Each node drops old programmes for itself.
func TestEachNodeForgetsARecord(t *testing.T) {
	pg := server(t)
	a, b := on(t, pg.URL), on(t, pg.URL)
	a.set("old", "1")
	b.gets("old", "1")
	for _, n := range []node{a, b} {
		r, _ := n.Get(t.Context(), "k", "old")
		must(t, n.Write(t.Context(), records.Change{Kind: "k", Key: "old", Replaces: r.Version, Forget: true}))
		n.gets("old", "")
	}
	on(t, pg.URL).gets("old", "")
}

func TestANodeOutlastsItsDatabase(t *testing.T) {
	pg := server(t)
	bucket := blob.NewMemory()
	o := Options{URL: pg.URL, File: filepath.Join(t.TempDir(), "copy"), Bucket: bucket}
	admit := func(n node) {
		t.Helper()
		r, _ := n.Get(t.Context(), "k", "a")
		must(t, n.Admit(t.Context(), "k", func(yield bool) error { return n.Merge(t.Context(), yield, r) }))
		must(t, n.MayWrite())
	}
	n := start(t, &Store{opts: o})
	n.set("a", "1")
	admit(n)
	id, secret := n.ID(), n.Secret()

	pg.Stop()
	n.refuses("connection refused")
	n.stop()
	n = start(t, &Store{opts: o, patience: patience})
	n.refuses("connection refused")
	if info, err := os.Stat(o.File); n.value("a") != "1" || n.ID() != id || string(n.Secret()) != string(secret) || err != nil || info.Mode() != 0o600 {
		t.Fatalf("after a restart a is %q in fleet %s; the copy: %v, %v", n.value("a"), n.ID(), info, err)
	}
	admit(n)
	if _, err := Open(t.Context(), Options{URL: pg.URL}); web.ReasonOf(err) != "database" {
		t.Errorf("without a copy: %v", err)
	}
	pg.Restart()
	n.gets("a", "1")
	n.set("a", "2")

	pg.Freeze()
	if err := put(t, n, "late", "1"); !errors.Is(err, context.DeadlineExceeded) || n.value("a") != "2" {
		t.Errorf("a write to a frozen database: %v", err)
	}
	n.refuses("does not respond")
	n.stop()
	n = start(t, &Store{opts: o})
	n.refuses("does not respond")
	pg.Thaw()
	n.gets("a", "2")
	n.set("a", "3")
	n.gets("late", "", "refused", "")

	pg.Exec(pg.URL, `ALTER ROLE weir PASSWORD 'another'; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'weir'`)
	n.refuses("password authentication failed")
}

func dump(pg *pgserver.Server) (restore func()) {
	text := pg.Tool("pg_dump", nil, "--clean", pg.URL)
	return func() { pg.Tool("psql", text, "--single-transaction", "-v", "ON_ERROR_STOP=1", pg.URL) }
}

// Also a node that was down finds the restore, although others have passed its position meanwhile.
func TestARestoredDatabaseGetsBackWhatItLost(t *testing.T) {
	pg := server(t)
	o := Options{URL: pg.URL, File: filepath.Join(t.TempDir(), "copy")}
	n := start(t, &Store{opts: o})
	n.set("changed", "1")
	n.set("removed", "1")
	restore := dump(pg)
	n.set("changed", "2")
	n.set("removed", "")
	n.set("added", "3")
	n.stop()
	restore()
	other := on(t, pg.URL)
	for i := range 5 {
		other.set(fmt.Sprint(i), "4")
	}
	n = start(t, &Store{opts: o})
	for _, n := range []node{n, other} {
		n.gets("changed", "2", "removed", "", "added", "3", "0", "4", "4", "4")
	}
	if got := fmt.Sprint(n.Warnings()); got != "["+refilledWarning+"]" || n.conflicts() != "" {
		t.Errorf("warnings %s, conflicts %s", got, n.conflicts())
	}
	n.set("added", "5")
	other.gets("added", "5")
}

func TestAnEmptyOrForeignDatabaseWaitsForAnOperator(t *testing.T) {
	pg := server(t)
	o := Options{URL: pg.URL, File: filepath.Join(t.TempDir(), "copy")}
	a, b := start(t, &Store{opts: o}), on(t, pg.URL)
	a.set("both", "1")
	a.set("ours", "1")
	b.gets("ours", "1")
	id := a.ID()
	adopt := func(n node, want bool) {
		t.Helper()
		if adopted, err := n.Adopt(t.Context(), nil); adopted != want || err != nil {
			t.Fatal(adopted, err)
		}
	}
	adopt(a, false)

	pg.Exec(pg.URL, "DROP TABLE weir_fleet; DROP SCHEMA public CASCADE; CREATE SCHEMA public")
	a.refuses("it is empty")
	b.refuses("it is empty")
	adopt(a, true)
	b.gets("ours", "1")
	fresh := on(t, pg.URL)
	fresh.gets("ours", "1")
	if fresh.ID() != id || string(fresh.Secret()) != string(b.Secret()) {
		t.Error("the refilled database is another fleet's")
	}

	a.stop()
	o.URL = pg.NewDatabase()
	stranger := on(t, o.URL)
	stranger.set("both", "2")
	stranger.set("ours", "2")
	stranger.set("ours", "")
	a = start(t, &Store{opts: o})
	a.refuses("another fleet")
	if a.value("both") != "1" || a.value("ours") != "1" || a.ID() != id {
		t.Fatal("the other fleet's records have reached the copy")
	}
	adopt(a, true)
	stranger.gets("both", "2", "ours", "1")
	a.gets("both", "2", "ours", "1")
	if a.ID() != stranger.ID() || a.conflicts() != "both=1 ours=" {
		t.Errorf("fleet %s, conflicts %s", a.ID(), a.conflicts())
	}
}

func TestTwoReleasesShareADatabase(t *testing.T) {
	pg := server(t)
	o := Options{URL: pg.URL, File: filepath.Join(t.TempDir(), "copy")}
	old := start(t, &Store{opts: o})
	old.set("a", "1")
	next := append(migrations[:len(migrations):len(migrations)], migration{"ALTER TABLE weir_records ADD COLUMN made timestamptz DEFAULT now()", len(migrations)})
	upgraded := start(t, &Store{opts: Options{URL: pg.URL}, migrations: next})
	pg.Exec(pg.URL, "SELECT made FROM weir_records")
	upgraded.set("a", "2")
	old.gets("a", "2")
	old.set("a", "3")
	upgraded.gets("a", "3")

	last := append(next, migration{"ALTER TABLE weir_records RENAME COLUMN made TO written", len(next) + 1})
	start(t, &Store{opts: Options{URL: pg.URL}, migrations: last}).set("a", "4")
	want := fmt.Sprintf("its schema is too new: version %d needs", len(last))
	upgraded.refuses(want)
	old.stop()
	old = start(t, &Store{opts: o})
	old.refuses(want)
	if old.value("a") != "3" {
		t.Errorf("the old release has %s", old.value("a"))
	}
	if _, err := Open(t.Context(), Options{URL: pg.URL, Wait: time.Hour}); !errors.Is(err, errNewer) {
		t.Errorf("without a copy: %v", err)
	}
}

func TestOnlyLeasesThatExpiredLongAgoAreDeleted(t *testing.T) {
	n := on(t, server(t).URL)
	for key, d := range map[string]time.Duration{"ancient": -keepExpired - time.Hour, "expired": -keepExpired + time.Hour, "runs": time.Hour} {
		_, err := n.Hold(t.Context(), records.Lease{Kind: "k", Key: key, Holder: "x", For: d})
		must(t, err)
	}
	must(t, n.sweep(t.Context()))
	if left, err := n.Leases(t.Context(), "k"); len(left) != 2 || left[0].Key != "expired" {
		t.Error(left, err)
	}
}

func TestEmbeddedStoresAreMovedWithTheirBuckets(t *testing.T) {
	pg := server(t)
	nothing := func(bool) error { return nil }
	embedded := func(bucket blob.Store, value string) (*records.DB, func() *records.Export) {
		file := filepath.Join(t.TempDir(), "records.db")
		db, err := records.Open(records.Options{File: file, Bucket: bucket})
		must(t, err)
		t.Cleanup(func() { _ = db.Close() })
		must(t, db.Admit(t.Context(), "k", nothing))
		for _, key := range []string{"filed", "filed" + value} { // as from encoder.channels_file
			must(t, db.Merge(t.Context(), false, records.Record{Kind: "k", Key: key, Value: json.RawMessage(value)}))
		}
		must(t, cmp.Or(put(t, db, "both", value), put(t, db, "only"+value, value), put(t, db, "same", "0")))
		return db, func() *records.Export {
			x, err := records.ReadExport(t.Context(), file)
			must(t, err)
			return x
		}
	}
	theirs, other := blob.NewMemory(), blob.NewMemory()
	first, exportFirst := embedded(theirs, "1")
	_, exportSecond := embedded(nil, "2")
	embedded(other, "3")
	n := start(t, &Store{opts: Options{URL: pg.URL, Bucket: theirs}})
	both := func() { must(t, cmp.Or(n.Import(t.Context(), exportFirst()), n.Import(t.Context(), exportSecond()))) }
	both()
	n.gets("both", "1", "filed", "1", "only1", "1", "only2", "2", "filed2", "2")
	n.set("only2", "")
	n.set("filed2", "")
	changed := n.Changed("")
	both()
	select {
	case <-changed:
		t.Error("a second move has changed records")
	default:
	}

	must(t, cmp.Or(put(t, first, "filed1", "4"), put(t, first, "only1", "")))
	member, _ := n.Get(t.Context(), records.MemberKind, exportFirst().ID)
	if exportFirst().IsMoved(member) {
		t.Error("a store that has changed counts as moved")
	}
	both()
	n.gets("filed1", "4", "only1", "", "only2", "", "filed2", "")
	if n.conflicts() != "filed=2 both=2" {
		t.Errorf("conflicts: %s", n.conflicts())
	}

	must(t, cmp.Or(n.Admit(t.Context(), "k", nothing), n.MayWrite()))
	astray := start(t, &Store{opts: Options{URL: pg.URL, Bucket: other}})
	if err := astray.Admit(t.Context(), "k", nil); !errors.Is(err, records.ErrNotAdopted) || astray.MayWrite() == nil {
		t.Errorf("the bucket of another store: %v", err)
	}
	if adopted, err := astray.Adopt(t.Context(), nothing); !adopted || cmp.Or(err, astray.MayWrite()) != nil {
		t.Error(adopted, err)
	}
}
