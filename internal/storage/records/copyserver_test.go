package records_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/storage/records"
)

// serveCopies runs a server until stop is called or the test ends. It returns when that listens.
func serveCopies(t *testing.T, file string, serve func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = serve(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	for range 1000 {
		if conn, err := net.Dial("unix", must(records.SocketOf(file))); err == nil {
			_ = conn.Close()
			return stop
		}
		time.Sleep(5 * time.Millisecond)
	}
	t.Fatal("no server listens")
	return nil
}

// A meanwhile calls a function at its first write.
type meanwhile struct {
	once sync.Once
	do   func()
}

func (m *meanwhile) Write(p []byte) (int, error) {
	m.once.Do(m.do)
	return len(p), nil
}

// The changes make the file several times as large while the copy waits for them, so they would hang if they waited for it.
func TestACopyHasOneCommitAndBlocksNoChange(t *testing.T) {
	file, copied, ctx := newFile(t), newFile(t), t.Context()
	db := open(t, records.Options{File: file})
	fill(t, db, 10_000)
	serveCopies(t, file, db.ServeCopies)
	var took time.Duration
	id, sum, err := records.CopyAndSum(ctx, file, copied, &meanwhile{do: func() {
		began := time.Now()
		for i := range 20 {
			value := json.RawMessage(`"` + strings.Repeat("x", 500_000) + `"`)
			if err := db.Write(ctx, records.Change{Kind: "late", Key: fmt.Sprint(i), Value: value}); err != nil {
				t.Error(err)
			}
		}
		took = time.Since(began)
	}})
	want := sha256.Sum256(must(os.ReadFile(copied)))
	if err != nil || id != db.ID() || !bytes.Equal(sum, want[:]) || took == 0 {
		t.Fatalf("ID %q, sum %x, changes in %v: %v", id, sum, took, err)
	}
	if films, late := must(records.ReadKinds(copied, "film")), must(records.ReadKinds(copied, "late")); len(films) != 10_000 || len(late) > 0 {
		t.Errorf("the copy has %d records from before, and %d from after its start", len(films), len(late))
	}
	if served, x := must(records.ServedID(ctx, file)), must(records.ReadExport(ctx, file)); served != id || x.Count() != 10_020 {
		t.Errorf("ID %q, and an export of %d records", served, x.Count())
	}
}

func TestACopyIsWholeIfItsOriginStopsMeanwhile(t *testing.T) {
	file, copied := newFile(t), newFile(t)
	db := open(t, records.Options{File: file})
	fill(t, db, 10_000)
	stop := serveCopies(t, file, db.ServeCopies)
	_, sum, err := records.CopyAndSum(t.Context(), file, copied, &meanwhile{do: stop})
	if err != nil || sum != nil || len(must(records.ReadKinds(copied, "film"))) != 10_000 {
		t.Errorf("sum %x: %v", sum, err)
	}
	if _, err := records.ServedID(t.Context(), file); !errors.Is(err, records.ErrNotServed) {
		t.Error(err)
	}
}

func TestACopyOfATableBlocksNoChange(t *testing.T) {
	file, copied, ctx := newFile(t), newFile(t), t.Context()
	table := records.NewTableFile(file)
	t.Cleanup(func() { _ = table.Close() })
	serveCopies(t, file, func(ctx context.Context) error { return table.ServeCopies(ctx, slog.New(slog.DiscardHandler)) })
	if err := table.Snapshot(io.Discard); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("before the first write: %v", err)
	}
	set := func(size int) {
		if err := table.Update(ctx, []string{"ann"}, func(values [][]byte) { values[0] = make([]byte, size) }); err != nil {
			t.Error(err)
		}
	}
	set(2 << 20)
	must(records.CopyTable(ctx, file, copied, &meanwhile{do: func() { set(9 << 20) }}))
	restored := records.NewTableFile(copied)
	defer restored.Close()
	if got := len(must(restored.Get(ctx, []string{"ann"}))[0]); got != 2<<20 {
		t.Errorf("the copy has %d bytes", got)
	}
}

func TestASmallStoreHasASmallFile(t *testing.T) {
	file := newFile(t)
	fill(t, open(t, records.Options{File: file}), 10)
	if size := must(os.Stat(file)).Size(); size > int64(32*os.Getpagesize()) {
		t.Errorf("it has %d bytes", size)
	}
}
