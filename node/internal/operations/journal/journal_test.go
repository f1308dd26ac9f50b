package journal

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/records"
)

const kept = 5

// open returns a journal of numbers, which are their own times.
func open(s Store) *Journal[int64] {
	return New(Options[int64]{Store: s, Time: func(n *int64) time.Time { return time.Unix(*n, 0) }, Unwanted: func(newer int, _ *int64) bool { return newer >= kept }})
}

func lists(t *testing.T, j *Journal[int64], wantErr string, want ...int64) {
	t.Helper()
	all, err := j.Newest()
	var got []int64
	for n := range all {
		got = append(got, *n)
	}
	if !slices.Equal(got, want) || (err == nil) != (wantErr == "") || err != nil && !strings.Contains(err.Error(), wantErr) {
		t.Errorf("%v, %v; want %v, %q", got, err, want, wantErr)
	}
}

func add(t *testing.T, j *Journal[int64], all ...int64) {
	t.Helper()
	for _, n := range all {
		if err := j.Add(n); err != nil {
			t.Fatal(err)
		}
	}
}

// Two processes see each other's entries, a restart keeps them, and the store does not grow for ever.
func TestStores(t *testing.T) {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	file := filepath.Join(t.TempDir(), "new", "list.jsonl")
	for name, store := range map[string]func() Store{"file": func() Store { return InFile(file) }, "records": func() Store { return InRecords(db, "k") }} {
		t.Run(name, func(t *testing.T) {
			a, b := open(store()), open(store())
			add(t, a, 1001, 1003)
			add(t, b, 1002)
			lists(t, a, "", 1003, 1002, 1001)
			lists(t, open(store()), "", 1003, 1002, 1001)
			var old []Line
			for i := range 2 * forgetFrom {
				old = append(old, Line{strings.Repeat("k", i+1), []byte("1")})
			}
			if err := store().Append(t.Context(), old); err != nil {
				t.Fatal(err)
			}
			add(t, a, 1004, 1005)
			add(t, b, 1006)
			lists(t, a, "", 1006, 1005, 1004, 1003, 1002)
			lists(t, b, "", 1006, 1005, 1004, 1003, 1002)
			if left, err := store().Next(t.Context()); len(left) > kept+1 || len(a.entries) > kept+1 || err != nil {
				t.Errorf("the store has %d entries, and the memory %d: %v", len(left), len(a.entries), err)
			}
		})
	}
}

// A power cut that tears a line costs that entry alone.
func TestATornLineIsLeftOut(t *testing.T) {
	file := filepath.Join(t.TempDir(), "list.jsonl")
	if err := os.WriteFile(file, []byte(`{"key":"a","value":1}`+"\n"+`{"key":"b","va`), 0o600); err != nil {
		t.Fatal(err)
	}
	j := open(InFile(file))
	add(t, j, 3)
	lists(t, j, "", 3, 1)
	lists(t, open(InFile(file)), "", 3, 1)
}

// A faultyStore fails, or hangs, until a test lets it work.
type faultyStore struct {
	Store
	results chan error
}

func (s faultyStore) Append(ctx context.Context, lines []Line) error {
	if err := <-s.results; err != nil {
		return err
	}
	return s.Store.Append(ctx, lines)
}

// A disk that hangs or is full delays an operator by two seconds at most, and the entry is saved when the disk works again.
func TestEntriesOutlastAFaultyStore(t *testing.T) {
	file := filepath.Join(t.TempDir(), "list.jsonl")
	synctest.Test(t, func(t *testing.T) {
		s := faultyStore{InFile(file), make(chan error)}
		j, began := open(s), time.Now()
		if err := j.Add(1); !errors.Is(err, errSlow) || time.Since(began) != patience {
			t.Errorf("%v after %v", err, time.Since(began))
		}
		lists(t, j, "does not respond", 1)
		s.results <- errors.New("no space")
		close(s.results)
		lists(t, open(InFile(file)), "")
		ctx, stop := context.WithTimeout(t.Context(), syncEvery+time.Second)
		defer stop()
		_ = j.Run(ctx)
		lists(t, open(InFile(file)), "", 1)
	})
}

// A refusingStore takes no entry while it is down.
type refusingStore struct {
	Store
	down bool
}

func (s *refusingStore) Append(ctx context.Context, lines []Line) error {
	if s.down {
		return errors.New("the database is down")
	}
	return s.Store.Append(ctx, lines)
}

// Links outlive the origin that has made them, also those from before an upgrade or from an outage of the database.
func TestCopiedEntriesOutliveTheirNode(t *testing.T) {
	db, err := records.Open(records.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	file, log := filepath.Join(t.TempDir(), "list.jsonl"), slog.New(slog.DiscardHandler)
	add(t, open(InFile(file)), 1001)

	shared := &refusingStore{Store: InRecords(db, "k"), down: true}
	own, other := open(Copied(InFile(file), shared, log)), open(InRecords(db, "k"))
	add(t, own, 1002)
	add(t, other, 1003)
	lists(t, own, "", 1003, 1002, 1001)
	lists(t, other, "", 1003)

	shared.down = false
	add(t, own, 1004)
	lists(t, other, "", 1004, 1003, 1002, 1001)
	lists(t, open(InFile(file)), "", 1004, 1002, 1001)
}
