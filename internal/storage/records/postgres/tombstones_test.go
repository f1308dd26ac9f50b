package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"weir/internal/storage/records"
)

// Nothing runs in these stores, so each copy is behind until the test pulls.
func TestTheRowOfARemovalLosesTheNameAndStillWins(t *testing.T) {
	pg := server(t)
	var isUpgrading atomic.Bool
	open := func() *Store {
		s, err := Open(t.Context(), Options{URL: pg.URL, NeedsKeys: func(context.Context, *Store) (bool, error) { return isUpgrading.Load(), nil }})
		must(t, err)
		t.Cleanup(func() { _ = s.Close() })
		return s
	}
	get := func(s *Store) records.Record {
		r, err := s.Get(t.Context(), records.SubscriberKind, "zoltana")
		must(t, err)
		return r
	}
	write := func(s *Store, value json.RawMessage) error {
		return s.Write(t.Context(), records.Change{Kind: records.SubscriberKind, Key: "zoltana", Value: value, Replaces: get(s).Version})
	}
	a := open()
	rowsAfterHashing := func() (all string) {
		_, err := a.hashBetween(t.Context(), 0, 100)
		must(t, err)
		must(t, a.pool.QueryRow(t.Context(), `SELECT string_agg(encode(key || record, 'escape'), E'\n') FROM weir_records`).Scan(&all))
		return all
	}
	must(t, write(a, json.RawMessage(`{}`)))
	behind := open()
	must(t, write(a, nil))

	isUpgrading.Store(true)
	if rows := rowsAfterHashing(); !strings.Contains(rows, "zoltana") {
		t.Error("a node of release 1.2 would miss the removal:", rows)
	}
	isUpgrading.Store(false)
	if rows := rowsAfterHashing(); strings.Contains(rows, "zoltana") {
		t.Error("the database has her name:", rows)
	}
	if err := write(behind, json.RawMessage(`{"note":1}`)); !errors.Is(err, records.ErrChanged) {
		t.Error("an edit on a copy that is behind:", err)
	}
	for _, s := range []*Store{a, behind, open()} {
		if r := get(s); r.Value != nil || r.Version != get(a).Version {
			t.Errorf("a copy has %+v", r)
		}
	}

	must(t, write(behind, json.RawMessage(`{"note":2}`)))
	must(t, a.Sync(t.Context()))
	if rows := rowsAfterHashing(); strings.Contains(rows, "\n") || get(a).Value == nil || get(open()).Value == nil {
		t.Error("after she was added again:", rows)
	}
}
